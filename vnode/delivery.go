package vnode

import (
	"bytes"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// deliveries records which owners received the writes that this vnode coordinated as a fallback, and in which life
// (see partition.life). After a delivery, the fallback tells the owner to add these writes to its seen. The fallback
// must not do so if the owner received some of the writes in an earlier life, because the owner may have lost them
// since. The owner would conclude that the missing writes were deleted, and would delete them at the other owners, too.
type deliveries struct {
	// takenBy has, for each slot and actor, the life in which the slot's owner received hints with the actor's dots.
	takenBy map[taken]uint64
}

// taken is a key of deliveries.takenBy.
type taken struct {
	slot  int
	actor causal.Actor
}

// severalLives stands for more than one life in deliveries.takenBy. No vnode's life has this number.
const severalLives = 0

// add notes that the owner of a slot took a hint with a dot of an actor.
func (d *deliveries) add(slot int, a causal.Actor, life uint64) {
	if d.takenBy == nil {
		d.takenBy = make(map[taken]uint64)
	}
	at := taken{slot, a}
	if earlier, ok := d.takenBy[at]; !ok {
		d.takenBy[at] = life
	} else if earlier != life {
		d.takenBy[at] = severalLives
	}
}

// has reports whether any owner took hints with dots of an actor.
func (d *deliveries) has(a causal.Actor, slots int) bool {
	for slot := range slots {
		if _, ok := d.takenBy[taken{slot, a}]; ok {
			return true
		}
	}
	return false
}

// mergedAtOwner returns the vector that the owner of a slot may add to its seen after it has stored all present hints.
// The vector covers only writes that this fallback coordinated. Life is the owner's present life.
func (p *partition) mergedAtOwner(slot int, life uint64) causal.Vector {
	if slot >= p.view.Ring.FirstReplicas() {
		return nil // writes from before the slot was added have left no hints for it, so it learns of them in exchanges
	}
	var merged causal.Vector
	for _, d := range p.history.SeenAsFallback() {
		earlier, wasTaken := p.delivered.takenBy[taken{slot, d.Actor}]
		if p.history.IsRecentFallback(d.Actor) && (!wasTaken || earlier == life) {
			merged = append(merged, d)
		}
	}
	return merged
}

// noteDelivered notes that a hint with the given context is removed, because the owner of its slot took it.
//
// Deliveries are recorded in memory only, so after a restart the vnode must not track an actor if any of the actor's
// hints was delivered. To ensure that, noteDelivered clears the actor's record on disk when the actor's first hint is
// removed.
func (p *partition) noteDelivered(slot int, life uint64, context causal.Vector) {
	isFirst := false
	for _, d := range context {
		if p.history.IsRecentFallback(d.Actor) {
			isFirst = isFirst || !p.delivered.has(d.Actor, p.view.Ring.Replicas())
			p.delivered.add(slot, d.Actor, life)
		}
	}
	if isFirst {
		p.history.EraseFallbackActors()
	}
}

// listHints returns the hints that are kept for a slot, in the order of their keys.
func (p *partition) listHints(m replica.Hints) error {
	lower, upper := storage.HintRange(uint32(p.id), uint8(m.Slot))
	if m.Started {
		lower = storage.Successor(hintKey(p.id, m.Slot, m.After))
	}
	m.Limit = p.batch.Limit(m.Limit)
	answer := replica.HintsAnswer{Done: true, Own: p.mergedAtOwner(m.Slot, m.Life)}
	size := 0
	var corrupt error
	var corruptKey []byte
	corruptSize := 0
	if err := p.batch.Scan(lower, upper, func(key, value []byte) bool {
		if len(answer.Hints) > 0 && (len(answer.Hints) >= m.Limit || size+len(value) > p.x.config.AnswerBytes) {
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
			corrupt, corruptKey, corruptSize = err, bytes.Clone(key), len(key)+len(value)
			return false
		}
		size += len(value)
		answer.Hints = append(answer.Hints, replica.Hint{Item: replica.Item{Key: records.KeyOf(parsed), Object: encoded}, Version: o.Digest()})
		return true
	}); err != nil {
		return err
	}
	if records.IsCorrupt(corrupt) {
		if err := p.giveUpHint(m.Slot, corruptKey, corruptSize, corrupt); err != nil {
			return err
		}
	}
	if corrupt != nil {
		return corrupt
	}
	p.answerAfterAll(answer)
	return nil
}

// giveUpHint removes a corrupt hint. If the hint stayed, the hints after it would never be delivered. The hint may have
// held writes that this fallback coordinated. So the vnode forgets its history as a fallback, and no longer tells
// owners to add the writes of that history to their seen.
func (p *partition) giveUpHint(slot int, key []byte, size int, err error) error {
	p.notice(NoticeHintDropped, err.Error())
	if err := p.removeHint(slot, key, size); err != nil {
		return err
	}
	p.history.Forget(history.Fallback)
	p.delivered = deliveries{}
	return nil
}

// dropHints removes hints that were delivered, unless something was merged into them in the meantime.
func (p *partition) dropHints(m replica.DropHints) error {
	var answer replica.DropHintsAnswer
	for i, k := range m.Keys {
		h, err := p.loadHint(m.Slot, k)
		if err != nil {
			return err
		}
		if h.size == 0 || h.object.Digest() != m.Versions[i] {
			continue
		}
		// Each write of an actor to a key must build on the actor's previous write to that key. The previous write
		// is removed with this hint, so the next write needs a new actor.
		p.history.RetireFallbackIfIn(h.object.Context)
		p.noteDelivered(m.Slot, m.Life, h.object.Context)
		if err := p.removeHint(m.Slot, hintKey(p.id, m.Slot, k), h.size); err != nil {
			return err
		}
		answer.Dropped++
	}
	p.answerAfterAll(answer)
	return nil
}
