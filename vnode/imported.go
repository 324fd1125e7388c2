package vnode

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Seen covers only writes of the vnode's own site. The writes that have come from other sites are covered by *imported*,
// which has a vector for each shared type and cell. For one key, the join of the two is *known*. Whatever is said of seen
// holds for known: if it covers a write that the vnode lacks, the write was replaced or deleted.

// known returns a vector that covers only merged writes of k.
func (p *partition) known(k replica.Key) causal.Vector {
	return p.withImported(p.asOwner.merged(), p.asOwner.imported, k)
}

// withImported returns the known of k at an owner with the given seen and imports.
func (p *partition) withImported(seen causal.Vector, imported replica.Imports, k replica.Key) causal.Vector {
	switch writes := imported.Of(k.Type).Writes; len(writes) {
	case 0:
		return seen
	case 1:
		return seen.Join(writes[0])
	default:
		return seen.Join(writes.At(p.view.Hash(k) / p.view.Ring.Partitions()))
	}
}

// addImported notes that the vnode has merged all writes that the entries cover.
func (p *partition) addImported(entries ...replica.Imported) {
	isChanged := false
	for _, in := range entries {
		if p.x.checkExists(in.Type, p.x.current.Envelope.Epoch) != nil {
			continue
		}
		if joined, ok := p.asOwner.imported.Join(in); ok {
			p.asOwner.imported, isChanged = joined, true
		}
	}
	if isChanged {
		p.saveImported()
	}
}

// forgetImported removes the entries for which drops returns true.
func (p *partition) forgetImported(drops func(replica.Imported) bool) {
	if kept := p.asOwner.imported.Without(drops); len(kept) < len(p.asOwner.imported) {
		p.asOwner.imported = kept
		p.saveImported()
	}
}

func (p *partition) saveImported() {
	if key := records.PartitionKey(p.id, recordImported); len(p.asOwner.imported) == 0 {
		p.batch.Delete(key)
	} else {
		p.batch.Set(key, records.Seal(replica.AppendImports([]byte{records.Version}, p.asOwner.imported)))
	}
}

func (p *partition) loadImported() error {
	encoded, found, err := p.batch.Lookup(records.PartitionKey(p.id, recordImported))
	if err != nil || !found {
		return err
	}
	body, err := records.Unseal(encoded)
	if err == nil {
		p.asOwner.imported, err = replica.DecodeImports(body)
	}
	if err != nil {
		// As with seen, to know nothing is safe.
		p.notice(NoticeReadFailed, "imported: "+err.Error())
		p.saveImported()
	}
	return nil
}
