package quorum

import (
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// Owners remove a counter's folded increments without a tombstone, and at different times. So the
// first to do it refutes values that the others have. That is no dispute (see dispute.go): the
// counter's sum includes these increments, and its value is the same with or without them.

var sumSuffix = string(crdt.Folded().Append(nil))

// foldedIncrements recognizes folded increments while a page of parts is merged in order.
type foldedIncrements struct {
	after string // the page begins after this name
	sum   Part   // the last sum so far; a counter's sum sorts before its increments
	// missingSum is the name of a sum that is needed, but lies before the page.
	missingSum string
}

// noteSum remembers the merged object of a part, if that part is a counter's sum.
func (f *foldedIncrements) noteSum(name string, o causal.Object) {
	if strings.HasSuffix(name, sumSuffix) {
		f.sum = Part{Name: name, Object: o}
	}
}

// explainsDispute reports whether the replicas of a part would be disputed, but are of a folded increment.
func (f *foldedIncrements) explainsDispute(name string, all []causal.Known) bool {
	if len(soleRefuters(all)) == 0 {
		return false
	}
	counter, part, err := crdt.CutObject(name)
	if err != nil || !crdt.IsIncrement(name) {
		return false
	}
	if sumName := crdt.Folded().Name(counter); f.sum.Name != sumName {
		if sumName <= f.after {
			f.missingSum = sumName
		}
		return false
	}
	hasUnfolded := func(k causal.Known) bool {
		isFolded, _ := crdt.IsFolded(f.sum.Object.Siblings, part, k.Object.Siblings) // false after an error
		return len(k.Object.Siblings) > 0 && !isFolded
	}
	return !slices.ContainsFunc(all, hasUnfolded)
}

// sumThenPage reads a counter's sum, and then a page that begins among that counter's increments.
type sumThenPage struct {
	view    View
	ask     replica.Parts
	sumName string
	read    *pageRead
	offset  seqOffset // sumSeqs or repeatedPageSeqs, depending on what is being read
}

func newSumThenPage(v View, ask replica.Parts, sumName string) *sumThenPage {
	askSum := replica.Parts{Key: ask.Key, Limit: 1}
	askSum.Key.Key = sumName
	return &sumThenPage{view: v, ask: ask, sumName: sumName, read: newPartsRead(v, askSum), offset: sumSeqs}
}

// Step implements Op.
func (s *sumThenPage) Step(now time.Time, e replica.Event) Effects {
	fx := s.offset.addTo(s.read.Step(now, s.offset.subtractFrom(e)))
	if s.offset != sumSeqs || fx.Result == nil || fx.Result.Err != nil {
		return fx
	}
	sum := Part{Name: s.sumName}
	if found := fx.Result.Parts.Counted(); len(found) > 0 {
		sum.Object = found[0].Object
	}
	s.read = newPartsReadWithSum(s.view, s.ask, sum)
	s.offset = repeatedPageSeqs
	next := s.Step(now, replica.Begin{})
	next.Sends = append(fx.Sends, next.Sends...)
	return next
}
