package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/hints"
	"github.com/ringd/ringd/vnode/internal/history"
)

// coordinateHint coordinates a write as a fallback, when no owner can be reached. It assigns the
// write's dot, and stores a hint for every owner.
func (p *partition) coordinateHint(m replica.Coordinate) error {
	if m.Slots < 1 || m.Slots > p.view.Ring.Replicas() {
		return replica.Invalid("slots", "can't store hints for %d replicas: partition %d has %d replicas",
			m.Slots, p.id, p.view.Ring.Replicas())
	}
	if m.Write.Once {
		return replica.Errorf(replica.KindNotOwner,
			"member %v owns no slot of partition %d, and can't tell whether the exactly-once request was already applied",
			p.view.Self, p.id)
	}
	if err := p.view.CheckSpace(m.Write.OnlyDeletes()); err != nil {
		return err
	}
	if err := p.x.checkTakesHints(); err != nil {
		return err
	}
	class, err := p.classOfHint(m)
	if err != nil {
		return err
	}
	for i := range m.Write.Parts() {
		p.hints.PrefetchAll(m.Write.Part(i).Key)
	}
	parts := make([]hintedWrite, m.Write.Parts())
	growth := 0
	for i := range parts {
		parts[i], err = p.loadHintedPart(m.Slots, m.Part(i))
		if err != nil {
			return err
		}
		growth += parts[i].growthMax
	}
	// Check for free space now, so that a refused write does not use up a dot.
	if err := p.checkHintSpace(growth); err != nil {
		return err
	}
	// Prepare the writes of all keys before saving any, so that either all keys change or none does.
	for i := range parts {
		if err := p.prepareHinted(class, &parts[i], m.Part(i)); err != nil {
			return err
		}
	}
	if err := p.batch.Reads.EndReads(); err != nil {
		return err
	}
	var answer replica.Prepared
	for i, part := range parts {
		item, err := p.saveHinted(m.Write.Part(i).Key, part)
		if err != nil {
			return err
		}
		if i == 0 {
			answer.Object, answer.Dot = item.Object, part.dot
		} else {
			answer.Also = append(answer.Also, item)
		}
	}
	p.answerNow(answer)
	if len(parts) > 1 {
		p.answerAfterAll(replica.Committed{})
	} else {
		p.answerAfter(p.hints.SyncKey(m.Write.Key), replica.Committed{})
	}
	return nil
}

// classOfHint returns the class of the written key. A class is a group of bucket types with the
// same replica count. That count is normally m.Slots, so the vnode need not know the bucket type.
// But m.Slots may be too low while the partition waits for new owners after the replica count was
// raised. In that case the vnode looks the bucket type up.
func (p *partition) classOfHint(m replica.Coordinate) (int, error) {
	if len(p.view.Ring.Owners(p.id)) < p.view.Ring.Replicas() {
		return p.view.Types[m.Write.Key.Type].Class, p.view.CheckType(m.Write.Key.Type)
	}
	return p.view.Classes().Of(replica.BucketType{N: m.Slots, Everywhere: m.Everywhere}), nil
}

// hintedWrite is the write of one key at a fallback, with the hints that the key has so far.
type hintedWrite struct {
	before    causal.Object // the key's hints for all owners, merged
	known     []byte        // replaces Coordinate.Known: see knownWithCopy
	hints     []hints.Hint  // the key's hint for each owner; empty if the write is a retry that is already stored
	growthMax int           // upper bound for the bytes that the write adds
	after     causal.Object // the result of the write
	dot       causal.Dot
}

func (p *partition) loadHintedPart(slots int, m replica.Coordinate) (hintedWrite, error) {
	w := m.Write
	before, err := p.hints.Merged(w.Key)
	if err != nil {
		return hintedWrite{}, err
	}
	p.history.CheckDots(w.Context.Dots())
	out := hintedWrite{before: before}
	if _, isHere := before.HasRequest(w.Request); isHere && m.IfRepeated != replica.WriteRepeated {
		return out, nil
	}
	out.known, err = p.planner.knownWithCopy(m)
	if err != nil {
		return out, err
	}
	merged := len(out.known)
	if m.Present != nil && m.Present[0] != nil {
		merged += causal.SizeBound(m.Present[0].Object)
	}
	for slot := range slots {
		h, err := p.hints.Load(slot, w.Key)
		if err != nil {
			return out, err
		}
		out.hints = append(out.hints, h)
		out.growthMax += h.Growth(writtenBytesMax(before, w) + merged)
	}
	return out, nil
}

// writtenBytesMax returns an upper bound for the encoded size of the object that results from applying w.
func writtenBytesMax(before causal.Object, w replica.Write) int {
	written := causal.Sibling{ContentType: w.ContentType, Meta: w.Meta, Value: w.Value}
	return causal.SizeBound(before) + causal.SizeBound(causal.Object{
		Context: w.Context.Dots().With(causal.Dot{Actor: 1, Counter: 1}), Siblings: []causal.Sibling{written},
	})
}

// prepareHinted gives the write of one key its dot, and sets part.after. It saves nothing.
func (p *partition) prepareHinted(class int, part *hintedWrite, m replica.Coordinate) (err error) {
	if dot, isHere := part.before.HasRequest(m.Write.Request); isHere && m.IfRepeated != replica.WriteRepeated {
		part.after, part.dot = part.before, dot
		return nil
	}
	m.Known = part.known
	part.after, part.dot, err = p.planner.write(history.Fallback, class, part.before, m)
	return err
}

// saveHinted stores the result of a prepared write to k as a hint for every owner, and returns the
// encoded object.
func (p *partition) saveHinted(k replica.Key, part hintedWrite) (replica.Item, error) {
	encoded := causal.AppendObject(nil, part.after)
	for _, h := range part.hints {
		kept := encoded
		if merged, outcome := causal.MergeOutcome(h.Object, part.after); outcome != causal.Replaced {
			kept = causal.AppendObject(nil, merged)
		}
		if err := p.hints.Save(h, kept); err != nil {
			return replica.Item{}, err
		}
	}
	return replica.Item{Key: k, Object: encoded}, nil
}
