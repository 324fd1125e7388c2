package replica

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/ring"
)

// Key names an object, or one part of an object of a data type. BucketType.Object returns the prefix that
// decides the partition.
type Key struct {
	Type   string // bucket type
	Bucket string // any bytes
	Key    string // any bytes; in a bucket type with a data type, a crdt.Part's name
}

// Compare orders keys as vnodes store them.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(k.Type, other.Type), cmp.Compare(k.Bucket, other.Bucket), cmp.Compare(k.Key, other.Key))
}

// IsBetween reports whether k is in [from, to). The zero Key is no bound.
func (k Key) IsBetween(from, to Key) bool {
	return k.Compare(from) >= 0 && (to == Key{} || k.Compare(to) < 0)
}

// Envelope carries one message from a member to a vnode of another member, or of its own.
type Envelope struct {
	// ID is the sender's own number for the request. The answer repeats it.
	ID        uint64
	From      ring.MemberID
	To        ring.MemberID
	Epoch     ring.Epoch // of the sender's ring
	Partition ring.PartitionID
	// Deadline is the request's deadline on the local clock, or zero if there is none. On the wire it
	// is encoded as the remaining time.
	Deadline time.Time
	// Fallback is true if the request addresses the receiver's hints, and not the data that it stores
	// as an owner.
	Fallback bool
	Message  Message

	// The fields below only serve traces and the log of slow requests. No state machine reads them.

	// Trace is the W3C traceparent of a forwarded write that is being traced. It is empty otherwise.
	Trace string
	// Spent is the timing breakdown of the request, set in a vnode's answer.
	Spent Spent
}

// Spent says where the time went between the arrival of a request at a member and the vnode's answer.
type Spent struct {
	Queue time.Duration // waiting in the executor's mailbox
	Work  time.Duration // processing the request, including reads from the store
	Disk  time.Duration // waiting for the store to apply the batch and, for a write, to sync it
}

// Total returns the sum of the parts.
func (s Spent) Total() time.Duration { return s.Queue + s.Work + s.Disk }

// Message is one of the requests and answers that the package documentation lists.
type Message interface{ message() }

// Item is one object on its way to another vnode.
type Item struct {
	Key    Key
	Object []byte // causal encoding, with its values
}

// Failure answers a request that could not be carried out.
type Failure struct {
	Err *Error
	// State is the encoded cluster state of the member that refused the request. It accompanies
	// KindStaleRing, so that the requester learns the newer ring.
	State []byte
}

func (Failure) message() {}
