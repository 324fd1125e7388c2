package feed

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/feed/wake"
	"github.com/ringd/ringd/ring"
)

const (
	// parkFor is how long a member keeps tracking changed partitions for a polling reader between its
	// polls. A reader that polls less often can afford to read all its partitions each time.
	parkFor = 10 * time.Second
	// parkedMax limits the polling readers for which a member tracks changes between polls.
	// Together with the active readers, they have to fit into replica.FeedSubjectsMax.
	parkedMax = 256
)

// leaseID identifies one reader of a consumer group. It includes the group's keys, so it differs
// after the group is deleted and re-created.
type leaseID struct {
	keys   groupKeySet
	reader string
}

// parkedFollower records which partitions change between two polls of a reader, so that the next
// poll can skip the others. It holds no feed positions, because polls at other members may advance
// them.
//
// Invariant: a partition is skipped only if its last read found no change after a position that the
// group has stored.
type parkedFollower struct {
	follower   *wake.Follower
	woken      wakeSignal
	partitions []ring.PartitionID
	renewedAt  time.Time
	expiry     *time.Timer
}

// park keeps r.follower registered until the reader's next poll at this member, unless parkedMax is
// reached. The reader's last round of reads must have been complete. The second argument lists the
// partitions in which that round found changes. Afterwards, the reader may only be closed.
func (r *reader) park(id leaseID, unconfirmed []ring.PartitionID) {
	r.makeDue(append(unconfirmed, r.retries...))
	w := r.waits
	k := &parkedFollower{
		follower:   r.follower,
		woken:      r.woken,
		partitions: slices.Collect(maps.Keys(r.cursors)),
		renewedAt:  r.renewedAt,
	}
	w.atHub(func() {
		if w.parked[id] != nil || len(w.parked) >= parkedMax {
			return
		}
		w.parked[id] = k
		r.follower = nil
		k.expiry = time.AfterFunc(parkFor, func() {
			w.atHub(func() {
				if w.parked[id] == k {
					delete(w.parked, id)
					k.follower.Leave()
				}
			})
		})
	})
}

// unpark takes over the wake.Follower that the same client's previous poll left at this member, if
// any. It keeps only the given partitions, which the reader still holds. The reader counts as
// caught up in those that have not changed since.
func (r *reader) unpark(id leaseID, held []ring.PartitionID) {
	r.waits.atHub(func() {
		k := r.waits.parked[id]
		if k == nil {
			return
		}
		delete(r.waits.parked, id)
		k.expiry.Stop()
		r.follower.Leave()
		r.follower = k.follower
		r.woken = k.woken
		r.renewedAt = k.renewedAt
		for _, p := range k.partitions {
			if slices.Contains(held, p) {
				r.cursors[p] = unloadedCursor()
			} else {
				r.follower.Remove(p)
			}
		}
		for _, p := range r.follower.Take() {
			r.passesLeft[p] = 1
			r.follower.MakeDue(p)
		}
		r.woken.notify() // make the first round start immediately, even without changes
	})
}
