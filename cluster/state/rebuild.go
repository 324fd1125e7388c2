package state

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// rebuilding reports whether m is a rebuild (a replica slot filled from the other replicas) that
// has begun. In the ring, the new owner gets the slot when the rebuild begins, not when it
// finishes.
func (s *State) rebuilding(m replica.Move) bool {
	return m.Rebuild && s.Ring.Arrival(ring.Slot{Partition: m.Partition, Index: m.Slot}) == m.Number
}

// checkSources checks for each rebuild that the remaining owners hold every acknowledged write. If
// they may lack one, it returns an error. With acceptDataLoss, it instead lowers the number of
// owners that the rebuild waits for.
func (s *State) checkSources(acceptDataLoss bool) error {
	for i, m := range s.Moves {
		short := s.findShortage(m, s.classes())
		if short == nil {
			continue
		}
		if !acceptDataLoss {
			return short.error(s, m)
		}
		s.Moves[i].Sources = min(m.Sources, short.sources)
	}
	return nil
}

// CheckNewRebuilds returns an error if a rebuild that the commit from s to next has added may miss
// acknowledged writes, because other owners may have lost data. The cluster state does not record such a
// loss, so incomplete lists for each partition the owners that are not known to have all of its data.
func (s *State) CheckNewRebuilds(next *State, incomplete map[ring.PartitionID][]ring.MemberID) error {
	classes := next.classes()
	for _, m := range next.Moves {
		lacking := slices.DeleteFunc(slices.Clone(incomplete[m.Partition]), next.IsOut)
		if m.Number <= s.LastMove || m.Adds || len(lacking) == 0 {
			continue
		}
		if short := next.findShortageWithout(lacking, m, classes); short != nil {
			return replica.ReasonDataLoss.Errorf(
				"acknowledged writes of partition %d to bucket types of n=%d may be lost with %s, because %s has lost data too, is starting, or does not answer: "+
					"try again once %[4]s runs with all its data, bring %[3]s back, or accept the loss and then run \"ringctl repair incomplete\"",
				m.Partition, short.n, next.NameOf(m.From), next.NameOf(lacking[0]))
		}
	}
	return nil
}

// RemovalMayLoseWrites reports whether a commit that removes the given members has to accept data loss.
func (s *State) RemovalMayLoseWrites(ids []ring.MemberID) bool {
	next := s.clone()
	for _, id := range ids {
		m := next.Members[id]
		m.Gone = true
		next.Members[id] = m
	}
	classes := next.classes()
	for p, owners := range next.owners() {
		for slot, id := range owners {
			rebuild := replica.Move{Partition: ring.PartitionID(p), Slot: slot, Rebuild: true}
			if slices.Contains(ids, id) && next.findShortage(rebuild, classes) != nil {
				return true
			}
		}
	}
	return false
}

// mayLoseWrites reports whether a rebuild may miss acknowledged writes to bucket types with n replicas.
func (s *State) mayLoseWrites(n int) bool {
	return slices.ContainsFunc(s.Moves, func(m replica.Move) bool { return s.findShortage(m, []int{n}) != nil })
}

// rebuildSourceShortage describes a lost replica that has too few intact replicas to be rebuilt
// from. The rebuild may miss acknowledged writes to bucket types with the replication factor n.
type rebuildSourceShortage struct {
	// n is the replication factor of the affected bucket types.
	n int
	// complete counts the other owners with intact data among the partition's first n replica slots.
	complete int
	// sources counts the other owners with intact data among all replica slots of the partition.
	sources int
}

// findShortage checks whether the rebuild m can recover every write that a majority acknowledged,
// for the bucket types with the given replication factors. It returns nil if so, or if m is not a
// rebuild.
func (s *State) findShortage(m replica.Move, classes []int) *rebuildSourceShortage {
	return s.findShortageWithout(nil, m, classes)
}

// findShortageWithout is like findShortage, but does not count on the data of the given members.
func (s *State) findShortageWithout(incomplete []ring.MemberID, m replica.Move, classes []int) *rebuildSourceShortage {
	if !m.Rebuild || (m.Adds && !s.rebuilding(m)) {
		return nil
	}
	owners := s.Ring.Owners(m.Partition)
	whole := make([]bool, len(owners)) // whole[i]: the owner of slot i has everything that it acknowledged
	for i, id := range owners {
		whole[i] = i != m.Slot && !s.Members[id].Gone && !slices.Contains(incomplete, id)
	}
	for _, other := range s.Moves {
		if other.Partition == m.Partition && s.rebuilding(other) {
			whole[other.Slot] = false
		}
	}
	var out *rebuildSourceShortage
	for _, n := range classes {
		n = min(n, len(whole))
		if complete := count(whole[:n]); n > m.Slot && complete < n-n/2 {
			out = &rebuildSourceShortage{n: n, complete: complete, sources: count(whole)}
		}
	}
	return out
}

func (e *rebuildSourceShortage) error(s *State, m replica.Move) error {
	why := fmt.Sprintf("%d other owners have them all, but %d are needed to be sure", e.complete, e.n-e.n/2)
	if e.n == 1 {
		why = "no other member has them"
	}
	return replica.ReasonDataLoss.Errorf(
		"acknowledged writes of partition %d to bucket types of n=%d may be lost with %s: %s; bring one of its members back instead, wait for running rebuilds to finish, or accept the loss",
		m.Partition, e.n, s.NameOf(m.From), why)
}

// HaveMajorities reports whether a set of a partition's owners is a majority for every bucket type.
// slots[i] is true if the owner of replica slot i is in the set. A bucket type with n replicas uses
// only the first n slots.
func (s *State) HaveMajorities(slots []bool) bool {
	for _, n := range s.classes() {
		n = min(n, len(slots))
		if count(slots[:n]) <= n/2 {
			return false
		}
	}
	return true
}

// classes returns the distinct replication factors of the bucket types and the ring, in ascending order.
func (s *State) classes() []int {
	out := []int{s.Ring.Replicas()}
	for _, t := range s.BucketTypes {
		if t.N >= 1 {
			out = append(out, min(t.N, s.Ring.Replicas()))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// count returns the number of true elements.
func count(set []bool) int {
	n := 0
	for _, in := range set {
		if in {
			n++
		}
	}
	return n
}
