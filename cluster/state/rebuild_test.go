package state

import (
	"testing"

	"github.com/ringd/ringd/replica"
)

func TestRemoveRebuilds(t *testing.T) {
	s := joined(t, 5)
	s = mustApply(t, s, change(1, Change{Remove: true}))
	s = mustApply(t, s, movesOf(s, false, all(s, 0, 1, 4)...))
	id := memberID(1)
	if !s.Members[id].Gone || !s.IsOut(id) || owners(s, 0) != "423" || s.Moves[0].Sources != replica.AllSources {
		t.Fatalf("%+v, owners %s, %+v", s.Members[id], owners(s, 0), s.Moves[0])
	}
	_, err := s.Apply(start(1, 0, "x"))
	mustSay(t, err, "was removed", "another name")
	_, err = s.Apply(add(1))
	mustSay(t, err, "was removed")
	if _, err := s.Apply(cancel()); replica.KindOf(err) != replica.KindPrecondition {
		t.Errorf("a rebuild was turned back: %v", err)
	}

	// Another one of the same partitions, before they are rebuilt.
	second := mustApply(t, s, change(2, Change{Remove: true}))
	refused := movesOf(second, false, all(second, 1, 2, 5)...)
	_, err = second.Apply(refused)
	mustSay(t, err, "may be lost with m1", "1 other owners", "takes 2", "--accept-data-loss")
	accepted := mustApply(t, second, movesOf(second, true, all(second, 1, 2, 5)...))
	for _, m := range accepted.Moves {
		if m.Sources != 1 {
			t.Errorf("a rebuild waits for %d owners, and there is one: %+v", m.Sources, m)
		}
	}
	if got := owners(accepted, 0); got != "423" {
		t.Errorf("two rebuilds of a partition at once: owners %s", got)
	}
	accepted = mustApply(t, accepted, finish(1))
	if got := owners(accepted, 0); got != "453" {
		t.Errorf("owners %s", got)
	}

	// Once they are rebuilt, it is refused no more.
	s = mustApply(t, s, finish(1, 2, 3, 4, 5, 6, 7))
	if s.Removed[id] {
		t.Error("it was removed before all was rebuilt")
	}
	s = mustApply(t, s, finish(8))
	if !s.Removed[id] || s.Left[id] {
		t.Errorf("removed %v, left %v", s.Removed[id], s.Left[id])
	}
	s = mustApply(t, s, change(2, Change{Remove: true}))
	mustApply(t, s, movesOf(s, false, all(s, 1, 2, 5)...))
}

func TestRemoveRefusedByBucketTypes(t *testing.T) {
	s := mustApply(t, joined(t, 4), Command{CreateBucketType: bucketType("once", 1)})
	first := mustApply(t, s, change(1, Change{Remove: true}))
	_, err := first.Apply(movesOf(first, false, all(first, 0, 1, 4)...))
	mustSay(t, err, "n=1", "no other member has them")
	forced := mustApply(t, first, movesOf(first, true, all(first, 0, 1, 4)...))
	if forced.Moves[0].Sources != 2 {
		t.Errorf("what n=1 lost keeps the others from being asked: %d sources", forced.Moves[0].Sources)
	}
	last := mustApply(t, s, change(3, Change{Remove: true}))
	mustApply(t, last, movesOf(last, false, all(last, 2, 3, 4)...))
}

// TestBucketTypesDoNotLessenSources: if no other owner has the keys of one bucket type, a rebuild still waits
// for the owners that have those of another.
func TestBucketTypesDoNotLessenSources(t *testing.T) {
	s := joined(t, 5)
	pair := replica.NewBucketType("pair", 2)
	s = mustApply(t, s, Command{CreateBucketType: &pair}, change(1, Change{Remove: true}), change(2, Change{Remove: true}))
	s = mustApply(t, s, movesOf(s, true, append(all(s, 0, 1, 4), all(s, 1, 2, 5)...)...))
	for _, m := range s.Moves {
		if m.Sources != 1 {
			t.Fatalf("a rebuild waits for %d owners, and there is one: %+v", m.Sources, m)
		}
	}
}

// TestHaveMajorities: some owners are a majority if they are more than half of the owners of every bucket type.
func TestHaveMajorities(t *testing.T) {
	s := ownedState(t, 3)
	with := s.clone()
	with.BucketTypes["one"] = replica.BucketType{Name: "one", N: 1}
	for _, c := range []struct {
		slots     []bool
		want, one bool
	}{
		{[]bool{true, false, false}, false, false},
		{[]bool{true, true, false}, true, true},
		{[]bool{false, true, true}, true, false}, // that of n=1 has the first slot
		{[]bool{true, true, true}, true, true},
	} {
		if got, one := s.HaveMajorities(c.slots), with.HaveMajorities(c.slots); got != c.want || one != c.one {
			t.Errorf("%v: %v, and %v with a type of n=1", c.slots, got, one)
		}
	}
}
