package vnode

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/records"
)

// saveSeen stores the seen of both histories. The counters of the present actors have records of their own (see
// saveActors).
func (p *partition) saveSeen() {
	for _, h := range p.histories() {
		if len(h.seen) == 0 {
			p.batch.Delete(h.seenKey(p.id))
		} else {
			p.batch.Set(h.seenKey(p.id), records.Seal(causal.AppendVector([]byte{records.Version}, h.seen)))
		}
	}
}

func (p *partition) loadSeen() error {
	for _, h := range p.histories() {
		encoded, found, err := p.batch.Lookup(h.seenKey(p.id))
		if err != nil {
			return err
		}
		if !found {
			continue
		}
		body, err := records.Unseal(encoded)
		if err == nil {
			h.seen, err = causal.DecodeVector(body)
		}
		if err != nil {
			// With an empty vector, the vnode merges writes again that it had merged before. But promises for strict keys must
			// come back from the other owners, and so must the removals of drops, whose marks were in this record too.
			p.notice(NoticeReadFailed, "seen: "+err.Error())
			p.dropChangeLogs()
			if !h.isFallback && (p.strictOwners() > 1 || p.mayRefuteDropped()) {
				p.becomeIncomplete()
			}
		}
	}
	_, found, err := p.batch.Lookup(records.PartitionKey(p.id, recordIncomplete))
	if found {
		p.incomplete, p.sources = true, make(map[ring.MemberID]bool)
	}
	return err
}

// forgetSeen empties a history, in memory and on disk.
func (p *partition) forgetSeen(h *history) {
	*h = history{isFallback: h.isFallback, imported: h.imported}
	if !h.isFallback {
		p.forgetImported(func(replica.Imported) bool { return true })
		p.dropChangeLogs()
	}
	p.saveSeen()
	// Otherwise the next start would add the dots in these records to seen again.
	for class := 1; class <= p.view.ClassesStored(); class++ {
		p.batch.Delete(h.actorKey(p.id, class))
	}
}

// haveAllSeen reports whether each other owner of the class has durably merged all writes of k that the given context
// covers. It goes by the vector that the owner reported in its last comparison with this vnode.
func (p *partition) haveAllSeen(class int, k replica.Key, context causal.Vector) bool {
	for _, id := range p.view.OwnersOf(p.id, class) {
		if id != p.view.Self && !p.knownBy(id, k).Dominates(context) {
			return false
		}
	}
	return true
}

// knownBy returns the known of k that another owner reported in its last comparison with this vnode.
func (p *partition) knownBy(id ring.MemberID, k replica.Key) causal.Vector {
	return p.withImported(p.peers[id].seen, p.peers[id].imported, k)
}

// seenByAll returns the writes that every owner of the class has durably seen, as far as this vnode knows.
func (p *partition) seenByAll(class int) causal.Vector {
	seen := p.asOwner.merged()
	for _, id := range p.view.OwnersOf(p.id, class) {
		if id != p.view.Self {
			seen = seen.Meet(p.peers[id].seen)
		}
	}
	return seen
}

// seenByAny returns the writes of k that at least one owner of the class has seen, as far as this vnode knows.
func (p *partition) seenByAny(class int, k replica.Key) causal.Vector {
	seen := p.known(k)
	for _, id := range p.view.OwnersOf(p.id, class) {
		seen = seen.Join(p.knownBy(id, k))
	}
	return seen
}

// isComparedSince reports whether this vnode was compared with every other owner of the class after o was written. The
// result is only as exact as the members' clocks.
func (p *partition) isComparedSince(class int, o causal.Object) bool {
	var last causal.HLC
	for i := range o.Siblings {
		last = max(last, o.Siblings[i].Time)
	}
	for _, id := range p.view.OwnersOf(p.id, class) {
		if id != p.view.Self && !p.peers[id].comparedAt.After(last.Time()) {
			return false
		}
	}
	return true
}
