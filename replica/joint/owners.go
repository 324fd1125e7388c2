package joint

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Owners is the set of the owners of a key, sorted by id. Keys with equal Owners can share a joint write.
type Owners [causal.JointOwners]ring.MemberID

// OwnersOf returns the given owners as a set. It reports false if a joint write needs another number of them.
func OwnersOf(owners []ring.MemberID) (set Owners, ok bool) {
	if len(owners) != len(set) {
		return set, false
	}
	copy(set[:], owners)
	slices.SortFunc(set[:], func(a, b ring.MemberID) int { return bytes.Compare(a[:], b[:]) })
	return set, true
}

// Coordinator returns the owner that coordinates the joint writes. Members and clients all choose the
// same one, because two coordinators with pending records for one key would block each other.
func (o Owners) Coordinator() ring.MemberID {
	var all [len(o) * len(o[0])]byte
	for i := range o {
		copy(all[i*len(o[i]):], o[i][:])
	}
	return o[xxhash.Sum64(all[:])%uint64(len(o))]
}

// Acceptors returns the two owners that are not the coordinator.
func (o Owners) Acceptors() [2]ring.MemberID {
	i := slices.Index(o[:], o.Coordinator())
	return [2]ring.MemberID{o[(i+1)%len(o)], o[(i+2)%len(o)]}
}
