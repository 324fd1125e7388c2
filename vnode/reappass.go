package vnode

import (
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/history"
)

// reapPass is what reap has found in its last pass over the tombstones. While an owner is away, nearly all of them wait for
// that owner, and another pass would read them in vain. Skipping a pass is always safe, because it only keeps tombstones.
type reapPass struct {
	began time.Time
	life  uint64
	epoch ring.Epoch
	// absent is the other owner whose last comparison with this vnode is the oldest, and report is what it said then.
	absent ring.MemberID
	report history.Peer

	// total adds up the answers of the pass, without Reaped.
	total replica.ReapAnswer
	// waiting counts the tombstones that stay as they are until absent reports again. Open counts the other ones that were
	// kept, and the changes of tombstones since the pass began.
	waiting, open int
}

const (
	// waitingPerOpen is how many waiting tombstones a pass may read for each one that may need work.
	waitingPerOpen = 16
	// openMax bounds the tombstones whose work is put off. They may stay in the hash tree, where each exchange meets them.
	openMax = 8192
	// skipReapFor bounds how long that work is put off.
	skipReapFor = time.Hour
)

// beginReapPass notes what the findings of a new pass depend on.
func (p *partition) beginReapPass() {
	r := reapPass{began: p.view.Now, life: p.ownership.life, epoch: p.view.Ring.OwnersChanged(p.id)}
	for _, id := range p.view.Ring.Owners(p.id) {
		report := p.history.Peer(id)
		isOldest := r.absent == ring.MemberID{} || report.ComparedAt.Before(r.report.ComparedAt)
		if id != p.view.Self && isOldest {
			r.absent = id
			r.report = report
		}
	}
	p.reapPass = r
}

// maySkipReapPass reports whether a new pass would find little else than the last one.
func (p *partition) maySkipReapPass() bool {
	for _, feed := range p.feedReaps {
		if !feed.isSkipped {
			return false
		}
	}
	r := &p.reapPass
	report := p.history.Peer(r.absent)
	isStillAbsent := report.ComparedAt.Equal(r.report.ComparedAt) && slices.Equal(report.Seen, r.report.Seen)
	isValid := r.total.Done && r.life == p.ownership.life && r.epoch == p.view.Ring.OwnersChanged(p.id)
	hasLittleWork := r.open*waitingPerOpen < r.waiting && r.open < openMax
	return isStillAbsent && isValid && hasLittleWork && p.view.Now.Sub(r.began) < skipReapFor
}

// noteWaiting counts a kept tombstone as waiting, if the absent owner has yet to report that it has seen needed.
func (p *partition) noteWaiting(class int, k replica.Key, needed causal.Vector) {
	r := &p.reapPass
	isAsked := !p.ownership.slot.isCopy && slices.Contains(p.view.OwnersOf(p.id, class), r.absent)
	if isAsked && !p.history.KnownBy(r.absent, k).Dominates(needed) {
		r.waiting++
	}
}
