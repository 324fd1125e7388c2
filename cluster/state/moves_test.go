package state

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestMovesOfAPartitionFollowEachOther(t *testing.T) {
	s := joined(t, 5)
	s = mustApply(t, s, movesOf(s, false, move(0, 0, 1, 4), move(0, 1, 2, 5), move(1, 0, 1, 4)))
	if got := active(s); got != "move 1: 0.0 1>4, move 3: 1.0 1>4" {
		t.Fatalf("under way: %s", got)
	}
	epoch := s.Ring.Epoch()
	for _, numbers := range [][]uint64{nil, {0}, {2}, {9}} {
		if _, err := s.Apply(finish(numbers...)); replica.KindOf(err) != replica.KindPrecondition {
			t.Errorf("finishing %v: %v", numbers, err)
		}
	}
	s = mustApply(t, s, finish(1, 1, 2, 9))
	if got := owners(s, 0); got != "423" || s.Ring.Epoch().Number != epoch.Number+1 {
		t.Errorf("owners %s at epoch %v", got, s.Ring.Epoch())
	}
	if got := s.Ring.Arrival(ring.Slot{Partition: 0, Index: 0}); got != 1 {
		t.Errorf("it arrived by move %d", got)
	}
	if _, err := s.Apply(finish(1)); err == nil {
		t.Error("a move that has come to its end was taken for one under way")
	}
	if got := active(s); got != "move 2: 0.1 2>5, move 3: 1.0 1>4" {
		t.Errorf("under way: %s", got)
	}
	if got := s.MovesTotal - len(s.Moves); s.MovesTotal != 3 || got != 1 {
		t.Errorf("%d of %d are done", got, s.MovesTotal)
	}
	s = mustApply(t, s, finish(3, 2))
	if got := owners(s, 0) + " " + owners(s, 1); got != "453 423" || len(s.Moves) != 0 {
		t.Errorf("at the end: %s, %d moves left", got, len(s.Moves))
	}
	if s.Revision != mustApply(t, s, add(9)).Revision {
		t.Error("a member without slots changes the plan")
	}
}

func TestLeaving(t *testing.T) {
	s := joined(t, 4)
	s = mustApply(t, s, change(3, Change{Leave: true}))
	s = mustApply(t, s, movesOf(s, false, all(s, 2, 3, 4)...))
	id := memberID(3)
	if m := s.Members[id]; !m.Leaving || !m.Placed {
		t.Fatalf("it is %+v", m)
	}
	if _, err := s.Apply(Command{RemoveMember: &RemoveMember{ID: id}}); replica.KindOf(err) != replica.KindPrecondition {
		t.Errorf("a member with slots was removed: %v", err)
	}
	s = mustApply(t, s, finish(1, 2, 3, 4, 5, 6, 7))
	back := mustApply(t, s, cancel())
	if m := back.Members[id]; m.Leaving || owners(back, 7) != "123" || owners(back, 0) != "124" || len(back.Moves) != 0 {
		t.Errorf("after cancel: %+v, %s, %s", m, owners(back, 7), owners(back, 0))
	}
	if _, err := back.Apply(cancel()); replica.KindOf(err) != replica.KindPrecondition {
		t.Errorf("a second cancel: %v", err)
	}
	s = mustApply(t, s, finish(8))
	revision := s.Revision
	s = mustApply(t, s, Command{RemoveMember: &RemoveMember{ID: id}})
	if !s.Removed[id] || !s.Left[id] || !s.IsOut(id) || s.Revision != revision {
		t.Errorf("it left: removed %v, left %v, revision %d to %d", s.Removed[id], s.Left[id], revision, s.Revision)
	}
	_, err := s.Apply(start(3, 0, "x"))
	mustSay(t, err, "left this cluster", "another name")
}

func TestCancelGivesBack(t *testing.T) {
	s := ownedState(t, 5)
	s = mustApply(t, s, change(4, Change{Join: true}), change(5, Change{Join: true}))
	s = mustApply(t, s, movesOf(s, false, move(0, 0, 1, 4), move(1, 0, 1, 5)))
	s = mustApply(t, s, finish(1))
	s = mustApply(t, s, cancel())
	if !s.Members[memberID(4)].Placed || s.Members[memberID(5)].Placed || owners(s, 0) != "423" || owners(s, 1) != "123" {
		t.Errorf("4 has a slot, and 5 has none: %+v, %+v", s.Members[memberID(4)], s.Members[memberID(5)])
	}
}

// TestCancelKeepsWhatRebuildsNeed: a member can only rebuild a slot after it has given another slot of the
// partition away, so the move of that slot is not cancelled.
func TestCancelKeepsWhatRebuildsNeed(t *testing.T) {
	s := joined(t, 5)
	s = mustApply(t, s, movesOf(s, false, move(0, 0, 1, 4)), change(3, Change{Remove: true}))
	s = mustApply(t, s, movesOf(s, false, append(all(s, 2, 3, 5)[1:], move(0, 2, 3, 1), move(0, 1, 2, 5))...))
	if got := active(s); !strings.HasPrefix(got, "move 1: 0.0 1>4, ") {
		t.Fatalf("under way: %s", got)
	}
	s = mustApply(t, s, cancel())
	if got := active(s); !strings.HasPrefix(got, "move 1: 0.0 1>4, ") || slices.ContainsFunc(s.Moves, func(m replica.Move) bool { return m.Number == 10 }) {
		t.Fatalf("after cancel: %v", s.Moves)
	}
	s = mustApply(t, s, finish(1))
	if got := owners(s, 0); got != "421" {
		t.Errorf("owners %s", got)
	}
	if err := s.check(); err != nil {
		t.Error(err)
	}
}

// TestGoneTargetTakesBack: if a move can't finish because its target is gone, the moves that depend on it are
// dropped as well.
func TestGoneTargetTakesBack(t *testing.T) {
	s := joined(t, 5)
	s = mustApply(t, s, movesOf(s, false, move(0, 0, 1, 4)))
	s = mustApply(t, s, movesOf(s, false, move(0, 1, 2, 1)), change(4, Change{Remove: true}))
	planned, err := s.Planned()
	if err != nil {
		t.Fatal(err)
	}
	if got := owners(planned, 0); got != "123" {
		t.Errorf("planned from %s", got)
	}
	s = mustApply(t, s, movesOf(s, false))
	if len(s.Moves) != 0 || owners(s, 0) != "123" || !s.Removed[memberID(4)] {
		t.Errorf("moves %v, owners %s, removed %v", s.Moves, owners(s, 0), s.Removed)
	}
}

// TestCancelLeavesOthersAlone checks that a cancel does not affect members that no move names.
func TestCancelLeavesOthersAlone(t *testing.T) {
	s := mustApply(t, joined(t, 6), change(5, Change{Leave: true}))
	s = mustApply(t, s, movesOf(s, false, move(0, 0, 1, 4)), cancel())
	if !s.Members[memberID(5)].Leaving || !s.Members[memberID(6)].Placed {
		t.Errorf("members: %+v", s.Members)
	}
}

// TestCancelStartsWaitingRebuild checks that a rebuild gets its slot when the move before it is cancelled, also
// by a recovery.
func TestCancelStartsWaitingRebuild(t *testing.T) {
	s := movingState(t)
	for _, next := range []*State{mustApply(t, s, cancel()), mustRecover(t, s, 1)} {
		if got := owners(next, 0); got != "426" || len(next.Moves) != 8 || next.MovesTotal != 9 {
			t.Errorf("owners %s, %d of %d moves left", got, len(next.Moves), next.MovesTotal)
		}
	}
}
