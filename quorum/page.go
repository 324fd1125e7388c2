package quorum

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// Page reads a page of a sorted list from R owners of a partition and merges their answers. The
// list holds either names (NewListPage) or the parts of an object (NewPartsPage).
type Page struct{ ringFollower ringFollower }

// Step implements Op.
func (p *Page) Step(now time.Time, e replica.Event) Effects { return p.ringFollower.Step(now, e) }

// pageRead is one attempt to read a page from a quorum of owners. It does not follow ring changes.
type pageRead struct {
	view View
	ask  replica.Message

	fan     fanout
	answers []replica.Message // in the order of fan.order; nil where no answer came
	seq     uint32
	done    bool
	// isMoving is true if an owner has refused the read because the partition's owners are changing.
	isMoving bool
	merge    pageMerge
	rest     Op // the follow-up op returned by the merge function, or nil
}

// pageMerge computes the result from the owners' answers. If the answers are not enough for that,
// it returns an op that finds the result. Before it merges the replicas of a name by their seen
// vectors, it passes them to findDisputes.
type pageMerge func(answers []replica.Message, findDisputes func([]causal.Known)) (Result, Op)

func newPage(v View, ask replica.Message, merge pageMerge) *pageRead {
	fan := newFanout(v, v.Quorums.R)
	if _, ok := ask.(replica.Parts); ok {
		fan.addOwnCopy(v)
	}
	return &pageRead{view: v, ask: ask, fan: fan, answers: make([]replica.Message, len(fan.order)), merge: merge}
}

// Step implements Op.
func (l *pageRead) Step(now time.Time, e replica.Event) Effects {
	if l.rest != nil {
		return l.rest.Step(now, e)
	}
	var fx Effects
	switch e := e.(type) {
	case replica.Answer:
		if i := l.fan.bySeq(e.Seq); i >= 0 {
			switch m := e.Message.(type) {
			case replica.ListAnswer, replica.PartsAnswer:
				l.fan.order[i].state = answered
				l.answers[i] = m
			case replica.Failure:
				if !l.done && l.fan.isStillVerifying(now, i, m.Err) {
					l.send(i, e.Seq, true, &fx)
					break
				}
				l.fan.order[i].state = failed
				l.fan.lastErr = m.Err
				l.isMoving = l.isMoving || isAboutOwners(m.Err)
			default:
				l.fan.order[i].state = failed
			}
		}
	case replica.Lost:
		if i := l.fan.bySeq(e.Seq); i >= 0 {
			l.fan.order[i].state = failed
		}
	case replica.Tick:
		if !l.view.Deadline.IsZero() && !now.Before(l.view.Deadline) {
			l.finish(&fx, Result{Err: unknown(l.fan.need, l.fan.count(answered), false)})
		}
	}
	if l.done {
		fx.Finished = true
		return fx
	}
	l.fan.expire(now)
	for i := l.fan.next(); i >= 0; i = l.fan.next() {
		l.askMember(now, i, &fx)
	}
	switch {
	case l.fan.count(answered) >= l.fan.need:
		l.tryComplete(now, &fx)
		if l.rest != nil {
			return l.rest.Step(now, replica.Begin{})
		}
	case l.fan.cannotSucceed():
		l.finish(&fx, Result{Err: rangeFailure(l.fan.need, l.fan.count(answered), l.fan.lastErr)})
	}
	fx.Finished = l.done
	fx.Tick = earliest(l.view.Deadline, l.fan.expire(now))
	return fx
}

func (l *pageRead) askMember(now time.Time, i int, fx *Effects) {
	l.seq++
	a := &l.fan.order[i]
	a.state = outstanding
	a.since = now
	a.replaced = false
	a.seq = l.seq
	l.send(i, l.seq, a.isVerified, fx)
}

func (l *pageRead) send(i int, seq uint32, isVerified bool, fx *Effects) {
	ask := l.ask
	if isVerified {
		ask = asVerified(ask)
	}
	fx.Sends = append(fx.Sends, replica.Send{Seq: seq, To: l.fan.order[i].id, Message: ask})
}

// asVerified returns a request for the same page that asks for a verified answer.
func asVerified(ask replica.Message) replica.Message {
	switch m := ask.(type) {
	case replica.Parts:
		m.Verified = true
		return m
	case replica.Range:
		m.Verified = true
		return m
	}
	return ask
}

// tryComplete merges the answers. It finishes the read or sets l.rest, unless it needs the
// answers of further owners (see dispute.go and counter_latest.go).
func (l *pageRead) tryComplete(now time.Time, fx *Effects) {
	var disputed disputes
	var merged Result
	merged, l.rest = l.merge(l.answered(), func(all []causal.Known) { disputed.judge(&l.view, &l.fan, all) })
	if l.rest != nil {
		return
	}
	if merged.Parts.OwnersDiffer {
		if toAsk, isWaiting := l.fan.askRemainingOwners(now, &l.view); isWaiting {
			for _, i := range toAsk {
				l.askMember(now, i, fx)
			}
			return
		}
	}
	if len(disputed.open) > 0 {
		for _, i := range l.fan.askAboutDispute(now, &l.view, disputed.open[0]) {
			l.askMember(now, i, fx)
		}
		return
	}
	for _, i := range disputed.outvoted {
		l.seq++
		l.send(i, l.seq, true, fx)
	}
	l.finish(fx, merged)
}

func (l *pageRead) answered() []replica.Message {
	var out []replica.Message
	for i, m := range l.answers {
		if l.fan.order[i].state == answered {
			out = append(out, m)
		}
	}
	return out
}

func (l *pageRead) finish(fx *Effects, r Result) {
	if l.done {
		return
	}
	l.done = true
	fx.Result = &r
}

// mergeBound is the last name that a merged page may include. An owner whose page is full may have
// further entries after the last one, so no merged page goes beyond the last entry of any full
// page.
type mergeBound struct {
	bounded bool
	through string // if bounded
}

// upTo lowers the bound to last, the final name in one owner's page. If done is true, that owner
// has no further names and the bound is unchanged.
func (r *mergeBound) upTo(last string, done bool) {
	if !done && (!r.bounded || last < r.through) {
		r.through = last
		r.bounded = true
	}
}

func (r *mergeBound) covers(name string) bool { return !r.bounded || name <= r.through }
