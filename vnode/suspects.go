package vnode

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Losing a disk block can expose older versions of the objects in its key range. Every object in
// that range is therefore a *suspect*. The vnode sends no suspect to other members until
// handoff.SuspectCheck has verified all of them against the other owners.

// checkNoSuspects refuses a request that could spread an object which may be outdated after the
// loss of a disk block.
func (o *ownership) checkNoSuspects(m replica.Message) error {
	if !o.lost.hasSuspects {
		return nil
	}
	const reason = "member %v has lost disk blocks of partition %d, and has not yet verified the affected keys against the other owners"
	switch m := m.(type) {
	case replica.BeginSession, replica.Fetch, replica.ScanObjects, replica.ReadObjects, replica.Surplus:
		return replica.ReasonBeingCompared.Errorf(reason, o.view.Self, o.id)
	case replica.ScanVersions:
		if m.WithObjects {
			return replica.ReasonBeingCompared.Errorf(reason, o.view.Self, o.id)
		}
	case replica.Coordinate:
		for _, w := range slices.Concat([]replica.Write{m.Write}, m.Write.Also, m.NewKeys) {
			if o.lost.contains(records.DataKey(o.id, w.Key)) {
				return replica.Errorf(replica.KindStorage, reason, o.view.Self, o.id)
			}
		}
	}
	return nil
}

// suspects handles a request to verify the objects that may be outdated after the loss of a disk
// block. It applies the verdicts in m, which are for the previous page, and answers with the next
// page.
func (p *partition) suspects(m replica.Suspects) error {
	if err := p.applyVerdicts(m.Keys, m.Verdicts); err != nil {
		return err
	}
	page, err := p.nextSuspects()
	var answer replica.SuspectsAnswer
	for _, f := range page {
		answer.Keys = append(answer.Keys, f.Key)
		answer.Heads = append(answer.Heads, replica.Head{Object: f.Object.Header(), Bad: f.Err != nil})
		answer.Bytes += len(f.Encoded)
	}
	return p.respond(answer, err)
}

// nextSuspects returns the next page of objects that must be verified after the loss of a disk
// block. If none is left, it durably records that the verification is finished.
func (p *partition) nextSuspects() ([]records.ScannedObject, error) {
	lost := p.ownership.lost
	if !lost.hasSuspects {
		return nil, nil
	}
	byLower := func(a, b storage.Range) int { return bytes.Compare(a.Lower, b.Lower) }
	unjudged := objectsOf(p.id)
	unjudged.Lower = records.Clamp(lost.nextSuspect, unjudged.Lower, unjudged.Upper)
	for _, r := range slices.SortedFunc(slices.Values(unjudged.Intersect(lost.ranges)), byLower) {
		page, _, err := p.batch.Collect(r.Lower, r.Upper, p.batch.Limit(records.ShortPage), false)
		if len(page) > 0 || err != nil {
			return page, err
		}
	}
	p.ownership.markSuspectsDone()
	return nil, nil
}

// applyVerdicts keeps or removes the possibly outdated object of each key, according to the verdict
// at the same index. It is idempotent.
func (p *partition) applyVerdicts(keys []replica.Key, verdicts []replica.Verdict) error {
	for i, k := range keys {
		if removesSuspect(verdicts[i]) {
			o := p.batch.PrefetchObject(k)
			p.objects.prefetchSave(k, o)
			p.objects.prefetchCheck(k, o)
			if isCorrupt := len(o.Context) == 0 && p.batch.PrefetchRecord(k) != nil; isCorrupt {
				p.objects.prefetchCorrupt(k)
			}
		}
	}
	if err := p.batch.Reads.EndReads(); err != nil {
		return err
	}
	for i, k := range keys {
		if err := p.applyVerdict(k, verdicts[i]); err != nil {
			return err
		}
	}
	p.batch.Reads.BeginReads()
	return nil
}

func removesSuspect(v replica.Verdict) bool {
	return v == replica.VerdictOutdated || v == replica.VerdictLost
}

func (p *partition) applyVerdict(k replica.Key, v replica.Verdict) error {
	key := records.DataKey(p.id, k)
	if lost := &p.ownership.lost; !lost.hasSuspects || bytes.Compare(key, lost.nextSuspect) < 0 {
		return nil // an earlier attempt has applied this verdict
	}
	if removesSuspect(v) {
		if err := p.removeSuspect(k, key); err != nil {
			return err
		}
	}
	if v == replica.VerdictLost {
		p.batch.Report(records.Event{
			Kind:   records.Damaged,
			Key:    k,
			Detail: "a write in the range of a lost block is given up: no other owner confirms it",
		})
	}
	p.ownership.recordVerdict(key, v)
	return nil
}

// removeSuspect removes the object of k, which failed verification after the loss of a disk block.
// It treats the object as lost rather than deleted, so that the other owners can send it again.
func (p *partition) removeSuspect(k replica.Key, key []byte) error {
	s, err := p.batch.LoadAt(k, key)
	if records.IsCorrupt(err) {
		if err := p.objects.removeCorrupt(k); err != nil {
			return err
		}
		p.loseCorrupt(k)
		return nil
	}
	if err != nil || len(s.Object.Context) == 0 {
		return err
	}
	if _, err := p.objects.checkObject(k, s.Object, nil); err != nil { // the Merkle tree may still lack the object
		return err
	}
	if err := p.objects.save(s, causal.Object{}, nil); err != nil {
		return err
	}
	p.loseSuspect(s)
	return nil
}

// giveUpSuspects removes the objects that still await verification after the loss of a disk block.
// Call it when the vnode is no longer an owner. If there are too many for one request, it returns
// an error, and continues when called again.
func (p *partition) giveUpSuspects() error {
	for range reindexPages {
		page, err := p.nextSuspects()
		if len(page) == 0 || err != nil {
			return err
		}
		var keys []replica.Key
		var verdicts []replica.Verdict
		for _, f := range page {
			verdict := replica.VerdictOutdated
			if f.Err != nil {
				verdict = replica.VerdictKeep // safe to keep, because a corrupt record is never sent to other members
			}
			keys = append(keys, f.Key)
			verdicts = append(verdicts, verdict)
		}
		if err := p.applyVerdicts(keys, verdicts); err != nil {
			return err
		}
		p.batch.Reads.Release()
	}
	return replica.Errorf(replica.KindOverloaded,
		"member %v is still removing objects of partition %d that may be outdated after disk corruption",
		p.view.Self, p.id)
}

func (o *ownership) recordVerdict(key []byte, v replica.Verdict) {
	o.lost.nextSuspect = storage.Successor(key)
	o.lost.needsOperator = o.lost.needsOperator || v == replica.VerdictUnknown
}

func (o *ownership) markSuspectsDone() {
	o.lost.hasSuspects = false
	o.saveIncomplete()
}
