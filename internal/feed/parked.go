package feed

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feed/wake"
	"github.com/ringd/ringd/ring"
)

const (
	// parkFor is how long a follower stays parked. A reader that polls more seldom can afford to ask for all partitions.
	parkFor = 10 * time.Second
	// parkedMax bounds the parked followers of a member. With its readers, they have to fit into replica.FeedSubjectsMax.
	parkedMax = 256
)

// seatID names a reader of a group. A group that begins anew has other keys.
type seatID struct {
	keys   keySet
	reader string
}

// parked is a follower that stays at the hub between two polls, and notes which partitions have news. Invariant: a partition
// that is not due had no change after a stored position when it was last read. There are no positions here, because polls at
// other members move them on.
type parked struct {
	follower   *wake.Follower
	woken      bell
	partitions []ring.PartitionID
	renewedAt  time.Time
	expiry     *time.Timer
}

// park leaves the follower to the reader's next poll at this member, if there is room. The last round must have been complete.
// Unconfirmed are the partitions in which it has found changes. Afterwards, the reader may only be closed.
func (r *reader) park(id seatID, unconfirmed []ring.PartitionID) {
	r.makeDue(append(unconfirmed, r.retries...))
	w, k := r.waits, &parked{follower: r.follower, woken: r.woken, partitions: slices.Collect(maps.Keys(r.cursors)), renewedAt: r.renewedAt}
	w.atHub(func() {
		if w.parked[id] != nil || len(w.parked) >= parkedMax {
			return
		}
		w.parked[id], r.follower = k, nil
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

// unpark makes a reader without partitions go on with its parked follower, if there is one. The reader gets those of the
// follower's partitions that are in held, and has caught up in those that are not due.
func (r *reader) unpark(id seatID, held []ring.PartitionID) {
	r.waits.atHub(func() {
		k := r.waits.parked[id]
		if k == nil {
			return
		}
		delete(r.waits.parked, id)
		k.expiry.Stop()
		r.follower.Leave()
		r.follower, r.woken, r.renewedAt = k.follower, k.woken, k.renewedAt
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
		r.woken.ring() // the first round must not wait, even if nothing is due
	})
}
