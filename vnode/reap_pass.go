package vnode

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/history"
)

// tombstoneGCPass holds the findings of the last cleanup pass over the tombstones. While an owner is down,
// nearly all tombstones wait for that owner, so another pass would be wasted. Skipping a pass is
// always safe, because it only keeps tombstones longer.
type tombstoneGCPass struct {
	began       time.Time
	incarnation uint64
	epoch       ring.Epoch
	// absent is the owner that has gone longest without an anti-entropy session with this vnode, and
	// report is its state as of that session.
	absent ring.MemberID
	report history.PeerReport

	// total is the sum of the ReapAnswers for all pages of the pass. The field Reaped is left out of
	// the sum.
	total replica.ReapAnswer
	// waiting counts the tombstones that can't be removed until the unreachable owner
	// (tombstoneGCPass.absent) runs anti-entropy again. The field open counts the other tombstones
	// that were kept.
	waiting, open int
	// changesBefore is objectStore.tombstoneChanges when the pass began. Each later change counts as
	// one more open tombstone.
	changesBefore int
}

const (
	// waitingPerOpen is the threshold for skipping a cleanup pass. A pass may be skipped if the
	// tombstones that wait for an unreachable owner outnumber all others by more than this factor.
	waitingPerOpen = 16
	// openMax bounds the tombstones whose cleanup is deferred by skipping passes. They may stay in the
	// Merkle tree, where they add work to every anti-entropy session.
	openMax = 8192
	// skipReapFor bounds how long passes over the tombstones may be skipped.
	skipReapFor = time.Hour
)

// beginReapPass starts a cleanup pass over the tombstones, and records the conditions under which
// its result stays valid.
func (gc *tombstoneGC) beginReapPass() {
	r := tombstoneGCPass{
		began:         gc.view.Now,
		incarnation:   gc.ownership.incarnation,
		epoch:         gc.view.Ring.OwnersChanged(gc.id),
		changesBefore: gc.objects.tombstoneChanges,
	}
	for _, id := range gc.view.Ring.Owners(gc.id) {
		report := gc.history.Peer(id)
		isOldest := r.absent == ring.MemberID{} || report.ComparedAt.Before(r.report.ComparedAt)
		if id != gc.view.Self && isOldest {
			r.absent = id
			r.report = report
		}
	}
	gc.reapPass = r
}

// maySkipReapPass reports whether another cleanup pass over the tombstones would have nearly the
// same result as the last one.
func (gc *tombstoneGC) maySkipReapPass() bool {
	for _, feed := range gc.feedReaps {
		if !feed.isSkipped {
			return false
		}
	}
	r := &gc.reapPass
	report := gc.history.Peer(r.absent)
	isStillAbsent := report.ComparedAt.Equal(r.report.ComparedAt) && slices.Equal(report.Seen, r.report.Seen)
	isValid := r.total.Done && r.incarnation == gc.ownership.incarnation && r.epoch == gc.view.Ring.OwnersChanged(gc.id)
	open := r.open + gc.objects.tombstoneChanges - r.changesBefore
	hasLittleWork := open*waitingPerOpen < r.waiting && open < openMax
	return isStillAbsent && isValid && hasLittleWork && gc.view.Now.Sub(r.began) < skipReapFor
}

// countWaiting adds k's tombstone to the count of tombstones that wait for tombstoneGCPass.absent, the
// owner that has been out of contact longest. It does nothing if that owner is known to have merged
// the writes that the tombstone's removal depends on (needed).
func (gc *tombstoneGC) countWaiting(class int, k replica.Key, needed causal.Vector) {
	r := &gc.reapPass
	isAsked := !gc.ownership.slot.isCopy && slices.Contains(gc.view.OwnersOf(gc.id, class), r.absent)
	if isAsked && !gc.history.KnownBy(r.absent, k).Dominates(needed) {
		r.waiting++
	}
}
