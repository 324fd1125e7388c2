package vnode

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Event is one of Request or *Request, *Fetch, Pass, Synced, Installed, CacheLimits, Room, Clock, ResumeJoints
// and Stop.
type Event interface{ event() }

// Request is a message for a vnode. It gets one answer, or two if it is a
// replica.Coordinate or a replica.Propose. Each answer has the request's Reply.
type Request struct {
	Envelope replica.Envelope
	Reply    any
	// Arrived is when the member received the request. Only a replica.JointOffer needs it.
	Arrived time.Time

	// lastHold is the number of the executor's latest hold when the request reached it (see holds.go).
	lastHold uint64
	// joint is set if the request is the visit of a joint write to the envelope's partition.
	joint *jointWrite
}

// Synced reports that a batch and all before it are durable. If Err is not nil, they may or may not be on disk.
type Synced struct {
	Batch BatchID
	Err   error
}

// Installed is the event that delivers a newer cluster state. States arrive in the order in which
// they were committed. Neither the executor nor the caller may modify the maps.
type Installed struct {
	Ring *ring.Ring
	// Moves holds the moves of replica slots to carry out now, by partition.
	Moves map[ring.PartitionID]replica.Move
	// Members is a hash of the members that store data (see replica.FindStrays).
	Members uint64
	// Leaving says that the member is leaving the cluster and takes no more hints.
	Leaving bool
	// BucketTypes are the bucket types, by name. A request for another type waits for a newer state.
	BucketTypes map[string]replica.BucketType
	// DeletedTypes has the bucket types that were deleted. Those that are also in BucketTypes were created again.
	DeletedTypes map[string]replica.DeletedType
	// ClosedTypes has the bucket types that are checked for keys before their deletion. The vnodes only
	// list them.
	ClosedTypes map[string]uint64
	// HintBytesMax bounds the hints that this executor keeps, together with Config.OtherHintBytes.
	HintBytesMax int64
	// OnceWindow is how long the ids of exactly-once requests are remembered. OnceIDsMax limits their
	// number per key, and OnceRecordsMax per counter.
	OnceWindow                 time.Duration
	OnceIDsMax, OnceRecordsMax int
	// VersionFloor is a lower bound for strict (linearizable) keys: every new version is greater.
	VersionFloor uint64
	// HasJointWrites is true if no member runs a release that can't read what joint writes store.
	HasJointWrites bool
	// HeardUpTo maps each bucket type that receives writes from other sites to a time. All writes that
	// those sites made before that time have arrived. This site's own writes from before that time have
	// reached every site that could forward a conflicting write.
	HeardUpTo map[string]time.Time
}

// CacheLimits changes the fields of Config that have the same names.
type CacheLimits struct{ CacheBytes, VersionBytes int }

// Room reports how much free space the disk has.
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

// Clock describes the wall-clock time and its uncertainty. With the zero value, the time passed to
// Step is taken as exact.
type Clock struct {
	// Behind is the offset from the time passed to Step to the latest possible wall-clock time.
	Behind time.Duration
	// Doubt is the uncertainty: the span between the earliest and the latest possible wall-clock time.
	Doubt time.Duration
	// IsUnknown is true if no other clock has confirmed this one. The field Doubt then spans all time
	// since 1970.
	IsUnknown bool
	// At, if not zero, is the time at which the field Behind was measured, on the clock whose readings
	// are passed to Step. The executor adds only the monotonic time elapsed since then, so resetting
	// the system clock has no effect until the next Clock event.
	At time.Time
}

// ResumeJoints has the executor finish the decided joint writes of Config.Joints. The caller sends it once
// it can handle the effects of a request.
type ResumeJoints struct{}

// Stop ends the executor. Its last batch marks the vnodes as cleanly stopped, and later requests are refused.
type Stop struct{}

func (Request) event()      {}
func (Pass) event()         {}
func (Synced) event()       {}
func (Installed) event()    {}
func (CacheLimits) event()  {}
func (Room) event()         {}
func (Clock) event()        {}
func (ResumeJoints) event() {}
func (Stop) event()         {}
