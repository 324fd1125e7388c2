package upkeep

import (
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/ring"
)

// Config is what a Machine needs to know at the start.
type Config struct {
	// Self is the id of the local member.
	Self ring.MemberID
	// Random returns a random number in [0, 1). A Machine uses it for jitter, so that members don't all
	// do the same work at the same moment.
	Random func() float64
	// Sending configures how the member sends objects.
	Sending handoff.Sending
	// SecondLook is how long an anti-entropy session waits before it compares keys that seem to differ,
	// so that writes in flight can finish (see handoff.SessionConfig).
	SecondLook time.Duration
	// Leaves is the number of leaves of a partition's Merkle tree. Zero stands for replica.Leaves; a
	// simulation has few keys, and uses fewer.
	Leaves uint32
	Pace   Pace
	Pages  Pages
	// Scrub is the scrub progress stored by the last SaveScrub action, or a zero ScrubRecord if there
	// was none. A nil pointer disables scrubbing.
	Scrub *ScrubRecord
	// OnCheckAbandoned is called when the machine gives up checking the Merkle trees of a partition that
	// has lost data. It must not block, and may be nil.
	OnCheckAbandoned func(ring.PartitionID, error)
}

// Pace says how often a [Machine] looks for each kind of background work, and how soon it retries.
type Pace struct {
	// Moves is the pause before a failed move is retried.
	Moves time.Duration
	// Former is the interval between searches for data that the member no longer owns.
	Former time.Duration
	// GiveBack is the pause after a failed GiveBack action. Each such action reads the store's data
	// of one partition, to give it to an owner.
	GiveBack time.Duration
	// Losses is the interval at which the local vnodes are polled for data loss, until all report
	// complete data.
	Losses time.Duration
	// Refill is the delay before a vnode that is recovering from data loss retries a failed
	// anti-entropy session with the same owner. It is short because such a vnode can't serve reads.
	Refill time.Duration
	// Stuck is the delay before a vnode that still lacks data after a successful anti-entropy session
	// repeats that session. The other owner is unlikely to have anything more to send.
	Stuck time.Duration
	// Restore is the pause before another attempt to restore a corrupt record.
	Restore time.Duration
	// Scrub is how often a scrub saves its progress, and checks that no owner is missing data.
	Scrub time.Duration
	// Backlog is the interval between counts of the changes that an unreachable owner has missed.
	Backlog time.Duration
	// Reap is the maximum duration of one tombstone garbage collection pass over all partitions.
	Reap time.Duration
	// Orphans is how long the first owner waits before it gives up an orphan. It has to be longer than a
	// message with an earlier write of the orphan's actor may be in flight.
	Orphans time.Duration
	// Sweep is the average pause between two searches for expired values.
	Sweep time.Duration
}

// Pages limits how much one message asks of a vnode. A vnode answers a message in one step, and requests of
// clients wait meanwhile.
type Pages struct {
	Reap  int // tombstones examined per request
	Check int // records or Merkle tree entries checked per request
	Sweep int // expired keys listed per request
	// SweepFailures is how many consecutive deletions of a bucket type's expired keys may fail before its
	// other keys in the partition are left for the next sweep.
	SweepFailures int
}

// DefaultConfig returns the configuration of a member in a real cluster. Self, Random and Sending are still
// to be set.
func DefaultConfig() Config {
	return Config{
		SecondLook: handoff.SecondLook,
		Pace: Pace{
			Scrub:    10 * time.Second,
			Backlog:  2 * time.Second,
			Moves:    time.Second,
			Former:   time.Second,
			GiveBack: 30 * time.Second,
			Losses:   2 * time.Second,
			Refill:   2 * time.Second,
			Stuck:    30 * time.Second,
			Restore:  5 * time.Second,
			Reap:     time.Minute,
			Orphans:  15 * time.Second,
			Sweep:    time.Minute,
		},
		Pages: Pages{Reap: 256, Check: 512, Sweep: 256, SweepFailures: 1024},
	}
}
