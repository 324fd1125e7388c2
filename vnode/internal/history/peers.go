package history

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// PeerReport is what another owner reported in its last anti-entropy session with this vnode.
type PeerReport struct {
	Seen       causal.Vector // that owner's version vector, as stored on its disk
	Imported   replica.Imports
	ClosedUpTo time.Time
	IsComplete bool

	// ComparedAt is the time of the anti-entropy session. Incarnation is this vnode's at that
	// time. It changes when the vnode restarts or loses data.
	ComparedAt  time.Time
	Incarnation uint64
	// OwnersChanged is the epoch of the latest change of the partition's owners, as of the anti-entropy session.
	OwnersChanged ring.Epoch
}

// Peer returns the last report of another owner. It returns the zero value if there is none.
func (h *History) Peer(id ring.MemberID) PeerReport { return h.peers[id] }

// RecordPeer keeps the report of another owner at the end of an anti-entropy session.
func (h *History) RecordPeer(id ring.MemberID, report PeerReport) {
	h.peers[id] = report
	h.settleDrops()
}

// ForgetPeers discards the reports of all other owners.
func (h *History) ForgetPeers() { clear(h.peers) }

func (h *History) ownersOf(class int) []ring.MemberID { return h.view.OwnersOf(h.batch.ID, class) }

// HaveAllSeen reports whether every other owner of k has reported that it durably merged
// all writes to k in the given causal context.
func (h *History) HaveAllSeen(class int, k replica.Key, context causal.Vector) bool {
	for _, id := range h.ownersOf(class) {
		if id != h.view.Self && !h.KnownBy(id, k).Dominates(context) {
			return false
		}
	}
	return true
}

// KnownBy returns a vector that covers the writes to k which another owner has merged, according to its last report.
func (h *History) KnownBy(id ring.MemberID, k replica.Key) causal.Vector {
	return h.withImported(h.peers[id].Seen, h.peers[id].Imported, k)
}

// seenByAll returns the version vector of the writes that every owner of the given class (all keys
// with the same n) is known to have durably merged.
func (h *History) seenByAll(class int) causal.Vector {
	seen := h.Seen()
	for _, id := range h.ownersOf(class) {
		if id != h.view.Self {
			seen = seen.Meet(h.peers[id].Seen)
		}
	}
	return seen
}

// SeenByAny returns the version vector of the writes to k that at least one of its owners is known to have merged.
func (h *History) SeenByAny(class int, k replica.Key) causal.Vector {
	seen := h.Known(k)
	for _, id := range h.ownersOf(class) {
		seen = seen.Join(h.KnownBy(id, k))
	}
	return seen
}

// IsComparedSince reports whether this vnode has finished anti-entropy with every other owner of o
// since o was written. The result is only as exact as the members' clocks.
func (h *History) IsComparedSince(class int, o causal.Object) bool {
	var last causal.HLC
	for i := range o.Siblings {
		last = max(last, o.Siblings[i].Time)
	}
	for _, id := range h.ownersOf(class) {
		if id != h.view.Self && !h.peers[id].ComparedAt.After(last.Time()) {
			return false
		}
	}
	return true
}
