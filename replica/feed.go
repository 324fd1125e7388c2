package replica

import (
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Feed describes the change feed of a bucket type. The zero value says that the type never had one.
type Feed struct {
	// ID is a random number. It changes whenever the feed is switched on, and stays when it is switched
	// off. A recovery of the cluster may change it too.
	ID uint64 `json:"id"`
	// Retention is how long a reader's position stays valid. It is 0 while the feed is off.
	Retention time.Duration `json:"retention,omitempty"`
}

// Bounds of Feed.Retention.
const (
	FeedRetentionMin = time.Minute
	FeedRetentionMax = 366 * 24 * time.Hour
)

// IsOn reports whether the type keeps a feed.
func (f Feed) IsOn() bool { return f.Retention != 0 }

func (f Feed) validate() error {
	switch {
	case !f.IsOn():
	case f.Retention < FeedRetentionMin || f.Retention > FeedRetentionMax:
		return Invalid("feed_retention", "is %v: use %v to %v, or 0 for no feed",
			f.Retention, FeedRetentionMin, FeedRetentionMax)
	case f.ID == 0:
		return Invalid("feed_retention", "is set, but the change feed has no id")
	}
	return nil
}

// Changes asks an owner which keys have changed since a position in the feed of a partition.
type Changes struct {
	// Type is the bucket type. If Bucket is not empty, only its keys are listed.
	Type, Bucket string
	// Feed is the Feed.ID in the sender's copy of the cluster state.
	Feed uint64
	From Position
	// Now requests only the feed's current position, without any keys. The field From is then ignored.
	Now bool
	// Collection, if not empty, limits the list to the keys with this prefix, which is a collection's
	// name followed by BucketType.Separator.
	Collection string
	// WithObjects asks for ChangesAnswer.Objects. BytesMax, if not 0, ends the list once the values
	// of its keys have more bytes.
	WithObjects bool
	BytesMax    int
	// KeysMax, if not 0, limits the list to fewer keys than ChangesKeysMax.
	KeysMax int
}

// ChangesKeysMax bounds the keys in any ChangesAnswer, because the member that serves the feed reads
// them concurrently.
const ChangesKeysMax = 64

// ChangesAnswer lists keys that have changed, each once. Next is the reader's position after it has
// received the owner's current states of these keys, or later states.
type ChangesAnswer struct {
	Keys []Key
	Next Position
	// Objects is either empty, or holds the owner's durable object for each key, encoded by
	// causal.AppendObject. An element is empty if the object has no siblings, or if it has large values
	// that are stored separately.
	Objects [][]byte
}

// Digests asks an owner for the digest (causal.Object.Digest) of each key's durably stored object.
type Digests struct{ Keys []Key }

// DigestsAnswer has the digests in the order of the requested keys. A digest that matches a known
// object of its key proves that the owner has that object. A mismatch proves nothing.
type DigestsAnswer struct{ Digests []uint64 }

// Touched is a vnode's notification to its member that feed readers should be woken. The vnode has
// either changed a key in a bucket type with a feed, or refused a write that other owners may have
// accepted.
type Touched struct {
	Partition ring.PartitionID
	// Collection is the key's prefix up to and including BucketType.Separator. It is empty if the type
	// has no separator.
	Type, Bucket, Collection string
}

// Change is a key's state, as delivered to a reader of a feed.
type Change struct {
	Key Key
	// Object has no value if the key was deleted.
	Object causal.Object
	// Version orders the changes of a strict key, including its deletions. It is 0 for other keys.
	Version causal.Ballot
}

func (Changes) message()       {}
func (ChangesAnswer) message() {}
func (Digests) message()       {}
func (DigestsAnswer) message() {}
