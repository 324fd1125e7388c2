package vnode

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

// coordinateHint gives a write its dot when no owner can be reached. The vnode keeps the write for every owner.
func (p *partition) coordinateHint(m replica.Coordinate) error {
	if m.Slots < 1 || m.Slots > p.x.ring.Replicas() {
		return replica.Invalid("slots", "%d slots of partition %d: there are %d", m.Slots, p.id, p.x.ring.Replicas())
	}
	if m.Write.Once {
		return replica.Errorf(replica.KindNotOwner, "member %v owns no slot of partition %d, and can't tell whether the request was carried out", p.x.config.Self, p.id)
	}
	if err := p.x.checkRoom(m.Write.OnlyDeletes()); err != nil {
		return err
	}
	if err := p.x.checkTakesHints(); err != nil {
		return err
	}
	class := m.Slots
	if m.Everywhere {
		class = p.x.copyClass()
	}
	parts := make([]hintedPart, m.Write.Parts())
	growth := 0
	for i := range parts {
		var err error
		if parts[i], err = p.loadHintedPart(m.Slots, m.Part(i)); err != nil {
			return err
		}
		growth += parts[i].growthMax
	}
	// This is checked before the write gets a dot.
	if err := p.checkHintRoom(growth); err != nil {
		return err
	}
	var answer replica.Prepared
	for i := range parts {
		item, dot, err := p.writeHints(class, parts[i], m.Part(i))
		if err != nil {
			return err
		}
		if i == 0 {
			answer.Object, answer.Dot = item.Object, dot
		} else {
			answer.Also = append(answer.Also, item)
		}
	}
	p.answerNow(answer)
	if len(parts) > 1 {
		p.answerAfterAll(replica.Committed{})
	} else {
		p.answerAfter(hintsKey(p.id, m.Write.Key), replica.Committed{})
	}
	return nil
}

// hintedPart is the write of one key at a fallback, with the hints that the key has so far.
type hintedPart struct {
	before    causal.Object // of all slots
	hints     []hint        // by slot; empty if an earlier attempt of the write is here already
	growthMax int           // upper bound for the bytes that the write adds
}

func (p *partition) loadHintedPart(slots int, m replica.Coordinate) (hintedPart, error) {
	w := m.Write
	before, err := p.mergedHints(w.Key)
	if err != nil {
		return hintedPart{}, err
	}
	p.checkDots(w.Context.Dots())
	out := hintedPart{before: before}
	if _, isHere := before.HasRequest(w.Request); isHere {
		return out, nil
	}
	for slot := range slots {
		h, err := p.loadHint(slot, w.Key)
		if err != nil {
			return out, err
		}
		out.hints = append(out.hints, h)
		out.growthMax += len(hintKey(p.id, slot, w.Key)) + writtenBytesMax(before, w) + len(m.Known) - h.size
	}
	return out, nil
}

// writtenBytesMax returns an upper bound for the encoding of an object after a write.
func writtenBytesMax(before causal.Object, w replica.Write) int {
	written := causal.Sibling{ContentType: w.ContentType, Meta: w.Meta, Value: w.Value}
	return causal.SizeBound(before) + causal.SizeBound(causal.Object{
		Context: w.Context.Dots().With(causal.Dot{Actor: 1, Counter: 1}), Siblings: []causal.Sibling{written},
	})
}

// writeHints gives the write of one key its dot, and keeps the result for every slot.
func (p *partition) writeHints(class int, part hintedPart, m replica.Coordinate) (replica.Item, causal.Dot, error) {
	k := m.Write.Key
	if dot, isHere := part.before.HasRequest(m.Write.Request); isHere {
		return replica.Item{Key: k, Object: causal.AppendObject(nil, part.before)}, dot, nil
	}
	after, dot, err := p.write(&p.asFallback, class, part.before, m)
	if err != nil {
		return replica.Item{}, dot, err
	}
	encoded := causal.AppendObject(nil, after)
	for slot, h := range part.hints {
		kept := encoded
		if merged, outcome := causal.MergeOutcome(h.object, after); outcome != causal.Replaced {
			kept = causal.AppendObject(nil, merged)
		}
		if err := p.saveHint(slot, k, h, kept); err != nil {
			return replica.Item{}, dot, err
		}
	}
	p.batch.Touch(hintsKey(p.id, k))
	return replica.Item{Key: k, Object: encoded}, dot, nil
}
