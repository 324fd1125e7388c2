package replica

import (
	"math"
	"time"

	"github.com/ringd/ringd/ring"
)

// FeedSubject is a hash of what a reader follows: a bucket type, a bucket or a collection. If two
// subjects have the same hash, their readers are only woken more often.
type FeedSubject uint32

// FeedMark is a notification that a key in the given partition and FeedSubject may have changed.
type FeedMark struct {
	Subject   FeedSubject
	Partition ring.PartitionID // or AnyPartition
}

// AnyPartition is the partition of a FeedMark that stands for all partitions.
const AnyPartition ring.PartitionID = math.MaxUint32

// FeedStamp is a position in the sequence of change notifications (FeedMark) that one member
// produces. Incarnation is a random id of the member's process, and Serial counts that process's
// notifications.
type FeedStamp struct{ Incarnation, Serial uint64 }

// Bounds of an AwaitChanges and its answer.
const (
	FeedSubjectsMax = 4096
	FeedMarksMax    = 2 * FeedSubjectsMax
	FeedHoldMax     = 30 * time.Second
)

// AwaitChanges is a long poll: the member answers once one of the given bucket types, buckets or
// collections may have changed. It goes to the member, and not to a vnode. It replaces the sender's
// previous request, which is answered immediately.
type AwaitChanges struct {
	// Subjects are in ascending order.
	Subjects []FeedSubject
	// Heard is the Stamp of the last answer that the sender received. It acknowledges that answer's
	// notifications, so that the receiver can discard them.
	Heard FeedStamp
	// Hold is how long the member waits for a change before it sends an empty answer.
	Hold time.Duration
}

// AwaitChangesAnswer holds all change notifications up to the field Stamp that have not been
// acknowledged through AwaitChanges.Heard.
type AwaitChangesAnswer struct {
	Marks []FeedMark
	Stamp FeedStamp
}

func (AwaitChanges) message()       {}
func (AwaitChangesAnswer) message() {}
