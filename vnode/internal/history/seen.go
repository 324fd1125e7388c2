package history

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Seen returns a vector that covers the writes which the vnode has merged as an owner, its own writes included.
func (h *History) Seen() causal.Vector { return h.sides[Owner].merged() }

// merged returns a vector of all writes merged in this role: s.seen, plus the dots that the present actors have issued.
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
	// Delete the actors' records too, or the next start would add their dots to the seen vector again.
	for class := 1; class <= h.view.ClassesStored(); class++ {
		h.DeleteActor(as, class)
	}
}

// saveSeen stores both vectors of merged writes: the one that the vnode keeps as an owner, and the one as a fallback.
func (h *History) saveSeen() {
	for _, as := range Sides {
		if key, seen := h.key(seenRecords[as]), h.sides[as].seen; len(seen) == 0 {
			h.batch.Delete(key)
		} else {
			h.batch.Set(key, records.Seal(causal.AppendVector([]byte{records.Version}, seen)))
		}
	}
}

// LoadSeen loads the seen vector of one side. If the record is corrupt, isLost is true and the vector stays empty.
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

// The seen vector covers only the writes of the vnode's own site. History.imported covers the writes from other sites, with
// a vector for each shared bucket type and cell (a share of the keys). For one key, the join of both is called *known*. The
// rule for seen holds for that join too: if it covers a write that the vnode lacks, the write was replaced or deleted.

// Known returns a vector that covers the writes of k which the vnode has merged, from all sites.
func (h *History) Known(k replica.Key) causal.Vector { return h.withImported(h.Seen(), h.imported, k) }

// Imported returns vectors that cover the writes from other sites which the vnode has merged.
func (h *History) Imported() replica.Imports { return h.imported }

// ImportedOf returns a vector that covers the writes to k from other sites which the vnode has merged.
func (h *History) ImportedOf(k replica.Key) causal.Vector { return h.withImported(nil, h.imported, k) }

// withImported picks from the argument imported the vector that applies to k, and returns its join with the vector seen.
func (h *History) withImported(seen causal.Vector, imported replica.Imports, k replica.Key) causal.Vector {
	switch writes := imported.Of(k.Type).Writes; len(writes) {
	case 0:
		return seen
	case 1:
		return seen.Join(writes[0])
	default:
		return seen.Join(writes.At(h.view.Hash(k) / h.view.Ring.Partitions()))
	}
}

// AddImported records that the vnode has merged all writes that the entries cover.
func (h *History) AddImported(entries []replica.Imported) {
	isChanged := false
	for _, in := range entries {
		if joined, ok := h.imported.Join(in); ok {
			h.imported, isChanged = joined, true
		}
	}
	if isChanged {
		h.saveImported()
	}
}

// ForgetImported removes the entries of Imported for which drops returns true.
func (h *History) ForgetImported(drops func(replica.Imported) bool) {
	if kept := h.imported.Without(drops); len(kept) < len(h.imported) {
		h.imported = kept
		h.saveImported()
	}
}

func (h *History) saveImported() {
	if key := h.key(importedRecord); len(h.imported) == 0 {
		h.batch.Delete(key)
	} else {
		h.batch.Set(key, records.Seal(replica.AppendImports([]byte{records.Version}, h.imported)))
	}
}

// LoadImported loads the record of which writes from other sites the vnode has merged. If the record is corrupt, the vnode
// starts with an empty one. That is safe: at worst, the vnode merges these writes a second time.
func (h *History) LoadImported() error {
	encoded, found, err := h.batch.Lookup(h.key(importedRecord))
	if err != nil || !found {
		return err
	}
	body, err := records.Unseal(encoded)
	if err == nil {
		h.imported, err = replica.DecodeImports(body)
	}
	if err != nil {
		h.batch.ReportUnreadable("imported: " + err.Error())
		h.saveImported()
	}
	return nil
}
