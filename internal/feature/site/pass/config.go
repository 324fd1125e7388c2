package pass

import (
	"time"

	"github.com/ringd/ringd/ring"
)

// Cluster is a session's view of the local site.
type Cluster interface {
	// Owners returns the members that hold the type's keys in a partition, in the order of their replica slots.
	Owners(p ring.PartitionID) []ring.MemberID
	// Up reports whether a member can be reached.
	Up(id ring.MemberID) bool
}

// Config describes one end of a connection.
type Config struct {
	Self    ring.MemberID
	Cluster Cluster
	// ClusterID and Partitions describe this end's site.
	ClusterID  string
	Partitions int

	// Type is the bucket type. Its keys are divided by hash into CellCount cells, and Cells lists those
	// that this connection handles. Both ends must use the same values.
	Type      string
	Cells     []int
	CellCount int

	// Sends and Receives are the directions in which this end replicates objects. If Verifies is set,
	// it replicates nothing, and instead checks once whether the sites have the same values.
	Sends, Receives, Verifies bool
	// Role is whether this end is the sender or the receiver of a one-way link. It is also set on
	// connections that only verify.
	Role Role
	// Mend applies to a one-way link, and requires Verifies. Instead of verifying, the session then
	// finds or discards the writes that were made at the receiving site.
	Mend MendMode
	// HasSentOn is true if this site has replicated the bucket type to a third site. It then
	// refuses to discard its own writes (see Mend), because the third site's copies would bring
	// them back.
	HasSentOn bool
	// Counts makes this end count the keys that still differ after a comparison. Keys with writes from
	// a third site are counted only if CountsForeign is also set, because such differences are expected
	// if another link replicates the same bucket type.
	Counts, CountsForeign bool
	// LinkID identifies the link among this site's links. It changes when the link's direction changes.
	LinkID string
	// CompareAsked increases whenever an operator at this site requests a full comparison with the
	// other site.
	CompareAsked uint64
	// Retention is the retention of the bucket type's change feed. After an interruption, the keys
	// of a cell (subset of the keys) are compared again if their last comparison is older than
	// Retention.
	Retention time.Duration
	// Throttle, if not nil, is called with the size of each page that a full comparison copies. It
	// returns how long to delay that page.
	Throttle func(now time.Time, bytes int) time.Duration

	// CompareEvery is the interval between full comparisons of each cell (subset of the keys).
	CompareEvery time.Duration
	// AdoptEvery is how often the sender sends a cell's progress checkpoint (the version vectors that
	// the receiver has reached), if the checkpoint has advanced. An unchanged checkpoint is resent
	// after ProbeEvery, so that the sender notices a receiver that has lost its data.
	AdoptEvery, ProbeEvery time.Duration
	// SecondLook is how long a verification waits before it compares a differing cell (subset of the keys) again.
	SecondLook time.Duration
	// PageKeys is the maximum number of keys that are compared by one digest. PageBytes limits the
	// total size of the values in a page.
	PageKeys, PageBytes int
	// WindowBytes limits the total size of the pages that have been sent but not acknowledged.
	WindowBytes int
}

// DefaultConfig returns a Config with defaults for CompareEvery and the fields after it.
func DefaultConfig() Config {
	return Config{
		CompareEvery: 24 * time.Hour,
		// A trade-off: each progress checkpoint (goal) costs the receiver a write, but after a reconnect,
		// everything since the last checkpoint is sent again.
		AdoptEvery: 15 * time.Second, ProbeEvery: 10 * time.Minute,
		// Far longer than a write needs to reach the other site.
		SecondLook: 3 * time.Second,
		// A vnode processes a page of this size in a few milliseconds.
		PageKeys: 500, PageBytes: 256 << 10,
		// Enough to saturate 400 Mbit/s at a round-trip time of 80 ms, if the receiver has dialled.
		WindowBytes: 4 << 20,
	}
}

// Limits on a session's work in flight. While a limit is reached, changes accumulate in the change
// log, so pages grow with the load.
const (
	requestsMax    = 128 // requests to the other end, not counting comparisons
	readsMax       = 16  // concurrent reads of local change logs
	cellPagesMax   = 4
	comparisonsMax = 16
	// receivedMax bounds the requests accepted from the other end. A sender that keeps the limits above
	// never reaches it.
	receivedMax = 4 * requestsMax
)

// The backoff after a failure starts at retryMin, and doubles up to retryMax.
const (
	retryMin = 100 * time.Millisecond
	retryMax = 5 * time.Second
)
