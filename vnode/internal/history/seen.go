package history

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Seen returns a vector that covers the writes which the vnode has merged as an owner, its own writes included.
func (h *History) Seen() causal.Vector { return h.sides[Owner].merged() }

// merged returns seen together with the dots of the present actors.
func (s *side) merged() causal.Vector {
	if s.all != nil {
		return s.all
	}
	s.all = s.seen
	for _, a := range s.actors {
		if a.id != 0 && a.counter > 0 {
			s.all = s.all.With(causal.Dot{Actor: a.id, Counter: a.counter})
		}
	}
	return s.all
}

// AddSeen records that the vnode has merged all writes that v covers.
func (h *History) AddSeen(v causal.Vector) {
	s := &h.sides[Owner]
	s.seen, s.all = s.seen.Join(v), nil
	h.saveSeen()
}

// RaiseSeen is like AddSeen, but writes nothing if Seen covers v already. It reports whether Seen has changed.
func (h *History) RaiseSeen(v causal.Vector) bool {
	if h.Seen().Dominates(v) {
		return false
	}
	h.AddSeen(v)
	return true
}

// Forget empties one side of the history, in memory and on disk. The next dot of that side gets a new actor. The writes
// of other sites are forgotten separately, with ForgetImported.
func (h *History) Forget(as Side) {
	h.sides[as] = side{}
	h.saveSeen()
	// Otherwise the next start would add the dots in the actors' records to seen again.
	for class := 1; class <= h.view.ClassesStored(); class++ {
		h.DeleteActor(as, class)
	}
}

// saveSeen stores the seen of both sides.
func (h *History) saveSeen() {
	for _, as := range Sides {
		if key, seen := h.key(seenRecords[as]), h.sides[as].seen; len(seen) == 0 {
			h.batch.Delete(key)
		} else {
			h.batch.Set(key, records.Seal(causal.AppendVector([]byte{records.Version}, seen)))
		}
	}
}

// LoadSeen loads the seen of one side. IsLost reports that its record is corrupt. Seen is then empty.
func (h *History) LoadSeen(as Side) (isLost bool, err error) {
	encoded, found, err := h.batch.Lookup(h.key(seenRecords[as]))
	if err != nil || !found {
		return false, err
	}
	body, err := records.Unseal(encoded)
	if err == nil {
		h.sides[as].seen, err = causal.DecodeVector(body)
	}
	if err != nil {
		h.batch.ReportUnreadable("seen: " + err.Error())
	}
	return err != nil, nil
}
