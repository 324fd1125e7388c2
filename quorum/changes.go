package quorum

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// Changes is a page of the change feed of a partition.
type Changes struct {
	Changes []replica.Change
	// Next is the reader's position after the page.
	Next replica.Position
}

// ChangesOptions are the options for the View of [NewChanges]. With them, a key's state is
// delivered only once a majority of the owners has it. So a reader never gets an older state after
// a newer one, whichever owner it follows.
var ChangesOptions = replica.Options{
	R: replica.Quorum, W: replica.Quorum, PR: replica.None, PW: replica.None, DW: replica.None,
	Sloppy: replica.Off, RepairBlocking: replica.On, Timeout: 10 * time.Second,
}

// changeOwnerAfter is how long an owner may take to list changes before the next one is asked. It
// is long, because switching to another owner delivers some changes twice.
const changeOwnerAfter = 2 * time.Second

// changesPageRead reads one page of a change feed. It asks one owner, the *source*, which keys have
// changed. It then reads each of these keys from a majority that includes the source, unless a
// digestCheck shows that a majority already stores the same object as the source.
type changesPageRead struct {
	view View
	ask  replica.Changes
	fan  fanout

	page    Changes
	reads   []keyRead // in the order of page.Changes; nil until the source has answered
	missing int       // how many changes are neither read nor confirmed

	digestCheck digestCheck
}

type keyRead struct {
	hasBegun bool
	op       Op // nil once it has its result
	tick     time.Time
}

// NewChanges returns the op that reads a page of a change feed. The view has to be made with [ChangesOptions].
func NewChanges(v View, ask replica.Changes) Op {
	return follow(v, ask.Type, func(v View) Op { return newChangesPage(v, ask) })
}

func newChangesPage(v View, ask replica.Changes) Op {
	ask.WithObjects = !v.Quorums.Linearizable
	c := &changesPageRead{view: v, ask: ask, fan: fanout{need: 1, readAfter: changeOwnerAfter}}
	for _, owner := range v.Owners {
		switch {
		case !owner.Up:
		case owner.ID == cmp.Or(ask.From.Owner, v.Self):
			// Ask the owner that served the previous page first. A new reader starts with the local vnode,
			// which needs no network round trip.
			c.fan.order = slices.Insert(c.fan.order, 0, fanoutTarget{id: owner.ID})
		default:
			c.fan.order = append(c.fan.order, fanoutTarget{id: owner.ID})
		}
	}
	if up := len(c.fan.order); up < v.Quorums.R {
		// Fail without a majority: an owner that is isolated from the others would wrongly report that
		// there are no changes.
		return refusedOp{unavailable(v.Quorums.R, up, false, nil)}
	}
	return c
}

// Step implements Op.
func (c *changesPageRead) Step(now time.Time, e replica.Event) Effects {
	var fx Effects
	seq, isAnswer := seqOf(e)
	switch i := int(seq/readSeqs) - 1; {
	case c.reads == nil:
		return c.askOwners(now, e)
	case !isAnswer:
		if !now.Before(c.digestCheck.until) {
			for owner := range c.digestCheck.open {
				c.takeDigests(now, owner, nil, &fx)
			}
		}
		for i := range c.reads {
			if tick := c.reads[i].tick; !tick.IsZero() && !now.Before(tick) {
				c.stepRead(now, i, replica.Tick{}, &fx)
			}
		}
	case i < 0:
		answer, _ := e.(replica.Answer)
		m, _ := answer.Message.(replica.DigestsAnswer)
		c.takeDigests(now, int(seq)-digestSeqs, m.Digests, &fx)
	case i < len(c.reads):
		c.stepRead(now, i, e, &fx)
	}
	return c.conclude(fx)
}

// askOwners asks one owner after the other, until one lists the changes.
func (c *changesPageRead) askOwners(now time.Time, e replica.Event) Effects {
	if seq, ok := seqOf(e); ok && c.fan.bySeq(seq) >= 0 {
		owner := &c.fan.order[c.fan.bySeq(seq)]
		owner.state = failed
		answer, _ := e.(replica.Answer)
		switch m := answer.Message.(type) {
		case replica.ChangesAnswer:
			return c.readKeys(now, owner.id, m)
		case replica.Failure:
			c.fan.lastErr = m.Err
			if replica.ReasonOf(m.Err) == replica.ReasonPositionRefused {
				return ended(Result{Err: m.Err})
			}
		}
	}
	switch {
	case !c.view.Deadline.IsZero() && !now.Before(c.view.Deadline):
		return ended(Result{Err: unknown(1, 0, false)})
	case c.fan.cannotSucceed():
		return ended(Result{Err: unavailable(1, 0, false, c.fan.lastErr)})
	}
	var fx Effects
	c.fan.expire(now)
	if i := c.fan.next(); i >= 0 {
		a := &c.fan.order[i]
		a.state = outstanding
		a.since = now
		a.seq = uint32(i + 1)
		fx.Sends = append(fx.Sends, replica.Send{Seq: a.seq, To: a.id, Message: c.ask})
	}
	fx.Tick = earliest(c.view.Deadline, c.fan.expire(now))
	return fx
}

func (c *changesPageRead) readKeys(now time.Time, source ring.MemberID, m replica.ChangesAnswer) Effects {
	if len(m.Keys) >= 1<<32/readSeqs {
		return ended(Result{
			Err: replica.Errorf(replica.KindInternal,
				"reading the change feed: an owner listed too many changes (%d) in one answer", len(m.Keys)),
		})
	}
	v := &c.view
	v.Source = source
	v.HedgeAfter = 0
	c.page = Changes{Changes: make([]replica.Change, len(m.Keys)), Next: m.Next}
	c.reads = make([]keyRead, len(m.Keys))
	c.missing = len(m.Keys)
	var fx Effects
	c.confirm(now, m, &fx)
	return c.conclude(fx)
}

func (c *changesPageRead) beginRead(now time.Time, i int, fx *Effects) {
	view := c.view
	view.latest = nil // don't follow ring changes: all reads of a page must use the same ring
	c.reads[i] = keyRead{hasBegun: true, op: newReadAttempt(view, c.page.Changes[i].Key)}
	c.stepRead(now, i, replica.Begin{}, fx)
}

// stepRead passes an event to read i. If the read fails, it sets fx.Result.
func (c *changesPageRead) stepRead(now time.Time, i int, e replica.Event, fx *Effects) {
	r, offset := &c.reads[i], seqOffset((i+1)*readSeqs)
	if r.op == nil {
		return
	}
	own := offset.addTo(r.op.Step(now, offset.subtractFrom(e)))
	fx.Sends = append(fx.Sends, own.Sends...)
	fx.Repairs += own.Repairs
	r.tick = own.Tick
	if own.Result == nil {
		return
	}
	*r = keyRead{hasBegun: true}
	if own.Result.Err != nil {
		fx.Result = own.Result
	}
	c.page.Changes[i].Object = own.Result.Object
	if c.view.Quorums.Linearizable {
		c.page.Changes[i].Version = register.EventVersion(own.Result.Object, own.Result.Merged)
	}
	c.missing--
}

func (c *changesPageRead) conclude(fx Effects) Effects {
	if fx.Result == nil && c.missing == 0 {
		fx.Result = &Result{Changes: &c.page}
	}
	fx.Finished = fx.Result != nil
	if !fx.Finished {
		fx.Tick = c.digestCheck.until
		for i := range c.reads {
			fx.Tick = earliest(fx.Tick, c.reads[i].tick)
		}
	}
	return fx
}
