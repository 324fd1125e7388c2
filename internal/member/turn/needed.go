package turn

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// whyNeeded says why the cluster can't do without this member at present. The text is empty if it can.
func (f Facts) whyNeeded() string {
	return cmp.Or(f.whoIsAway(), f.whoIsBehind(), f.whichMoveRuns(), f.whyVoteNeeded())
}

// members returns the members that are not gone for good, sorted by name, so that a reason stays the same while it holds.
func (f Facts) members() []state.Member {
	all := slices.SortedFunc(maps.Values(f.State.Members), func(a, b state.Member) int { return cmp.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(all, func(m state.Member) bool { return m.Gone })
}

// fellows returns the other owners of this member's partitions, and the member that took the last turn.
func (f Facts) fellows() []state.Member {
	is := map[ring.MemberID]bool{f.State.Turn.Member: true}
	for p := range ring.PartitionID(f.State.Ring.Partitions()) {
		if f.owns(p) {
			for _, id := range f.State.Ring.Owners(p) {
				is[id] = true
			}
		}
	}
	return slices.DeleteFunc(f.members(), func(m state.Member) bool { return m.ID == f.Self || !is[m.ID] })
}

// owns reports whether this member owns p. The number may be any that another member has sent.
func (f Facts) owns(p ring.PartitionID) bool {
	return int(p) < f.State.Ring.Partitions() && slices.Contains(f.State.Ring.Owners(p), f.Self)
}

// whoIsAway names a fellow that does not serve, or to which another member sends no requests. A member that has just
// started serves a moment before the others use it.
func (f Facts) whoIsAway() string {
	members := f.members()
	for _, fellow := range f.fellows() {
		if !f.Reports[fellow.ID].Serves {
			return fellow.Name + " does not serve"
		}
		for _, m := range members {
			if r := f.Reports[m.ID]; r.Serves && m.ID != f.Self && slices.Contains(r.Unreachable, fellow.Name) {
				return fmt.Sprintf("%s can't reach %s", m.Name, fellow.Name)
			}
		}
	}
	return ""
}

// whoIsBehind names a member that can't stand in for this one, or that keeps writes which an owner lacks.
func (f Facts) whoIsBehind() string {
	// If this member's own copy is incomplete too, it is no help to wait. The two would wait for each other.
	own := f.Reports[f.Self]
	isNeeded := func(p ring.PartitionID) bool { return f.owns(p) && !slices.Contains(own.Incomplete, p) }
	for _, m := range f.fellows() {
		switch r := f.Reports[m.ID]; {
		case r.DiskFull:
			return "the disk of " + m.Name + " is full"
		case slices.ContainsFunc(r.Incomplete, isNeeded):
			return m.Name + " has incomplete copies"
		}
	}
	for _, m := range f.members() {
		if slices.ContainsFunc(f.Reports[m.ID].Hinted, f.owns) {
			return m.Name + " has hints to deliver"
		}
	}
	return ""
}

// whichMoveRuns names a move that needs this member. A rebuild of the member's own slot does not: it begins again after
// the start.
func (f Facts) whichMoveRuns() string {
	for _, move := range f.State.Moves {
		if move.To == f.Self && !move.Rebuild || move.To != f.Self && f.owns(move.Partition) {
			return "slots are moving to " + f.State.NameOf(move.To)
		}
	}
	return ""
}

// whyVoteNeeded names a voter that does not serve, if raft would lose its majority with this member. With one or two
// voters, every stop costs the majority, so it is enough that the other serves.
func (f Facts) whyVoteNeeded() string {
	if !slices.Contains(f.Voters, f.Self) {
		return ""
	}
	var away []string
	for _, id := range f.Voters {
		if id != f.Self && !f.Reports[id].Serves {
			away = append(away, f.State.NameOf(id))
		}
	}
	if left := len(f.Voters) - 1 - len(away); len(away) == 0 || 2*left > len(f.Voters) {
		return ""
	}
	return fmt.Sprintf("raft needs its vote while %s does not serve", slices.Min(away))
}
