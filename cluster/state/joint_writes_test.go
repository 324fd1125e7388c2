package state

import "testing"

func TestOlderMembersNeverMeetJointWrites(t *testing.T) {
	old := firstState(t)
	old = mustApply(t, old, startAs(old, 11))
	mustRefuse(t, old, Command{BeginJointWrites: true}, "first upgrade m1")

	begun := mustApply(t, old, startAs(old, 12), Command{BeginJointWrites: true})
	mustRefuse(t, begun, startAs(begun, 11), "committed in one phase")
}

func TestARecoveryKeepsJointWrites(t *testing.T) {
	s := ownedState(t, 3)
	s.HasJointWrites = true
	if !mustRecover(t, s, 1).HasJointWrites {
		t.Error("the recovered state would let an earlier release in")
	}
}
