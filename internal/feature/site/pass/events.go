package pass

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Event is the input of a Session: Changed, Answered, or a Message of the other end.
type Event interface{ event() }

// Changed reports that the partition's [Anchor] (the owner that the session reads from) may have
// changed a key of the bucket type, or may have stopped serving.
type Changed struct{ Partition ring.PartitionID }

// Answered delivers a vnode's answer to a VnodeRequest. Its Message is a replica.Failure if no answer will
// come.
type Answered struct {
	ID      uint64
	Message replica.Message
}

// Message is a request or an answer between the sessions at two sites. The Body of a request is a
// replica.Import, AdoptGoal, ListCell, ExportRange or Revert. An answer has its request's ID.
type Message struct {
	ID       uint64
	IsAnswer bool
	Body     replica.Message
}

func (Changed) event()  {}
func (Answered) event() {}
func (Message) event()  {}

// Effects is what the caller of Step has to do.
type Effects struct {
	Asks  []VnodeRequest
	Sends []Message
	// Anchors lists the owners that the session has newly chosen for its partitions. If Config.Sends is
	// set, the caller must deliver Changed events for them from now on.
	Anchors []Anchor
	// Tick is when Step has to be called again, with or without events.
	Tick time.Time
}

// VnodeRequest is a request to a vnode of the session's own site.
type VnodeRequest struct {
	ID        uint64
	To        ring.MemberID
	Partition ring.PartitionID
	Message   replica.Message
}

// Anchor is the owner through which a session reads and receives the changes of a partition.
type Anchor struct {
	Partition ring.PartitionID
	Owner     ring.MemberID
}
