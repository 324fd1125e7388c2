package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

// catchUpReadsMax is how many parts a catchUp reads at the same time.
const catchUpReadsMax = 64

// catchUp reads the parts that a write builds on from a majority of the owners, after the coordinator's vnode has found
// that it can't rely on its own copy. A read that fails does not fail the write, which has to work on the smaller side of a
// cut: see replica.Coordinate.Present.
type catchUp struct {
	view    View
	write   *replica.Write
	next    int // the next part of the write to look at
	reads   []partRead
	present []*causal.Known // by part
}

// partRead is a read of a catchUp.
type partRead struct {
	part int
	get  *Get
	tick time.Time // the Tick that it asked for
}

// stepCatchUp steps the reads, and asks the vnode again when they are over.
func (p *Put) stepCatchUp(now time.Time, e replica.Event, fx *Effects) {
	if p.catchUp.step(now, e, fx) {
		p.stage, p.coordinate.Present, p.coordinate.MayAskPresent = coordinating, p.catchUp.present, false
		slot, owner := p.ownSlot()
		p.send(now, slot, p.view.Self, !owner, p.coordinate, fx)
		fx.Tick = p.view.Deadline
	}
}

// newCatchUp returns the reads before w.
func newCatchUp(v *View, w *replica.Write) *catchUp {
	c := &catchUp{view: *v, write: w, present: make([]*causal.Known, w.Parts())}
	q := &c.view.Quorums
	// A fallback knows nothing of what the owners have removed.
	q.R, q.PR, q.Sloppy, q.RepairBlocking, c.view.Copies = len(v.Owners)/2+1, 0, false, false, nil
	return c
}

// step adds what e causes to fx, and reports whether the reads are over.
func (c *catchUp) step(now time.Time, e replica.Event, fx *Effects) (isOver bool) {
	if _, ok := e.(replica.Begin); ok && !c.begin(now) {
		return true
	}
	for i := range c.reads {
		c.stepRead(now, &c.reads[i], e, fx)
	}
	c.reads = slices.DeleteFunc(c.reads, func(r partRead) bool { return r.get.done })
	for c.next < len(c.present) && len(c.reads) < catchUpReadsMax {
		r, part := partRead{part: c.next}, c.write.Part(c.next)
		if c.next++; !part.Delete && part.Change.Accumulates() {
			r.get = NewGet(c.view, part.Key)
			c.stepRead(now, &r, replica.Begin{}, fx)
			c.reads = append(c.reads, r)
		}
	}
	for _, r := range c.reads {
		fx.Tick = earliest(fx.Tick, r.tick)
	}
	return len(c.reads) == 0
}

// begin sets the deadline of the reads, and reports whether a majority is up. The reads have time to pass over one slow
// owner, and leave at least half of the request's time to the write.
func (c *catchUp) begin(now time.Time) bool {
	v := &c.view
	if !v.Deadline.IsZero() {
		v.Deadline = now.Add(min(v.Deadline.Sub(now)/2, v.ReadAfter+v.SloppyAfter))
	}
	up := 0
	for _, owner := range v.Owners {
		if owner.Up {
			up++
		}
	}
	return up >= v.Quorums.R
}

func (c *catchUp) stepRead(now time.Time, r *partRead, e replica.Event, fx *Effects) {
	offset := catchUpSeqs + seqOffset(r.part)*partSeqs
	read := offset.addTo(r.get.Step(now, offset.subtractFrom(e)))
	r.tick = read.Tick
	fx.Sends = append(fx.Sends, read.Sends...)
	fx.Repairs += read.Repairs
	switch found := read.Result; {
	case found == nil:
	case found.Err != nil:
		c.next = len(c.present) // further reads would fail, too
	default:
		c.present[r.part] = &causal.Known{Object: found.Object, Seen: r.get.seen()}
	}
}

// seen returns what the vnodes that have answered have seen, together.
func (g *Get) seen() (all causal.Vector) {
	for i := range g.replies {
		if g.fan.order[i].state == answered {
			all = all.Join(g.replies[i].seen)
		}
	}
	return all
}
