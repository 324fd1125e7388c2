package state

import (
	"maps"
	"slices"
	"strings"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A bucket type is deleted in three steps:
//
//  1. DeleteBucketType moves it from State.BucketTypes to State.DeletedTypes. A vnode that knows
//     this refuses the type's keys.
//  2. Each member removes what it stores of the type, raises Settings.VersionFloor above the type's
//     versions, and proposes TypeCleared. The name is part of every stored key, so it is reserved
//     until all have done so.
//  3. If the name is used again, the ring gets a new epoch. Every message has the epoch at which
//     its request or transfer began, so a vnode can tell a late message of the deleted type from
//     one of the new type.
//
// If only an empty type may be deleted, CloseBucketType comes first. It raises the ring's epoch, so a
// vnode that answers a later listing already refuses the type's writes. An acknowledged write is
// therefore in that listing, if one of the answering vnodes has acknowledged it. The leader
// reopens a type that stays closed. That is safe at any time, because of DeleteBucketType.EmptySince.

// CloseBucketType adds a bucket type to State.ClosedTypes, or removes it from there.
type CloseBucketType struct {
	Name   string `json:"name"`
	Reopen bool   `json:"reopen,omitempty"`
}

// DeleteBucketType deletes a bucket type with all its keys.
type DeleteBucketType struct {
	Name string `json:"name"`
	// EmptySince, if not 0, is the type's entry in State.ClosedTypes when the proposer found no keys. If
	// the entry has changed, the command is refused with KindAborted. Only with this field can the type
	// of a service's states be deleted, as a standby must do before it is linked.
	EmptySince uint64 `json:"empty_since,omitempty"`
}

// TypeCleared reports that a member has removed all its data of a deleted bucket type.
type TypeCleared struct {
	Name   string        `json:"name"`
	Number uint64        `json:"number"` // replica.DeletedType.Number
	By     ring.MemberID `json:"by"`
}

func (s *State) closeBucketType(c CloseBucketType) error {
	if c.Reopen {
		delete(s.ClosedTypes, c.Name)
		return s.raiseEpoch()
	}
	if err := s.checkDeletable(c.Name, true); err != nil {
		return err
	}
	if s.ClosedTypes == nil {
		s.ClosedTypes = make(map[string]uint64)
	}
	s.ClosedTypes[c.Name] = s.Version
	return s.raiseEpoch()
}

func (s *State) deleteBucketType(c DeleteBucketType) error {
	name := c.Name
	isEmpty := c.EmptySince != 0
	if isEmpty && c.EmptySince != s.ClosedTypes[name] {
		return replica.Errorf(replica.KindAborted, "bucket type %q may have been written since the check for keys: try again", name)
	}
	if err := s.checkDeletable(name, isEmpty); err != nil {
		return err
	}
	t := s.BucketTypes[name]
	const versionBits = 40 // Number holds the recovery generation above s.Version, which a recovery may reuse
	deleted := replica.DeletedType{
		Number: uint64(s.Ring.Epoch().Generation)<<versionBits + s.Version,
		Class:  replica.ClassesOf(s.Ring).Of(t),
	}
	deleted.SharedAs = s.DeletedTypes[name].SharedAs
	if t.IsShared() {
		deleted.SharedAs = append(slices.Clone(deleted.SharedAs), t.Sharing.ID)
	}
	for _, id := range slices.SortedFunc(maps.Keys(s.Members), ring.MemberID.Compare) {
		if s.Members[id].Role == RoleStorage && s.Ring.HasOwners() {
			deleted.Holders = append(deleted.Holders, id)
		}
	}
	if s.DeletedTypes == nil {
		s.DeletedTypes = make(map[string]replica.DeletedType)
	}
	s.DeletedTypes[name] = deleted
	delete(s.BucketTypes, name)
	delete(s.ClosedTypes, name)
	delete(s.Histories, name)
	return nil
}

// checkDeletable returns an error if the named bucket type does not exist, or can't be deleted.
func (s *State) checkDeletable(name string, isEmpty bool) error {
	if _, ok := s.BucketTypes[name]; !ok {
		return replica.NoBucketType(name)
	}
	isOwnType := name == FeedGroupsType && s.BucketTypes[name].Linearizable
	if name == replica.DefaultBucketType || isOwnType {
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q is the cluster's own (built in), and can't be deleted: drop its buckets instead", name)
	}
	if err := s.CheckNoServiceNeeds(name); err != nil && (!isEmpty || name == TimersType) {
		return err
	}
	return s.checkUnlinked(name, "it can't be deleted")
}

// CheckNoServiceNeeds returns an error of KindPrecondition if a member runs a service that needs the
// named bucket type.
func (s *State) CheckNoServiceNeeds(name string) error {
	for _, id := range slices.SortedFunc(maps.Keys(s.Members), ring.MemberID.Compare) {
		m := s.Members[id]
		for _, c := range m.Capabilities.Names() {
			service, bucketType, ok := Capability(c).Service()
			if ok && !m.Gone && (name == bucketType || name == TimersType) {
				return replica.Errorf(replica.KindPrecondition,
					"member %s runs the service %q, which needs bucket type %q", m.Name, service, name)
			}
		}
	}
	return nil
}

func (s *State) typeCleared(c TypeCleared) error {
	deleted := s.DeletedTypes[c.Name]
	i := slices.Index(deleted.Holders, c.By)
	if i < 0 || deleted.Number != c.Number {
		return replica.Errorf(replica.KindPrecondition, "the deletion of bucket type %q is not waiting for member %v to remove its keys",
			c.Name, c.By)
	}
	deleted.Holders = slices.Concat(deleted.Holders[:i], deleted.Holders[i+1:])
	s.DeletedTypes[c.Name] = deleted
	return nil
}

// HoldersOfDeleted returns the names of the members that have yet to remove the keys of a deleted
// bucket type, in order.
func (s *State) HoldersOfDeleted(name string) (names []string) {
	for _, id := range s.DeletedTypes[name].Holders {
		if m, ok := s.Members[id]; ok && !m.Gone {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return names
}

// claimTypeName prepares to reuse a deleted bucket type's name. It fails while members still hold
// the old keys. Otherwise it raises the ring's epoch, so that vnodes can recognize late messages
// about the old type.
func (s *State) claimTypeName(name string) (err error) {
	deleted, ok := s.DeletedTypes[name]
	if !ok || !s.Ring.HasOwners() {
		return nil
	}
	if holders := s.HoldersOfDeleted(name); len(holders) > 0 {
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q was deleted, and its name is free once these members have removed its keys: %s",
			name, strings.Join(holders, ", "))
	}
	deleted.Holders = nil
	deleted.ReusedIn = s.nextEpoch()
	s.DeletedTypes[name] = deleted
	s.Ring, err = s.Ring.WithArrivals(deleted.ReusedIn, nil)
	if err != nil {
		return replica.Errorf(replica.KindInternal, "%v", err)
	}
	return nil
}
