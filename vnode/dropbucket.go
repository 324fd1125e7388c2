package vnode

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
)

// dropBucket removes siblings without a tombstone (see handoff.Drop). If seen covers a key's context, no record is left, as
// after reaping. Otherwise the context stays until it is reaped, and stops late copies meanwhile.
func (p *partition) dropBucket(m replica.DropBucket) error {
	if err := p.checkMayDrop(m.From.Type); err != nil {
		return err
	}
	lower, upper := storage.KeysRange(uint32(p.id), []byte(m.From.Type), []byte(m.From.Bucket), []byte(m.From.Key), nil)
	page, isAll, err := p.collect(lower, upper, p.x.entriesMax(scanRecords), len(p.indexes) > 0)
	if err != nil {
		return err
	}
	answer := replica.DropBucketAnswer{Seen: p.asOwner.merged()}
	for _, f := range page {
		if f.err != nil {
			return f.err
		}
		after, outcome := causal.MergeOutcome(f.object, causal.Object{Context: f.object.Context.Meet(m.Cut)})
		if after.Live() {
			answer.Kept = answer.Kept.Join(after.Context)
		}
		if outcome != causal.Unchanged {
			f.diskKey = p.diskKey(f.key)
			if err := p.save(f.stored, after, nil); err != nil {
				return err
			}
		}
	}
	if !isAll {
		answer.Next = page[len(page)-1].key.Key + "\x00"
	}
	p.answerAfterAll(answer)
	return nil
}

func (p *partition) checkMayDrop(bucketType string) error {
	switch t, ok := p.x.config.BucketTypes[bucketType]; {
	case !ok:
		return errNewerState
	case t.NeedsTombstones():
		return replica.Errorf(replica.KindAborted, "the keys of bucket type %q have to be deleted one by one", bucketType)
	}
	if err := p.checkComplete(); err != nil {
		return err
	}
	return p.x.checkRoom(true)
}

// emptiedBytes is how much a vnode removes without tombstones for each NoticeEmptied. Less is not worth a compaction.
const emptiedBytes = 64 << 10

// countEmptied notes that s loses all its siblings. That happens in a drop, and at an owner that has missed one.
func (p *partition) countEmptied(s stored) {
	if p.emptied += len(s.diskKey) + max(len(s.encoded), replica.SizeOf(s.object).Bytes); p.emptied >= emptiedBytes {
		p.emptied = 0
		p.x.notices = append(p.x.notices, Notice{Kind: NoticeEmptied, Partition: p.id, Key: s.key})
	}
}
