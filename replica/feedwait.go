package replica

import (
	"math"
	"time"

	"github.com/ringd/ringd/ring"
)

// FeedSubject is a hash of what a reader follows: a bucket type, a bucket or a collection. If two subjects have the same
// hash, their readers are only woken more often.
type FeedSubject uint32

// FeedMark says that a key of a subject may have changed in a partition.
type FeedMark struct {
	Subject   FeedSubject
	Partition ring.PartitionID // or AnyPartition
}

// AnyPartition is the partition of a FeedMark that stands for all partitions.
const AnyPartition ring.PartitionID = math.MaxUint32

// FeedStamp is a moment at one member. Life is a random number for the member's process, and Serial counts its marks.
type FeedStamp struct{ Life, Serial uint64 }

// Bounds of an AwaitChanges and its answer.
const (
	FeedSubjectsMax = 4096
	FeedMarksMax    = 2 * FeedSubjectsMax
	FeedHoldMax     = 30 * time.Second
)

// AwaitChanges asks a member to answer once it has marks for the sender. It goes to the member, and not to a vnode. It
// replaces the sender's previous request, which is answered at once.
type AwaitChanges struct {
	// Subjects are in ascending order.
	Subjects []FeedSubject
	// Heard is the stamp of the last answer that the sender got. The member forgets the marks of that answer.
	Heard FeedStamp
	// Hold is after how long the member answers without marks.
	Hold time.Duration
}

// AwaitChangesAnswer has all marks up to Stamp that the sender has not confirmed with AwaitChanges.Heard.
type AwaitChangesAnswer struct {
	Marks []FeedMark
	Stamp FeedStamp
}

func (AwaitChanges) message()       {}
func (AwaitChangesAnswer) message() {}
