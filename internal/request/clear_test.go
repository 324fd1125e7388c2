package request

import (
	"fmt"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// clearOfFirstEntry reads the first entry, and returns a function that clears with the entry's context.
func (w *writer) clearOfFirstEntry() func() error {
	entry := must(w.core.fetch(w.t.Context(), &ringdv1.FetchRequest{Key: writersKey})).Entries[0]
	change := clearAll()
	change.Fields = entry.Fields
	change.Context = entry.Context
	return func() error {
		_, err := w.core.update(w.t.Context(), &ringdv1.UpdateRequest{Key: writersKey, Changes: []*ringdv1.Change{change}})
		return err
	}
}

func TestAClearWithAContextRemovesNoLaterWrite(t *testing.T) {
	for name, c := range map[string]struct {
		kind         crdt.Kind
		first, later *ringdv1.Change
		want         string
	}{
		"counter":  {crdt.Counter, increment(5), increment(3), "=8"},
		"register": {crdt.Register, assign("old"), assign("new"), "=new"},
		"flag":     {crdt.Flag, enable(false), enable(true), "=true"},
		"sketch":   {crdt.HyperLogLog, observe(1), observe(2), "=2"},
		"field":    {crdt.Map, inField(crdt.Counter, "f", increment(5)), inField(crdt.Counter, "f", increment(3)), "f=8"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWriter(t, c.kind, 0)
			w.update(c.first)
			stale := w.clearOfFirstEntry()
			w.update(c.later)
			equal(t, "the error of a stale clear", replica.KindOf(stale()), replica.KindPrecondition)
			w.wantOfAll(c.want)
			fresh := w.clearOfFirstEntry()
			equal(t, "the error of a fresh clear", fresh(), nil)
			equal(t, "the error of its retry", fresh(), nil)
			w.wantOfAll("")
		})
	}
}

func TestAClearRefusesAContextThatCoversOnlyAPart(t *testing.T) {
	counter := newWriter(t, crdt.Counter, 0)
	counter.update(increment(5))
	stale := counter.clearOfFirstEntry()
	counter.options = exactlyOnce
	counter.update(increment(3))
	equal(t, "the error for a counter", replica.KindOf(stale()), replica.KindInvalid)
	counter.wantOfAll("=8")

	set := newWriter(t, crdt.Set, 0)
	set.update(addition("a"), addition("b"))
	equal(t, "the error for a set", replica.KindOf(set.clearOfFirstEntry()()), replica.KindInvalid)
	set.wantOfAll("a=true b=true")
}

func (w *writer) incrementOnce(times int) {
	w.options = exactlyOnce
	for range times {
		w.update(increment(1))
	}
	w.options = nil
}

func TestAClearSkipsWhatEarlierClearsHaveRemoved(t *testing.T) {
	const cleared = 600
	// An owner sends the parts of each attempt, and the attempts have the quorum.LatestLimits that may suffice.
	for live, mostPerOwner := range map[int]int{0: 17, 1: 17, 16: 17, 17: 17 + 65, 150: 17 + 257} {
		t.Run(fmt.Sprint(live), func(t *testing.T) {
			w := newWriter(t, crdt.Counter, 0)
			w.incrementOnce(cleared)
			w.update(clearAll())
			w.update(increment(5))
			w.incrementOnce(live)
			w.wantEverywhere(fmt.Sprint("=", 5+live))
			w.via(0, nobody).partsSent = 0
			w.update(clearAll())
			if w.partsSent > 2*mostPerOwner {
				t.Errorf("two owners have sent %d parts, want at most %d each", w.partsSent, mostPerOwner)
			}
			w.wantEverywhere("")
		})
	}
}

func TestAClearFindsAnIncrementAmongOldTombstones(t *testing.T) {
	for _, later := range []int{40, 1100} {
		w := newWriter(t, crdt.Counter, 0)
		early := w.nextID()
		w.incrementOnce(later)
		w.update(clearAll())
		w.options = exactlyOnce
		w.updateAs(early, increment(7))
		w.wantOfAll("=7")
		w.options = nil
		w.update(clearAll())
		w.wantEverywhere("")
	}
}

func TestAClearFindsIncrementsThatAnOwnerHasMissed(t *testing.T) {
	w := newWriter(t, crdt.Counter, 0)
	w.incrementOnce(40)
	w.via(0, 2).update(clearAll())
	w.via(0, 1).incrementOnce(40)
	w.via(1, 0).update(clearAll())
	w.wantEverywhere("")
}

// A listing shows a counter for as long as any of its records has a value.
func TestAClearRemovesRecordsThatTheSumIncludes(t *testing.T) {
	w := newWriter(t, crdt.Counter, 0)
	w.incrementOnce(40)
	of := must(w.core.check.DataObjectFrom(t.Context(), writersKey))
	all := must(w.Parts(t.Context(), replica.Parts{Key: of.Part(crdt.Part{}), Limit: 100}, replica.Options{})).Parts
	var known causal.Vector
	for _, part := range all {
		known = known.Join(part.Object.Context)
	}
	folding := must(crdt.NewFolding(nil, known, w.now, len(all)))
	for _, part := range all {
		_, name, _ := crdt.CutObject(part.Name)
		must(folding.Add(name, part.Object.Siblings))
	}
	sum, _ := folding.Result()
	must(w.Write(t.Context(), replica.Write{Key: of.Part(crdt.Folded()), Value: sum.Value, Meta: sum.Meta, Change: crdt.Assign}))
	w.wantOfAll("=40")
	w.update(clearAll())
	w.wantEverywhere("")
}

func TestACountOfOneElement(t *testing.T) {
	w := newWriter(t, crdt.Set, 0)
	w.update(addition("a"), addition("b"))
	for element, want := range map[string]uint64{"a": 1, "c": 0} {
		found := must(w.core.fetch(t.Context(), &ringdv1.FetchRequest{Key: writersKey, Element: []byte(element), CountOnly: true}))
		equal(t, "the count of "+element, found.Count, want)
	}
}

func addition(element string) *ringdv1.Change {
	return &ringdv1.Change{Change: &ringdv1.Change_Add{Add: []byte(element)}}
}
