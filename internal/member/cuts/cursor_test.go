package cuts

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

var a, b, c, d, e = ring.MemberID{1}, ring.MemberID{2}, ring.MemberID{3}, ring.MemberID{4}, ring.MemberID{5}

// watched is a cluster with the strict type "t" on the owners a, b and c. Its vnodes answer if their member is up.
type watched struct {
	*state.State
	t      *testing.T
	cursor transactionWatchCursor
	down   ring.MemberID
}

var skipped = []string{"skipped"}

func newWatched(t *testing.T) *watched {
	empty, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3})
	if err != nil {
		t.Fatal(err)
	}
	w := &watched{t: t, State: &state.State{
		Ring: empty, Settings: state.DefaultSettings(), Members: make(map[ring.MemberID]state.Member),
		BucketTypes: map[string]replica.BucketType{"t": {Linearizable: true, N: 3}},
	}}
	w.setOwners(a, b, c)
	w.cursor = newCursor(w.State, skipped)
	_ = w.poll() // the first poll only adds the watchers
	return w
}

func (w *watched) setOwners(owners ...ring.MemberID) {
	slots := slices.Repeat([][]ring.MemberID{owners}, w.Ring.Partitions())
	var err error
	if w.Ring, err = w.Ring.WithSlots(ring.Epoch{Generation: 1, Number: w.Ring.Epoch().Number + 1}, slots); err != nil {
		w.t.Fatal(err)
	}
}

func (w *watched) answers(asked map[memberRound][]ring.PartitionID) partitionsByMember {
	answered := make(partitionsByMember)
	for to, partitions := range asked {
		if to.member != w.down {
			answered.add(to.member, partitions)
		}
	}
	return answered
}

// poll returns the error that a caller gets which does not ask for gaps.
func (w *watched) poll() error {
	if err := w.cursor.checkState(w.State); err != nil {
		return err
	}
	w.cursor.dropMoved(w.Ring)
	joined := w.answers(w.cursor.newWatchers(w.Ring, map[ring.MemberID]bool{a: true, b: true, c: true, d: true, e: true}))
	reported := w.answers(w.cursor.rounds())
	gaps := w.cursor.gaps(w.State, skipped, watchAnswers{partitions: reported})
	w.cursor.advance(w.State, skipped, reported, joined)
	return checkNoGaps(w.State, skipped, gaps)
}

func TestWhatMakesAGap(t *testing.T) {
	single := replica.BucketType{Linearizable: true, N: 1}
	mirror := replica.BucketType{Linearizable: true, N: 3, Sharing: replica.Sharing{HomeElsewhere: true}}
	for _, test := range []struct {
		want   string
		change func(*watched)
	}{
		{"<nil>", func(w *watched) { w.BucketTypes["skipped"] = single }},
		{"<nil>", func(w *watched) { w.setOwners(d, b, c) }},
		{"too few owners", func(w *watched) { w.BucketTypes["new"] = single }},
		{"too few owners", func(w *watched) { w.setOwners(a, d, c) }},
		{"too few owners", func(w *watched) { w.setOwners(a, c, b) }},
		{"is a mirror", func(w *watched) { w.BucketTypes["t"] = mirror }},
		{"was deleted", func(w *watched) { delete(w.BucketTypes, "t") }},
	} {
		w := newWatched(t)
		w.down = a
		test.change(w)
		if got := fmt.Sprint(w.poll()); !strings.Contains(got, test.want) {
			t.Errorf("got %s, want %s", got, test.want)
		}
	}
}

func TestAWatchOutlastsAllItsFirstOwners(t *testing.T) {
	w := newWatched(t)
	for i, step := range []func(){
		func() { w.setOwners(d, b, c) },
		func() { w.down = b },
		func() { w.down = ring.MemberID{} },
		func() { w.setOwners(d, b, e) },
		func() { w.setOwners(d, a, e) },
	} {
		step()
		if err := w.poll(); err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
	}
	for _, want := range []memberRound{{d, 5}, {e, 2}, {a, 1}} {
		if got := w.cursor.rounds(); len(got[want]) != w.Ring.Partitions() {
			t.Errorf("the rounds %v lack %v", got, want)
		}
	}
}
