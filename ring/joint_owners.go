package ring

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// JointOwners is the set of the three owners of a key, sorted by id. Transactions on keys with equal
// JointOwners commit in one phase, as a joint write.
type JointOwners [3]MemberID

// JointOwnersOf returns the given owners as a set. It reports false unless there are three.
func JointOwnersOf(owners []MemberID) (set JointOwners, ok bool) {
	if len(owners) != len(set) {
		return set, false
	}
	copy(set[:], owners)
	slices.SortFunc(set[:], func(a, b MemberID) int { return bytes.Compare(a[:], b[:]) })
	return set, true
}

// Coordinator returns the owner that coordinates the joint writes. Members and clients all choose the
// same one, because two coordinators of one key would block each other.
func (o JointOwners) Coordinator() MemberID {
	var all [len(o) * len(o[0])]byte
	for i := range o {
		copy(all[i*len(o[i]):], o[i][:])
	}
	return o[xxhash.Sum64(all[:])%uint64(len(o))]
}

// Acceptors returns the two owners that are not the coordinator.
func (o JointOwners) Acceptors() [2]MemberID {
	i := slices.Index(o[:], o.Coordinator())
	return [2]MemberID{o[(i+1)%len(o)], o[(i+2)%len(o)]}
}
