package quorum_test

import (
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/testing/countertest"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Each owner sends its last increment, and a subtotal. Every increment counts 1, and the sum includes 1 to 3.
func TestLatestIncrements(t *testing.T) {
	const undecided = -1
	for _, c := range []struct {
		name string
		a, b string
		c    string // empty if the owner is down
		// hasSeenAll says that an owner which lacks an increment claims to have merged it.
		hasSeenAll bool
		count      int64
		asked      int
		differ     bool
	}{
		{name: "equal owners", a: "s456", b: "s456", c: "s456", count: 6, asked: 2},
		{name: "an increment in flight", a: "s45", b: "s456", c: "s45", count: 6, asked: 2},
		{name: "an increment in flight beside a whole answer", a: "s4", b: "s45", c: "s4", count: 5, asked: 2},
		{name: "one owner has removed the folded increments", a: "s456", b: "s123456", c: "s456", count: 6, asked: 2},
		{name: "one owner has missed an old increment", a: "s56", b: "s456", c: "s456", count: 6, asked: 3},
		{name: "one owner lacks the sum", a: "123456", b: "s123456", c: "s123456", count: 6, asked: 3},
		{name: "equal subtotals beside different sums", a: "456", b: "s456", c: "s456", count: 6, asked: 3},
		{name: "equal counts of different increments", a: "s46", b: "s56", c: "s456", count: undecided, asked: 3, differ: true},
		{name: "the third owner is down", a: "s56", b: "s456", count: undecided, asked: 2, differ: true},
		{name: "a disputed increment", a: "s45", b: "s456", c: "s456", hasSeenAll: true, count: undecided, asked: 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			v := viewAt("a", "")
			if c.c == "" {
				v = viewAt("a", "c")
			}
			v.Quorums.HasParts = true
			held := map[ring.MemberID]string{idOf("a"): c.a, idOf("b"): c.b, idOf("c"): c.c}
			d := drive(t, quorum.NewPartsPage(v, replica.Parts{Limit: 1, Latest: true}))
			asked := 0
			for ; d.result == nil; asked++ {
				answer := countertest.Answer(t, held[d.open[0].To], d.open[0].Message.(replica.Parts))
				if !c.hasSeenAll {
					answer.Seen = nil
				}
				d.answerAt(0, answer)
			}
			var read quorum.CounterRead
			step, err := read.AddLatest(d.result.Parts)
			if err != nil || d.result.Err != nil {
				t.Fatal(err, d.result.Err)
			}
			count := read.Records.Value()
			if step != quorum.CounterComplete {
				count = undecided
			}
			wantSame(t, "the count", count, c.count)
			wantSame(t, "the owners asked", asked, c.asked)
			wantSame(t, "whether a higher limit is tried", step == quorum.ReadLatest, c.differ)
		})
	}
}

func TestLatestIncrementsDoNotWaitForAHungOwner(t *testing.T) {
	v := viewAt("a", "")
	ask := replica.Parts{Limit: 1, Latest: true}
	d := drive(t, quorum.NewPartsPage(v, ask))
	d.answer("a", countertest.Answer(t, "s56", ask))
	d.answer("b", countertest.Answer(t, "s456", ask))
	d.sent("c")
	d.tick()
	if d.result == nil || !d.result.Parts.OwnersDiffer || d.now.Sub(start) > v.ReadAfter {
		t.Fatalf("after %v, the result is %+v", d.now.Sub(start), d.result)
	}
}

// A member of release 0.8 ignores Parts.Latest.
func TestFirstPageInPlaceOfLatestIncrements(t *testing.T) {
	ask := replica.Parts{Limit: 2, Latest: true}
	d := drive(t, quorum.NewPartsPage(viewAt("a", ""), ask))
	d.answer("a", countertest.Answer(t, "s456", ask))
	d.answer("b", countertest.Answer(t, "s456", replica.Parts{Limit: 2}))
	var read quorum.CounterRead
	step, err := read.AddLatest(d.result.Parts)
	if step != quorum.ReadFirstPage || err != nil {
		t.Fatalf("the next step is %v (%v), want a read of all pages", step, err)
	}
}

func TestCounterReadEndsWithAllPages(t *testing.T) {
	var read quorum.CounterRead
	var limits []int
	step := quorum.ReadLatest
	for step == quorum.ReadLatest && len(limits) < 10 {
		limits = append(limits, read.Latest(replica.Key{}).Limit)
		step, _ = read.AddLatest(quorum.Parts{OwnersDiffer: true})
	}
	if step != quorum.ReadFirstPage || !slices.IsSorted(limits) || limits[0] == limits[len(limits)-1] {
		t.Fatalf("after the limits %v, the step is %v", limits, step)
	}
}
