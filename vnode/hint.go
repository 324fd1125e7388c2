package vnode

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// hint is the object that a fallback keeps for one key and the owner of one slot.
type hint struct {
	object causal.Object
	size   int // of the record on disk; 0 if there is none
}

// loadHint returns a key's hint for the owner of a slot.
func (p *partition) loadHint(slot int, k replica.Key) (hint, error) {
	key := hintKey(p.id, slot, k)
	encoded, found, err := p.batch.Lookup(key)
	if err != nil || !found {
		return hint{}, err
	}
	o, err := causal.DecodeObject(encoded)
	return hint{o, len(key) + len(encoded)}, err
}

// mergedHints merges a key's hints for all slots into one object.
func (p *partition) mergedHints(k replica.Key) (causal.Object, error) {
	var merged causal.Object
	for slot := range p.view.Ring.Replicas() {
		h, err := p.loadHint(slot, k)
		if err != nil {
			return merged, err
		}
		merged = causal.Merge(merged, h.object)
	}
	return merged, nil
}

// readHints answers the coordinator of a sloppy read with the merged hints of a key.
func (p *partition) readHints(m replica.Read) error {
	o, err := p.mergedHints(m.Key)
	if err != nil {
		return err
	}
	answer := replica.ReadAnswer{Context: o.Context, Digest: o.Digest()}
	if m.Full && len(o.Context) > 0 {
		answer.Object = causal.AppendObject(nil, o)
	}
	p.answerAfter(hintsKey(p.id, m.Key), answer)
	return nil
}

// checkTakesHints returns an error if the member is leaving the cluster, and keeps nothing for others any more.
func (x *Executor) checkTakesHints() error {
	if x.config.Leaving {
		return replica.Errorf(replica.KindUnavailable, "member %v is leaving and takes no hints", x.view.Self)
	}
	return nil
}

// storeHint merges an object, or parts of one, into the hints for the owner of a slot.
func (p *partition) storeHint(m replica.Store) error {
	if m.Slot < 0 || m.Slot >= p.view.Ring.Replicas() {
		return replica.Invalid("slot", "slot %d of partition %d: there are %d", m.Slot, p.id, p.view.Ring.Replicas())
	}
	type change struct {
		key     replica.Key
		before  hint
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
			return replica.Invalid("object", "a hint without its values")
		}
		isLive = isLive || incoming.Live()
		have, err := p.loadHint(m.Slot, item.Key)
		if err != nil {
			return err
		}
		p.history.CheckDots(incoming.Context)
		vouched, err := p.withReplaced(item.Key, incoming, m.Seen)
		if err != nil {
			return err
		}
		after, outcome := causal.MergeOutcome(have.object, vouched)
		if outcome == causal.Unchanged {
			continue
		}
		encoded := item.Object
		if outcome != causal.Replaced || !vouched.Context.Equal(incoming.Context) {
			encoded = causal.AppendObject(nil, after)
		}
		changes = append(changes, change{item.Key, have, encoded})
		growth += len(hintKey(p.id, m.Slot, item.Key)) + len(encoded) - have.size
	}
	if err := p.view.CheckRoom(!isLive); err != nil {
		return err
	}
	if err := p.x.checkTakesHints(); err != nil {
		return err
	}
	if len(changes) > 0 {
		if err := p.checkHintRoom(growth); err != nil {
			return err
		}
	}
	for _, c := range changes {
		if err := p.saveHint(m.Slot, c.key, c.before, c.encoded); err != nil {
			return err
		}
		p.batch.Touch(hintsKey(p.id, c.key))
	}
	answer := replica.StoreAnswer{Durable: true, Changed: len(changes) > 0}
	if len(m.Also) > 0 {
		p.answerAfterAll(answer)
	} else {
		p.answerAfter(hintsKey(p.id, m.Key), answer)
	}
	return nil
}

// withReplaced adds to the context of o the dots of hinted values that the coordinator knows to be replaced. The
// coordinator that sent o had merged every write that seen covers. A hint may have a value that was replaced so long
// ago that the context of o no longer covers it (see shortenContext).
func (p *partition) withReplaced(k replica.Key, o causal.Object, seen causal.Vector) (causal.Object, error) {
	if len(seen) == 0 {
		return o, nil
	}
	have, err := p.mergedHints(k)
	return o.Vouch(seen, have), err
}

// saveHint replaces a hint.
func (p *partition) saveHint(slot int, k replica.Key, before hint, encoded []byte) error {
	key := hintKey(p.id, slot, k)
	added := 0
	if before.size == 0 {
		p.notice(NoticeHintStored, "")
		added = 1
	}
	if err := p.countHints(slot, added, len(key)+len(encoded)-before.size); err != nil {
		return err
	}
	p.batch.Set(key, encoded)
	return nil
}

// removeHint removes a hint whose record has size bytes.
func (p *partition) removeHint(slot int, key []byte, size int) error {
	if err := p.countHints(slot, -1, -size); err != nil {
		return err
	}
	p.batch.Delete(key)
	return nil
}
