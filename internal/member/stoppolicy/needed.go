package stoppolicy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// whyNeeded returns the reason why this member must not stop now, or "" if it may stop.
func (f DecisionInput) whyNeeded() string {
	if f.Reports[f.Self].DiskFull {
		// A member with a full disk stops before the others, because they won't stop while its disk is full.
		return cmp.Or(f.downReason(), f.incompleteReason())
	}
	return cmp.Or(f.turnReason(), f.downReason(), f.diskReason(), f.incompleteReason(), f.hintReason(),
		f.moveReason(), f.voteReason())
}

// turnReason returns a reason to wait if another member holds the permit to stop.
func (f DecisionInput) turnReason() string {
	if holder, held := f.State.TurnHolder(); held && holder.ID != f.Self {
		return holder.Name + " has the turn to stop, and has not started again"
	}
	return ""
}

// members returns the members that are not permanently lost. They are sorted by name, so that the
// reported reason for waiting is stable.
func (f DecisionInput) members() []state.Member {
	all := slices.SortedFunc(maps.Values(f.State.Members), func(a, b state.Member) int {
		return cmp.Compare(a.Name, b.Name)
	})
	return slices.DeleteFunc(all, func(m state.Member) bool { return m.Gone })
}

// coOwners returns the members that must be serving before this one stops: the other owners of its
// partitions, and the member that last held the cluster-wide permit to stop (state.Turn).
func (f DecisionInput) coOwners() []state.Member {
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

// owns reports whether this member owns partition p. It accepts an out-of-range p, since p comes
// from another member's report.
func (f DecisionInput) owns(p ring.PartitionID) bool {
	return int(p) < f.State.Ring.Partitions() && slices.Contains(f.State.Ring.Owners(p), f.Self)
}

// downReason returns a reason to delay the stop if one of f.coOwners is not serving, or if some
// other serving member can't reach it. Both are checked, because a restarted member starts serving
// shortly before the others send it requests.
func (f DecisionInput) downReason() string {
	members := f.members()
	for _, coOwner := range f.coOwners() {
		if !f.Reports[coOwner.ID].Serves {
			return coOwner.Name + " does not serve"
		}
		for _, m := range members {
			if r := f.Reports[m.ID]; r.Serves && m.ID != f.Self && slices.Contains(r.Unreachable, coOwner.Name) {
				return fmt.Sprintf("%s can't reach %s", m.Name, coOwner.Name)
			}
		}
	}
	return ""
}

// diskReason returns a reason to wait if a co-owner has a full or a failing disk.
func (f DecisionInput) diskReason() string {
	for _, m := range f.coOwners() {
		switch r := f.Reports[m.ID]; {
		case r.DiskFull:
			return "the disk of " + m.Name + " is full"
		case r.HasFailedVnodes && !f.Reports[f.Self].HasFailedVnodes: // two such members must not wait for each other
			return m.Name + " has vnodes that don't serve"
		}
	}
	return ""
}

// incompleteReason returns a reason to wait if a co-owner may lack data of one of this member's
// partitions.
func (f DecisionInput) incompleteReason() string {
	// Ignore partitions for which this member is missing data too. Otherwise two such members would
	// each wait for the other to recover.
	own := f.Reports[f.Self]
	isNeeded := func(p ring.PartitionID) bool { return f.owns(p) && !slices.Contains(own.Incomplete, p) }
	for _, m := range f.coOwners() {
		r := f.Reports[m.ID]
		if r.DiskFull { // it can't get its data back, and may be waiting for this member to stop first
			continue
		}
		if r.Unchecked {
			return m.Name + " has not checked its copies since its start"
		}
		if text := partitionsText(r.Incomplete, isNeeded); text != "" {
			return m.Name + " has incomplete copies of " + text
		}
	}
	return ""
}

// IsRebuildSource reports whether member id is known to have all its data of the partitions that it
// shares with f.Self.
func (f DecisionInput) IsRebuildSource(id ring.MemberID) bool { return f.IsComplete(id, f.owns) }

// IsComplete reports whether member id is known to have all its data of the partitions that matter.
func (f DecisionInput) IsComplete(id ring.MemberID, matters func(ring.PartitionID) bool) bool {
	r, hasReported := f.Reports[id]
	return hasReported && !r.Unchecked && !slices.ContainsFunc(r.Incomplete, matters)
}

// hintReason returns a reason to wait if hinted handoff is pending for one of this member's partitions.
func (f DecisionInput) hintReason() string {
	for _, m := range f.members() {
		if text := partitionsText(f.Reports[m.ID].Hinted, f.owns); text != "" {
			return m.Name + " has hints to deliver for " + text
		}
	}
	return ""
}

// partitionsText names the first few of the partitions that keep accepts, as in "partitions 1, 2, 5 and
// 7 more". It returns "" if there are none.
func partitionsText(all []ring.PartitionID, keep func(ring.PartitionID) bool) string {
	const namedMax = 5
	var numbers []string
	for _, p := range slices.Compact(slices.Sorted(slices.Values(all))) {
		if keep(p) {
			numbers = append(numbers, fmt.Sprint(p))
		}
	}
	switch n := len(numbers); {
	case n == 0:
		return ""
	case n == 1:
		return "partition " + numbers[0]
	case n > namedMax:
		return fmt.Sprintf("partitions %s and %d more", strings.Join(numbers[:namedMax], ", "), n-namedMax)
	}
	return "partitions " + strings.Join(numbers, ", ")
}

// moveReason returns a reason to wait if a replica slot move needs this member. A rebuild of the
// member's own slot does not count, because it starts over after the restart.
func (f DecisionInput) moveReason() string {
	for _, move := range f.State.Moves {
		isReceiver := move.To == f.Self && !move.Rebuild
		isSource := move.To != f.Self && f.owns(move.Partition)
		if isReceiver || isSource {
			return fmt.Sprintf("slots are moving to %s, such as one of partition %d", f.State.NameOf(move.To), move.Partition)
		}
	}
	return ""
}

// voteReason returns a reason to wait if a voter is down, and stopping this member would cost
// raft its majority. With one or two voters every stop costs the majority, so the member may stop
// as long as no other voter is down.
func (f DecisionInput) voteReason() string {
	if !slices.Contains(f.Voters, f.Self) {
		return ""
	}
	var down []string
	for _, id := range f.Voters {
		if id != f.Self && !f.Reports[id].Serves {
			down = append(down, f.State.NameOf(id))
		}
	}
	if left := len(f.Voters) - 1 - len(down); len(down) == 0 || 2*left > len(f.Voters) {
		return ""
	}
	return fmt.Sprintf("raft needs its vote while %s does not serve", slices.Min(down))
}
