package group

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

const (
	// resultBytesMax bounds the replies or entries of one result, because a receipt is written again with each change of its group.
	resultBytesMax = 8 << 10
	// receiptBytesMax is the size of a receipt beyond which further steps are postponed.
	receiptBytesMax = 16 << 10
	// aheadMax is how far a stored time may lie in the future before it counts as that of a wrong clock.
	aheadMax = 10 * time.Second
)

// A Round executes batches on a group, for one write.
type Round struct {
	id    ID
	group *Group
	draft Draft

	hasChanged bool // the group differs from the stored one
	hasEffect  bool // the present batch has changed the group
	hasAdded   bool // see OnlyRemoves
}

// NewRound begins a round, which changes g. It removes what has expired. A locked key stays, because its transaction has seen it.
func NewRound(id ID, g *Group, w World) *Round {
	if last := time.UnixMilli(g.time); last.After(w.Latest) && last.Sub(w.Latest) < aheadMax {
		w.Latest = last // scripts that limit rates rely on a time that does not go back when the runner changes
	}
	r := &Round{id: id, group: g, draft: Draft{World: w}}
	r.draft.Groups = only{id, g}
	reached := w.Earliest.UnixMilli()
	g.time = w.Latest.UnixMilli()
	g.Receipts = slices.DeleteFunc(g.Receipts, func(receipt Receipt) bool { return receipt.expiresAt() <= reached })
	r.hasChanged = g.removeIf(func(e Entry) bool { return e.hasExpired(reached) && g.holderOf(e.Name) == nil })
	return r
}

// HasChanged reports whether the group has to be written. Otherwise a majority has to confirm that it is the latest.
func (r *Round) HasChanged() bool { return r.hasChanged }

// OnlyRemoves reports whether each key that the round has written has become smaller. A nearly full disk takes such a round.
func (r *Round) OnlyRemoves() bool { return !r.hasAdded }

// Execute takes the steps of a batch, unless the group has its receipt.
func (r *Round) Execute(b *Batch) (Answer, error) {
	g := r.group
	last := slices.IndexFunc(g.Receipts, func(receipt Receipt) bool { return receipt.Sender == b.Sender })
	switch {
	case last >= 0 && g.Receipts[last].Serial == b.Serial:
		d := &decoder{rest: g.Receipts[last].results}
		return Answer{Results: readList(d, (*decoder).result), HasReceipt: true}, d.end()
	case last >= 0 && g.Receipts[last].Serial > b.Serial, g.time > b.SentAt+BatchLife.Milliseconds():
		return Answer{}, ErrLate
	}
	r.hasEffect = false
	results, encoded := r.takeAll(b.Steps)
	if !r.hasEffect && !b.IsRepeated {
		return Answer{Results: results}, nil
	}
	if last >= 0 {
		g.Receipts = slices.Delete(g.Receipts, last, last+1)
	}
	g.Receipts, r.hasChanged = append(g.Receipts, Receipt{b.BatchID, encoded}), true
	return Answer{Results: results, HasReceipt: true}, nil
}

// takeAll returns the results of steps, also in the form that a receipt has. It always takes the first step, so no sender starves.
func (r *Round) takeAll(steps []Step) (results []Result, encoded []byte) {
	results, encoded = make([]Result, len(steps)), appendNumber(make([]byte, 0, 16*len(steps)), len(steps))
	for i := range steps {
		results[i].Outcome = Postponed
		if i == 0 || len(encoded) < receiptBytesMax && !r.draft.isTimeUp() {
			results[i] = takers[steps[i].Kind](r, &steps[i])
		}
		encoded = appendResult(encoded, results[i])
	}
	return results, encoded
}

// takers has the method that takes each kind of step.
var takers = [kinds]func(*Round, *Step) Result{
	StepRun:      (*Round).run,
	StepWatch:    (*Round).watch,
	StepAdd:      (*Round).restore,
	StepReplace:  (*Round).restore,
	StepLock:     (*Round).lock,
	StepLockMore: (*Round).lock,
	StepStage:    (*Round).stage,
	StepCommit:   (*Round).commit,
	StepDecide:   byLedger(replica.StepDecide),
	StepFinish:   byLedger(replica.StepFinish),
	StepRelease:  byLedger(replica.StepRelease),
	StepForget:   byLedger(replica.StepForget),
}

func (r *Round) run(s *Step) Result {
	result := r.draft.Try(r.id.DB, s, resultBytesMax)
	for _, u := range r.draft.undo {
		r.noteWrite(u.before, r.group.Entry(u.before.Name))
	}
	r.draft.keep()
	return result
}

func (r *Round) noteWrite(before, after Entry) {
	r.hasEffect, r.hasAdded = true, r.hasAdded || !after.isMissing() && after.size() >= before.size()
}

// write writes an entry with a new stamp.
func (r *Round) write(e Entry) {
	e.Stamp = r.draft.draw()
	r.noteWrite(r.group.Entry(e.Name), e)
	r.group.Put(e)
}
