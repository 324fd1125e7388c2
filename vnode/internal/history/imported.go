package history

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Seen covers only the writes of the vnode's own site. The writes that have come from other sites are covered by *imported*,
// which has a vector for each shared bucket type and cell. For one key, the join of seen and imported is called *known*. Known
// means the same as seen: if it covers a write that the vnode lacks, the write was replaced or deleted.

// Known returns a vector that covers the writes of k which the vnode has merged, from all sites.
func (h *History) Known(k replica.Key) causal.Vector { return h.withImported(h.Seen(), h.imported, k) }

// Imported returns what the vnode has merged of the writes of other sites.
func (h *History) Imported() replica.Imports { return h.imported }

// ImportedOf returns the vector of Imported that is valid for k.
func (h *History) ImportedOf(k replica.Key) causal.Vector { return h.withImported(nil, h.imported, k) }

// withImported joins seen with the vector of imported that is valid for k.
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

// LoadImported loads what the vnode has merged of other sites. If the record is corrupt, the vnode starts without it. That
// is safe, because the vnode then only merges these writes again.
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
