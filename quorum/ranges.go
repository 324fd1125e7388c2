package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// rangesRead reads the same range of keys in several partitions. Each partition has its own
// pageRead, which chooses its owners and counts their answers. All requests that one step addresses
// to the same member are batched into one replica.Ranges message.
type rangesRead struct {
	ask   replica.Range
	pages []*pageRead
	ticks []time.Time // the Tick that each page has requested
	found []Parts
	open  int // pages without a result
	err   *replica.Error
	// moved holds the indexes of the page reads that failed because their partition is changing owners.
	// movedErr is the error of one of them.
	moved    []int
	movedErr *replica.Error
	// joined[seq-1] lists the page reads' requests that were batched into the message numbered seq.
	joined [][]pageSend
	// shareOfName maps a key to its version vector in PartsAnswer.Imported, which covers the writes
	// from other sites. It is nil for an index query.
	shareOfName func(string) int
}

// pageSend is an outgoing request, with the index of the pageRead that made it.
type pageSend struct {
	page int
	replica.Send
}

// NewRangesRead returns the op that reads the requested key range in several partitions, one for
// each view. There must be at least one view, and all must have been built from the given ring and
// bucket type, with the same Epoch. The op returns its pages in Result.Ranges. It asks no
// fallbacks, and fails if any partition misses its quorum.
func NewRangesRead(placement *ring.Ring, t replica.BucketType, views []View, ask replica.Range) Op {
	r := &rangesRead{ask: ask, ticks: make([]time.Time, len(views)), found: make([]Parts, len(views)), open: len(views)}
	if ask.Index == "" {
		r.shareOfName = sharesIn(placement, t, ask.Bucket)
	}
	message := replica.Message(ask)
	for i := range views {
		r.pages = append(r.pages, newPage(views[i], message, r.mergeFor(&views[i])))
	}
	return &ringFollower{view: views[0], typeName: ask.Type, factory: r, attempt: r}
}

// newAttempt implements attemptFactory. It retries only the partitions that failed. Otherwise a
// read of many partitions might never finish during rebalancing.
func (r *rangesRead) newAttempt(v View) Op {
	if r.err != nil {
		return refusedOp{r.err}
	}
	for _, i := range r.moved {
		failed := r.pages[i]
		view, err := failed.view.renewed(v.clusterState, r.ask.Type)
		if err != nil {
			return refusedOp{r.movedErr}
		}
		r.pages[i] = newPage(view, failed.ask, r.mergeFor(&view))
	}
	r.open = len(r.moved)
	r.moved = nil
	r.movedErr = nil
	return r
}

// mergeFor returns the function that merges the owners' pages for the partition of v.
func (r *rangesRead) mergeFor(v *View) pageMerge {
	return func(answers []replica.Message, findDisputes func([]causal.Known)) (Result, Op) {
		judge := func(_ string, all []causal.Known) Part {
			findDisputes(all)
			return Part{Object: mergeKnown(all)}
		}
		if v.Quorums.Linearizable {
			judge = func(_ string, all []causal.Known) Part { return chosenPart(all, v.class(), v.Quorums.R) }
		}
		if r.ask.Index != "" {
			judge = ifOwnersAgree(judge)
		}
		parts, err := mergeParts(answers, r.ask.Reverse, r.shareOfName, judge)
		return Result{Parts: parts, Err: err}, nil
	}
}

// ifOwnersAgree wraps a partResolver for index queries, so that an entry is marked Unconfirmed
// unless all owners list the same object. A missing entry is ambiguous: the owner may have missed
// the write, or may store a newer value that is indexed under another term.
func ifOwnersAgree(judge partResolver) partResolver {
	return func(name string, all []causal.Known) Part {
		listed := all[max(0, slices.IndexFunc(all, func(k causal.Known) bool { return k.Object.Live() }))].Object
		if slices.ContainsFunc(all, func(k causal.Known) bool { return k.Object.Digest() != listed.Digest() }) {
			return Part{Object: listed, Unconfirmed: true}
		}
		return judge(name, all)
	}
}

// chosenPart returns the state of a strict key that the owners' replicas prove to be chosen, as a
// strictRead does. The result is marked Unconfirmed if there is no such proof, or if a transaction
// has locked the key, because a read of the key may then find a newer value.
func chosenPart(all []causal.Known, class, majority int) Part {
	reports := make([]register.Report, len(all))
	for i, k := range all {
		reports[i] = reportOf(k.Object.Context, k.Object.HasVote(), k.Seen, class)
	}
	ballot, isChosen := register.Chosen(reports, majority)
	if !isChosen {
		return Part{Object: causal.LatestRegister(class, all...), Unconfirmed: true}
	}
	chosen := all[slices.IndexFunc(reports, func(r register.Report) bool { return r.Accepted == ballot })].Object
	return Part{Object: chosen, Unconfirmed: chosen.IsUnsettled()}
}

// Step implements Op.
func (r *rangesRead) Step(now time.Time, e replica.Event) Effects {
	var sends []pageSend
	if seq, isOutcome := seqOf(e); !isOutcome {
		for i := range r.pages {
			sends = r.stepPage(now, i, e, sends)
		}
	} else if seq > 0 && int(seq) <= len(r.joined) {
		asked := r.joined[seq-1]
		for i, s := range asked {
			sends = r.stepPage(now, s.page, eventForPage(e, i, asked), sends)
		}
	}
	switch {
	case r.err != nil:
		return ended(Result{Err: r.err})
	case r.open == 0:
		fx := ended(Result{Ranges: r.found, Err: r.movedErr})
		fx.Sends = r.join(sends)
		if len(r.moved) > 0 {
			fx.failedView = &r.pages[r.moved[0]].view
		}
		return fx
	}
	fx := Effects{Sends: r.join(sends)}
	for _, tick := range r.ticks {
		fx.Tick = earliest(fx.Tick, tick)
	}
	return fx
}

// eventForPage extracts the event for asked[i] from e, the outcome of a combined replica.Ranges request.
func eventForPage(e replica.Event, i int, asked []pageSend) replica.Event {
	answer, _ := e.(replica.Answer)
	switch m := answer.Message.(type) {
	case replica.Failure:
		return replica.Answer{Seq: asked[i].Seq, Message: m}
	case replica.RangesAnswer:
		if len(m.Answers) == len(asked) {
			return replica.Answer{Seq: asked[i].Seq, Message: m.Answers[i]}
		}
	}
	return replica.Lost{Seq: asked[i].Seq}
}

// stepPage passes e to the page read r.pages[i], and appends the resulting requests to sends.
func (r *rangesRead) stepPage(now time.Time, i int, e replica.Event, sends []pageSend) []pageSend {
	fx := r.pages[i].Step(now, e)
	for _, s := range fx.Sends {
		sends = append(sends, pageSend{i, s})
	}
	if fx.Result != nil {
		r.found[i] = fx.Result.Parts
		r.ticks[i] = time.Time{}
		r.open--
		if err := fx.Result.Err; r.pages[i].isMoving && foundNoOwners(err) {
			r.moved = append(r.moved, i)
			r.movedErr = err
		} else if r.err == nil {
			r.err = err
		}
		return sends
	}
	r.ticks[i] = fx.Tick
	return sends
}

// join batches the given sends into one replica.Ranges message per recipient. Requests for
// verified answers get messages of their own.
func (r *rangesRead) join(sends []pageSend) (out []replica.Send) {
	slices.SortStableFunc(sends, func(a, b pageSend) int { return a.To.Compare(b.To) })
	for len(sends) > 0 {
		to := sends[0].To
		m := replica.Ranges{Range: sends[0].Message.(replica.Range)}
		n := 0
		for ; n < len(sends) && sends[n].To == to && sends[n].Message == sends[0].Message; n++ {
			m.Partitions = append(m.Partitions, r.pages[sends[n].page].view.Partition)
		}
		r.joined = append(r.joined, sends[:n])
		sends = sends[n:]
		out = append(out, replica.Send{Seq: uint32(len(r.joined)), To: to, Message: m})
	}
	return out
}
