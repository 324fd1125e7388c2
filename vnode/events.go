package vnode

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Event is one of Request or *Request, *Fetch, Synced, Installed, Room, Clock and Stop.
type Event interface{ event() }

// Request is a message for a vnode. It gets one answer, or two if it is a
// replica.Coordinate or a replica.Propose. Each answer has the request's Reply.
type Request struct {
	Envelope replica.Envelope
	Reply    any
}

// Synced reports that a batch and all before it are durable. If Err is not nil, they may or may not be on disk.
type Synced struct {
	Batch BatchID
	Err   error
}

// Installed is a newer agreed state. States come in the order in which they were agreed on.
// The executor does not change the maps, and neither may the caller.
type Installed struct {
	Ring *ring.Ring
	// Moves are the moves under way that are to be carried out now, by partition.
	Moves map[ring.PartitionID]replica.Move
	// Leaving says that the member is leaving the cluster and takes no more hints.
	Leaving bool
	// BucketTypes are the bucket types, by name. A request for another type waits for a newer state.
	BucketTypes map[string]replica.BucketType
	// DeletedTypes has the bucket types that were deleted. Those that are also in BucketTypes were created again.
	DeletedTypes map[string]replica.DeletedType
	// Sheds says that all members understand contexts from which entries were removed (causal.Shed).
	Sheds bool
	// SparseTrees allows the vnodes to leave out entries of their hash trees. A release that does not know this would lose
	// data on such a store. So the caller must have made sure, durably, that none starts on it before [MakeTreesDense] has run.
	// Without it, vnodes that get requests write the missing entries again.
	SparseTrees bool
	// HintBytesMax bounds the hints that this executor keeps.
	HintBytesMax int64
	// OnceWindow is how long the ids of exactly-once requests are remembered. A key remembers at most
	// OnceIDsMax of them, and a counter OnceRecordsMax.
	OnceWindow                 time.Duration
	OnceIDsMax, OnceRecordsMax int
	// VersionFloor is below every new version of a strict key.
	VersionFloor uint64
	// HeardUpTo has the bucket types that receive writes from other sites. All writes that these sites made before the
	// time have arrived. This site's own have reached the sites that may pass on a rival.
	HeardUpTo map[string]time.Time

	// Types has the class of each bucket type.
	//
	// Deprecated: Use BucketTypes.
	Types map[string]int
	// Counters, Strict and LastWriteWins say which bucket types have these properties.
	//
	// Deprecated: Use BucketTypes.
	Counters, Strict, LastWriteWins map[string]bool
	// Feeds has the change feeds of the bucket types that have or had one.
	//
	// Deprecated: Use BucketTypes.
	Feeds map[string]replica.Feed
}

// Room tells how much room the disk has.
type Room struct{ Level RoomLevel }

// RoomLevel says what may still be written.
type RoomLevel uint8

const (
	// RoomEnough allows all writes.
	RoomEnough RoomLevel = iota
	// RoomReserve allows deletions, and the removal of data that is no longer needed here.
	RoomReserve
	// RoomNone allows only the removal of data that is no longer needed here.
	RoomNone
)

// Clock tells what is known of the time of day. The zero value says that it is the time that is passed to Step.
type Clock struct {
	// Behind is how far the time that is passed to Step is behind the latest that the time of day can be.
	Behind time.Duration
	// Doubt is how much earlier than that the time of day can be.
	Doubt time.Duration
	// IsUnknown says that no other clock has confirmed this one. Doubt then reaches back to 1970.
	IsUnknown bool
	// At, if not zero, is when Behind was measured, by the clock of Step. Only the time that elapses counts from then on,
	// so setting that clock has no effect until the next Clock.
	At time.Time
}

// Stop ends the executor. Its last batch marks the vnodes as cleanly stopped, and later requests are refused.
type Stop struct{}

func (Request) event()   {}
func (Synced) event()    {}
func (Installed) event() {}
func (Room) event()      {}
func (Clock) event()     {}
func (Stop) event()      {}
