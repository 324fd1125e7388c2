package feed

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

var errPositionsFull = &replica.Error{
	Kind: replica.KindOverloaded, RetryAfter: time.Second,
	Message: "the positions of other readers of change feeds fill this member's memory limit feed_positions: " +
		"read at another member, or raise --memory",
}

// PositionTable has one reader's positions, by partition. It keeps their long version vectors in the
// member's vectorPool. Only Get is safe for concurrent use.
type PositionTable struct {
	pool        *vectorPool
	payer       memory.Share
	byPartition map[ring.PartitionID]*packedPosition
	// sharedBytes is the size of the shared vectors that the table uses.
	sharedBytes int64
}

// packedPosition is a position in a PositionTable.
type packedPosition struct {
	// rest lacks the vectors Told and Pass.Goal.
	rest       replica.Position
	told, goal packedVector
}

// NewPositionTable returns an empty table for a reader of s at the member b. The caller has to call Clear.
func NewPositionTable(b Backend, s Source) *PositionTable { return waitsOf(b).newPositionTable(s) }

func (w *ChangeWaiter) newPositionTable(s Source) *PositionTable {
	return &PositionTable{
		pool:        w.vectors,
		payer:       w.vectors.limit.ShareOf(s.Tenant),
		byPartition: make(map[ring.PartitionID]*packedPosition),
	}
}

// Get returns the position in partition p, or the start if the table has none. The caller must not
// change its vectors.
func (t *PositionTable) Get(p ring.PartitionID) replica.Position {
	packed := t.byPartition[p]
	if packed == nil {
		return replica.Position{}
	}
	at := packed.rest
	at.Told = packed.told.unpack()
	at.Pass.Goal = packed.goal.unpack()
	return at
}

// Set replaces the position in partition p. It does so even beyond the member's memory limit, and
// then returns an error, with which the reader should end. A position that needs no further memory
// is never refused.
func (t *PositionTable) Set(p ring.PartitionID, at replica.Position) error {
	told, isToldNew := t.pool.pack(p, at.Told, t.payer)
	goal, isGoalNew := t.pool.pack(p, at.Pass.Goal, t.payer)
	at.Told = nil
	at.Pass.Goal = nil
	t.delete(p)
	t.byPartition[p] = &packedPosition{rest: at, told: told, goal: goal}
	t.sharedBytes += told.sharedBytes() + goal.sharedBytes()
	hasGrown := isToldNew || isGoalNew
	if hasGrown && !t.pool.limit.Admits(t.sharedBytes) && !t.payer.Guarantees(0) {
		return errPositionsFull
	}
	return nil
}

// Clear removes all positions, and frees their memory.
func (t *PositionTable) Clear() {
	for p := range t.byPartition {
		t.delete(p)
	}
}

func (t *PositionTable) delete(p ring.PartitionID) {
	packed := t.byPartition[p]
	if packed == nil {
		return
	}
	delete(t.byPartition, p)
	t.sharedBytes -= packed.told.sharedBytes() + packed.goal.sharedBytes()
	t.pool.release(p, packed.told)
	t.pool.release(p, packed.goal)
}

func (t *PositionTable) has(p ring.PartitionID) bool { return t.byPartition[p] != nil }

// partitions returns the partitions that have a position, in order.
func (t *PositionTable) partitions() []ring.PartitionID {
	return slices.Sorted(maps.Keys(t.byPartition))
}

// vectorBytes returns the memory that the version vectors of an unpacked position take.
func vectorBytes(at replica.Position) int { return (len(at.Told) + len(at.Pass.Goal)) * entryBytes }
