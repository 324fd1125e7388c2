package replica

import (
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// NeedsTombstones reports whether a bucket of type t can only be dropped by deleting its keys one
// by one. That applies to strict types, whose keys change only by consensus; to types with a change
// feed, which must report each deletion; to counters and maps, whose tombstones record the removed
// counts; and to n=all, where non-owners answer reads from their own copies.
func (t BucketType) NeedsTombstones() bool {
	return t.Linearizable || t.Feed.IsOn() || t.Data.Kind == crdt.Counter || t.Data.Kind == crdt.Map || t.Everywhere
}

// DropBucket asks an owner to remove, from one page of a bucket's keys, the siblings covered by the
// version vector in the field Cut. That vector covers only writes made before the message was sent,
// so a delayed message can't remove newer data.
type DropBucket struct {
	// From names the bucket, and the first key of the page.
	From Key
	Cut  causal.Vector
}

// DropBucketAnswer says that the removals are durable.
type DropBucketAnswer struct {
	// Next is the first key of the following page. It is empty after the last one.
	Next string
	// Kept is a version vector that covers the values in this page that were not removed.
	Kept causal.Vector
	Seen causal.Vector
}

// DeletedType is what the cluster state keeps of a bucket type that was deleted, even after its name is used again.
type DeletedType struct {
	// Number is the deletion's sequence number, which is higher than that of any earlier deletion.
	Number uint64 `json:"number"`
	// Class is the replication class (the keys with the same n) that the deleted keys belonged to.
	Class int `json:"class"`
	// Holders are the members that may still store keys of the type, in order.
	Holders []ring.MemberID `json:"holders,omitempty"`
	// ReusedIn is the ring epoch in which a new bucket type with the same name was created. Messages
	// from earlier epochs refer to the deleted type.
	ReusedIn ring.Epoch `json:"reused_in,omitzero"`
	// SharedAs holds the Sharing.ID of each deleted type of this name that was replicated between
	// sites.
	SharedAs []uint64 `json:"shared_as,omitempty"`
}

// ClearType asks a vnode to remove one more page of the objects and hints of a deleted bucket type.
// The answer is a WorkAnswer.
type ClearType struct {
	Name   string
	Number uint64 // the deletion's sequence number (DeletedType.Number)
}

func (DropBucket) message()       {}
func (DropBucketAnswer) message() {}
func (ClearType) message()        {}
