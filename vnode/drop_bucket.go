package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// dropBucket removes the values of a page of keys, and leaves no tombstones (see handoff.Drop). If
// the vnode has merged all writes in a key's context, the key's record goes too. Otherwise a record
// with only the context stays, so that the vnode rejects the values if they arrive again. The
// cleanup of tombstones (reap.go) removes that record later.
func (p *partition) dropBucket(m replica.DropBucket) error {
	if err := p.checkMayDrop(m.From.Type); err != nil {
		return err
	}
	lower, upper := storage.KeysRange(uint32(p.id), []byte(m.From.Type), []byte(m.From.Bucket), []byte(m.From.Key), nil)
	limit := p.batch.Limit(records.ShortPage)
	if len(m.Cut) == 0 { // the first request of a drop removes nothing, and only asks which writes the vnode has merged
		limit = 1
		p.trees.PrepareDrop(m.From)
	}
	page, isAll, err := p.batch.Collect(lower, upper, limit, p.indexes.HasTerms())
	if err != nil {
		return err
	}
	for _, f := range page {
		p.objects.prefetchSave(f.Key, f.Object)
	}
	if err := p.batch.Reads.EndReads(); err != nil {
		return err
	}
	if len(m.Cut) > 0 {
		p.history.MarkDrop(p.view.Types[m.From.Type].Class)
		p.absence.rememberDrop(m.From)
	}
	answer := replica.DropBucketAnswer{Seen: p.history.Seen()}
	for i, f := range page {
		if i > 0 && p.batch.IsFull() {
			page, isAll = page[:i], false
			break
		}
		if f.Err != nil {
			return f.Err
		}
		covered := f.Object.Context
		if !m.Cut.Dominates(covered) {
			covered = covered.Meet(m.Cut)
		}
		after, outcome := causal.MergeOutcome(f.Object, causal.Object{Context: covered})
		if after.Live() {
			answer.Kept = answer.Kept.Join(after.Context)
		}
		if outcome != causal.Unchanged {
			f.DiskKey = p.batch.DiskKey(f.Key)
			if err := p.objects.save(f.StoredObject, after, nil); err != nil {
				return err
			}
		}
	}
	if !isAll {
		answer.Next = page[len(page)-1].Key.Key + "\x00"
	}
	p.answerAfterAll(answer)
	return nil
}

func (p *partition) checkMayDrop(bucketType string) error {
	switch t, ok := p.view.BucketTypes[bucketType]; {
	case !ok:
		return view.ErrOutdated
	case t.NeedsTombstones():
		return replica.Errorf(replica.KindAborted, "can't drop the bucket in bulk: type %q needs a tombstone for each key",
			bucketType)
	}
	return p.view.CheckSpace(true)
}
