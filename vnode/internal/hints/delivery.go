package hints

import (
	"bytes"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// After hinted handoff, an owner has all writes that this vnode coordinated as a fallback. The
// vnode then tells the owner to add these writes to the owner's version vector. That is unsafe if
// the owner received some of them in an earlier incarnation, that is, before its last restart or
// loss of data, because it may have lost them. A write that the vector covers but that is not
// stored counts as deleted, so the owner would delete the lost writes at the other owners too.
//
// The vnode therefore remembers, for each actor, the owner's incarnation (an id that changes at a
// restart or data loss) at the time it received that actor's hints. A restart of the vnode erases
// this memory. So the vnode only tells owners about *recent* actors: those with no hint delivered
// before the vnode's last start.

// slotActor identifies the hints of one actor for the owner of one replica slot. It is the key type
// of Hints.deliveredIn.
type slotActor struct {
	slot  int
	actor causal.Actor
}

// severalIncarnations marks, in Hints.deliveredIn, an owner that restarted or lost data between two
// deliveries. It matches no owner's incarnation (the id that changes at these events), because that
// id is never 0.
const severalIncarnations = 0

// List returns a page of the hints for the owner of m.Slot, in key order. If it finds a corrupt
// hint, it removes that hint and returns an error.
func (hs *Hints) List(m replica.Hints) (replica.HintsAnswer, error) {
	lower, upper := storage.HintRange(uint32(hs.batch.ID), uint8(m.Slot))
	if m.Started {
		lower = storage.Successor(hs.diskKey(m.Slot, m.After))
	}
	m.Limit = hs.batch.Limit(m.Limit)
	answer := replica.HintsAnswer{Done: true, Own: hs.mergedAtOwner(m.Slot, m.Incarnation)}
	size := 0
	var corrupt error
	var corruptKey []byte
	corruptSize := 0
	hs.batch.Expect(m.Limit, hs.batch.BytesMax)
	if err := hs.batch.Scan(lower, upper, func(key, value []byte) bool {
		if len(answer.Hints) > 0 && (len(answer.Hints) >= m.Limit || size+len(value) > hs.batch.BytesMax) {
			answer.Done = false
			return false
		}
		parsed, _, err := storage.ParseHintKey(key)
		var o causal.Object
		encoded := bytes.Clone(value)
		if err == nil {
			o, err = causal.DecodeObject(encoded)
		}
		if err != nil {
			corrupt = err
			corruptKey = bytes.Clone(key)
			corruptSize = len(key) + len(value)
			return false
		}
		size += len(value)
		answer.Hints = append(answer.Hints, replica.Hint{
			Item:    replica.Item{Key: records.KeyOf(parsed), Object: encoded},
			Version: o.Digest(),
		})
		return true
	}); err != nil {
		return answer, err
	}
	if records.IsCorrupt(corrupt) {
		if err := hs.dropCorrupt(m.Slot, corruptKey, corruptSize, corrupt); err != nil {
			return answer, err
		}
	}
	return answer, corrupt
}

// mergedAtOwner returns the writes that a replica slot's owner may add to its version vector once
// it has stored all present hints. It returns only writes that this vnode coordinated, and omits
// those that the owner may have received and then lost. To detect that, it compares the owner's
// incarnation (an id that changes at a restart or data loss) with that of earlier deliveries.
func (hs *Hints) mergedAtOwner(slot int, incarnation uint64) causal.Vector {
	if slot >= hs.view.Ring.FirstReplicas() {
		return nil // this replica was added by raising the replica count, so earlier writes have left no hints for it
	}
	var merged causal.Vector
	for _, d := range hs.history.SeenAsFallback() {
		earlier, wasTaken := hs.deliveredIn[slotActor{slot, d.Actor}]
		if hs.history.IsRecentFallback(d.Actor) && (!wasTaken || earlier == incarnation) {
			merged = append(merged, d)
		}
	}
	return merged
}

// dropCorrupt removes a corrupt hint, which would otherwise block the delivery of all later hints.
// The owner will never get the hint's writes, and must not be told to record them as merged. So the
// vnode also forgets which writes it has coordinated as a fallback.
func (hs *Hints) dropCorrupt(slot int, diskKey []byte, size int, corruption error) error {
	hs.batch.Report(records.Event{Kind: records.HintDropped, Detail: corruption.Error()})
	if err := hs.remove(slot, diskKey, size); err != nil {
		return err
	}
	hs.history.Forget(history.Fallback)
	clear(hs.deliveredIn)
	return nil
}

// Drop removes hints that were delivered. It keeps a hint that has changed since it was listed.
func (hs *Hints) Drop(m replica.DropHints) (answer replica.DropHintsAnswer, _ error) {
	for _, k := range m.Keys {
		hs.Prefetch(m.Slot, k)
	}
	if err := hs.batch.Reads.Check(); err != nil {
		return answer, err
	}
	for i, k := range m.Keys {
		h, err := hs.Load(m.Slot, k)
		if err != nil {
			return answer, err
		}
		if h.size == 0 || h.Object.Digest() != m.Versions[i] {
			continue
		}
		// If the hint has a write that this vnode coordinated for unreachable owners, use new actor
		// IDs for further such writes. An actor's next write to a key must build on its previous
		// write, and this hint may be the vnode's last copy of that write.
		hs.history.RetireFallbackIfIn(h.Object.Context)
		hs.recordDelivery(m.Slot, m.Incarnation, h.Object.Context)
		if err := hs.remove(m.Slot, h.diskKey, h.size); err != nil {
			return answer, err
		}
		answer.Dropped++
	}
	return answer, nil
}

// recordDelivery records in hs.deliveredIn that a replica slot's owner has received a hint with the
// given context.
//
// That map is lost at a restart, and an actor that is then loaded from disk would seem to have had
// no write delivered. So at an actor's first delivery, recordDelivery also erases from the disk the
// actor IDs under which the vnode writes for unreachable owners.
func (hs *Hints) recordDelivery(slot int, incarnation uint64, context causal.Vector) {
	isFirst := false
	for _, d := range context {
		if !hs.history.IsRecentFallback(d.Actor) {
			continue
		}
		isFirst = isFirst || !hs.wasDelivered(d.Actor)
		at := slotActor{slot, d.Actor}
		if earlier, ok := hs.deliveredIn[at]; !ok {
			hs.deliveredIn[at] = incarnation
		} else if earlier != incarnation {
			hs.deliveredIn[at] = severalIncarnations
		}
	}
	if isFirst {
		hs.history.EraseFallbackActors()
	}
}

// wasDelivered reports whether any owner has received a hint with a dot of the actor.
func (hs *Hints) wasDelivered(a causal.Actor) bool {
	for slot := range hs.view.Ring.Replicas() {
		if _, ok := hs.deliveredIn[slotActor{slot, a}]; ok {
			return true
		}
	}
	return false
}
