package vnode

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/hints"
	"github.com/ringd/ringd/vnode/internal/records"
)

// readHints answers the coordinator of a sloppy read with the merged hints of a key.
func (p *partition) readHints(m replica.Read) error {
	p.hints.PrefetchAll(m.Key)
	o, err := p.hints.Merged(m.Key)
	if err != nil {
		return err
	}
	answer := replica.ReadAnswer{Context: o.Context, Digest: o.Digest()}
	if m.Full && len(o.Context) > 0 {
		answer.Object = causal.AppendObject(nil, o)
	}
	p.answerAfter(p.hints.SyncKey(m.Key), answer)
	return nil
}

// checkTakesHints returns an error if the member is leaving the cluster, because a leaving member accepts no new hints.
func (x *Executor) checkTakesHints() error {
	if x.config.Leaving {
		return replica.Errorf(replica.KindUnavailable, "member %v is leaving and takes no hints", x.view.Self)
	}
	return nil
}

// storeHint merges the objects in m into the hints kept for the owner of the replica slot m.Slot.
func (p *partition) storeHint(m replica.Store) error {
	if m.Slot < 0 || m.Slot >= p.view.Ring.Replicas() {
		return replica.Invalid("slot", "can't store a hint for slot %d: partition %d has %d slots",
			m.Slot, p.id, p.view.Ring.Replicas())
	}
	p.prefetchHint(&m, m.Key)
	for _, item := range m.Also {
		p.prefetchHint(&m, item.Key)
	}
	if err := p.batch.Reads.Check(); err != nil {
		return err
	}
	type change struct {
		before  hints.Hint
		encoded []byte
	}
	var changes []change
	growth, isLive := 0, false
	for i := range 1 + len(m.Also) {
		item := replica.Item{Key: m.Key, Object: m.Object}
		if i > 0 {
			item = m.Also[i-1]
		}
		incoming, err := decodeSent(item.Object)
		if err != nil {
			return err
		}
		if records.HasApart(incoming) {
			return replica.Invalid("object", "can't store a hint: the object lacks its values")
		}
		isLive = isLive || incoming.Live()
		have, err := p.hints.Load(m.Slot, item.Key)
		if err != nil {
			return err
		}
		p.history.CheckDots(incoming.Context)
		vouched, err := p.withReplaced(item.Key, incoming, m.Seen)
		if err != nil {
			return err
		}
		after, outcome := causal.MergeOutcome(have.Object, vouched)
		if outcome == causal.Unchanged {
			continue
		}
		encoded := item.Object
		if outcome != causal.Replaced || !vouched.Context.Equal(incoming.Context) {
			encoded = causal.AppendObject(nil, after)
		}
		changes = append(changes, change{have, encoded})
		growth += have.Growth(len(encoded))
	}
	if err := p.view.CheckSpace(!isLive); err != nil {
		return err
	}
	if err := p.x.checkTakesHints(); err != nil {
		return err
	}
	if len(changes) > 0 {
		if err := p.checkHintSpace(growth); err != nil {
			return err
		}
	}
	if err := p.batch.Reads.EndReads(); err != nil {
		return err
	}
	for _, c := range changes {
		if err := p.hints.Save(c.before, c.encoded); err != nil {
			return err
		}
	}
	answer := replica.StoreAnswer{Durable: true, Changed: len(changes) > 0}
	if len(m.Also) > 0 {
		p.answerAfterAll(answer)
	} else {
		p.answerAfter(p.hints.SyncKey(m.Key), answer)
	}
	return nil
}

// prefetchHint prefetches what storeHint reads for one key of m.
func (p *partition) prefetchHint(m *replica.Store, k replica.Key) {
	if len(m.Seen) > 0 {
		p.hints.PrefetchAll(k)
	} else {
		p.hints.Prefetch(m.Slot, k)
	}
}

// withReplaced extends o's context, so that merging o into the hints of k removes the values that
// were already overwritten. It finds these values with the coordinator's version vector (seen). The
// context of o is not enough, because its old entries may have been pruned (see
// history.History.ShortenContext).
func (p *partition) withReplaced(k replica.Key, o causal.Object, seen causal.Vector) (causal.Object, error) {
	if len(seen) == 0 {
		return o, nil
	}
	have, err := p.hints.Merged(k)
	return o.Vouch(seen, have), err
}

// checkHintSpace returns an error if the member's hints would exceed their size limit after
// growing by the given number of bytes.
func (p *partition) checkHintSpace(growth int) error {
	bytes, err := p.x.allHintBytes()
	if err != nil {
		return err
	}
	if others := p.x.config.OtherHintBytes; others != nil {
		bytes += others()
	}
	if growth <= 0 || bytes+int64(growth) <= p.x.config.HintBytesMax {
		return nil
	}
	p.notice(NoticeHintRefused, "")
	if p.x.config.HintBytesMax == 0 { // hints are turned off, so the error must not invite a retry
		return replica.Errorf(replica.KindUnavailable, "member %v keeps no hints (hint_bytes_max is 0)", p.view.Self)
	}
	return replica.Errorf(replica.KindOverloaded,
		"member %v can't store the hint: its hints are at their size limit (hint_bytes_max)", p.view.Self)
}

// HintBytes returns the size of the hints of the vnodes that are loaded.
func (x *Executor) HintBytes() int64 { return x.hintBytes }

// allHintBytes returns the size of all hints of this executor's partitions. The first call loads all these partitions.
func (x *Executor) allHintBytes() (int64, error) {
	if x.areHintsCounted {
		return x.hintBytes, nil
	}
	var total int64
	isLoading := false
	for id := range x.ids() {
		p, err := x.partition(id)
		if records.IsFetching(err) {
			isLoading = true
			continue
		}
		if err != nil {
			return 0, err
		}
		totals, err := p.hints.Totals()
		if err != nil {
			return 0, err
		}
		for _, bytes := range totals.Bytes {
			total += bytes
		}
	}
	if isLoading {
		return 0, errFetching
	}
	x.hintBytes = total
	x.areHintsCounted = true
	return total, nil
}

// hintCount answers with the number and the size of the hints for each replica slot.
func (p *partition) hintCount() error {
	totals, err := p.hints.Totals()
	if err == nil {
		p.answerNow(replica.HintCountAnswer{
			Count:   slices.Clone(totals.Count),
			Bytes:   slices.Clone(totals.Bytes),
			Leaving: p.x.config.Leaving,
		})
	}
	return err
}
