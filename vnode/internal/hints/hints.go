package hints

import (
	"bytes"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// Hints are the hints of one vnode.
type Hints struct {
	view    *view.View
	batch   *records.Batch
	history *history.History

	// totals is nil until it is first needed.
	totals *Totals
	// allBytes points to a running total of the size of hints. The vnodes of an executor share it.
	allBytes *int64
	// deliveredIn records, by replica slot and actor, the id that the slot's owner reported when it
	// received the actor's hints. That id, the owner's incarnation, changes when the owner restarts
	// or loses data (see delivery.go).
	deliveredIn map[slotActor]uint64
}

// New returns the hints of the vnode that b and h belong to. Every later change in their size is added to *allBytes.
func New(v *view.View, b *records.Batch, h *history.History, allBytes *int64) *Hints {
	return &Hints{view: v, batch: b, history: h, allBytes: allBytes, deliveredIn: make(map[slotActor]uint64)}
}

// Hint is the object that the vnode keeps under one key for the owner of one replica slot. Object is empty
// if no hint is stored.
type Hint struct {
	Object causal.Object

	slot    int
	key     replica.Key
	diskKey []byte
	size    int // bytes of the record and its key, or 0 if there is no record
}

// Growth returns by how many bytes the hints grow if h is replaced by an object whose encoding has the given size.
func (h *Hint) Growth(encodedBytes int) int { return len(h.diskKey) + encodedBytes - h.size }

func (hs *Hints) diskKey(slot int, k replica.Key) []byte {
	return storage.AppendHintKey(nil, uint32(hs.batch.ID), uint8(slot), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// SyncKey returns the key to wait for if an answer needs all hints of k to be durable (see
// batch.Batcher.AnswerAfter). Nothing is stored under that key.
func (hs *Hints) SyncKey(k replica.Key) []byte { return hs.diskKey(255, k) }

// Prefetch prefetches what Load reads.
func (hs *Hints) Prefetch(slot int, k replica.Key) { hs.batch.Prefetch(hs.diskKey(slot, k)) }

// PrefetchAll prefetches the hints of k for all owners, for a later call of Hints.Merged.
func (hs *Hints) PrefetchAll(k replica.Key) {
	for slot := range hs.view.Ring.Replicas() {
		hs.Prefetch(slot, k)
	}
}

// Load returns the hint of k for the owner of the given replica slot.
func (hs *Hints) Load(slot int, k replica.Key) (Hint, error) {
	h := Hint{slot: slot, key: k, diskKey: hs.diskKey(slot, k)}
	encoded, found, err := hs.batch.Lookup(h.diskKey)
	if found {
		h.size = len(h.diskKey) + len(encoded)
		h.Object, err = causal.DecodeObject(encoded)
	}
	return h, err
}

// Merged merges the hints of k for all replica slots into one object.
func (hs *Hints) Merged(k replica.Key) (causal.Object, error) {
	var merged causal.Object
	for slot := range hs.view.Ring.Replicas() {
		h, err := hs.Load(slot, k)
		if err != nil {
			return merged, err
		}
		merged = causal.Merge(merged, h.Object)
	}
	return merged, nil
}

// Save stores an encoded object in place of the given hint, which must come from Load.
//
// The record of a hint is just that object (see causal.AppendObject), with all its values inline.
func (hs *Hints) Save(before Hint, encoded []byte) error {
	added := 0
	if before.size == 0 {
		hs.batch.Report(records.Event{Kind: records.HintStored})
		added = 1
	}
	if err := hs.count(before.slot, added, before.Growth(len(encoded))); err != nil {
		return err
	}
	hs.batch.Set(before.diskKey, encoded)
	hs.batch.Touch(hs.SyncKey(before.key))
	return nil
}

// remove deletes a hint, and subtracts it from the totals. The argument size counts the bytes of
// its record and of its key.
func (hs *Hints) remove(slot int, diskKey []byte, size int) error {
	if err := hs.count(slot, -1, -size); err != nil {
		return err
	}
	hs.batch.Delete(diskKey)
	return nil
}

// ClearType removes one page of the named bucket type's hints, starting at the given storage key.
// It returns the last storage key removed, or nil if there was no hint.
func (hs *Hints) ClearType(name string, from []byte) (last []byte, err error) {
	for slot := 0; slot < view.SlotsStored(hs.view.Ring) && last == nil && err == nil; slot++ {
		lower, upper := hs.diskKey(slot, replica.Key{Type: name}), hs.diskKey(slot, records.AfterType(name))
		var keys [][]byte
		var sizes []int
		total := 0
		hs.batch.Expect(records.ShortPage, hs.batch.BytesMax)
		err = hs.batch.Scan(records.Clamp(from, lower, upper), upper, func(key, value []byte) bool {
			keys = append(keys, bytes.Clone(key))
			sizes = append(sizes, len(key)+len(value))
			total += len(value)
			return len(keys) < hs.batch.Limit(records.ShortPage) && total <= hs.batch.BytesMax
		})
		for i := 0; i < len(keys) && err == nil; i++ {
			last = keys[i]
			err = hs.remove(slot, keys[i], sizes[i])
		}
	}
	return last, err
}
