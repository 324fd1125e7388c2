package reading

import (
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/ring"
)

// Name returns the name of the member. It is empty until the member serves.
func (r *Reading) Name() string {
	if r.State == nil {
		return ""
	}
	return r.State.Members[r.Self].Name
}

// Refused returns how many requests the member has refused before it began them.
func (r *Reading) Refused() uint64 {
	n := r.Limits.RefusedWriteBytes + r.Limits.RefusedStreamFull + r.Limits.RefusedSlowReader
	for _, verdicts := range r.Admission.Verdicts {
		n += verdicts[admission.RefusedFull] + verdicts[admission.RefusedWait]
		n += verdicts[admission.RefusedRate] + verdicts[admission.RefusedUserRate]
	}
	return n
}

// Reaches reports whether this member can reach the member id. It is always true for r.Self.
func (r *Reading) Reaches(id ring.MemberID) bool {
	return id == r.Self || slices.ContainsFunc(r.Peers, func(p Peer) bool { return p.ID == id && p.Reachable() })
}

// Unreachable returns the names of the members that the member can't reach.
func (r *Reading) Unreachable() []string {
	var names []string
	for _, p := range r.Peers {
		if !p.Reachable() {
			names = append(names, p.Name)
		}
	}
	return names
}

// PartitionCounts counts partitions by how many of their owners can be reached.
type PartitionCounts struct {
	// All counts the partitions whose owners are all reachable, Majority those with a reachable
	// majority but not all, and Minority the rest.
	All, Majority, Minority int
}

// Copies counts the partitions by how many of their owners this member can reach. An owner whose
// replica slot is still being rebuilt does not count. The result is zero if the partitions have no
// owners.
func (r *Reading) Copies() PartitionCounts {
	var c PartitionCounts
	if r.State == nil || !r.State.Ring.HasOwners() {
		return c
	}
	if len(r.State.Moves) == 0 && len(r.Unreachable()) == 0 { // fast path for a healthy cluster
		short := r.State.Ring.Short()
		return PartitionCounts{All: r.State.Ring.Partitions() - short, Majority: short}
	}
	up := map[ring.MemberID]bool{r.Self: true}
	for _, p := range r.Peers {
		up[p.ID] = p.Reachable()
	}
	rebuilt := make(map[ring.Slot]bool)
	for _, m := range r.State.Moves {
		if m.Rebuild {
			rebuilt[ring.Slot{Partition: m.Partition, Index: m.Slot}] = true
		}
	}
	for p := range ring.PartitionID(r.State.Ring.Partitions()) {
		owners, n := r.State.Ring.Owners(p), 0
		for slot, id := range owners {
			if up[id] && !rebuilt[ring.Slot{Partition: p, Index: slot}] {
				n++
			}
		}
		switch {
		case n == r.State.Ring.Replicas():
			c.All++
		case 2*n > len(owners):
			c.Majority++
		default:
			c.Minority++
		}
	}
	return c
}

// Releases returns the versions of the members that gossip sees, each with the names of the members that run it.
func (r *Reading) Releases() map[string][]string {
	out := make(map[string][]string)
	for id, release := range r.Cluster.Releases {
		if m, ok := r.State.Members[id]; ok && !m.Gone {
			out[release] = append(out[release], m.Name)
		}
	}
	return out
}

// LargestBytes returns the size of the largest collection, or 0 if none is known.
func (c Collections) LargestBytes() int64 {
	if len(c.Largest) == 0 {
		return 0
	}
	return c.Largest[0].Bytes
}

// SiteLinks returns the status of the links to other sites, if this member collects it or stands by.
func (r *Reading) SiteLinks() []*ringdv1.SiteLink { return slices.Concat(r.Sites, r.StandbySites) }
