package state

import (
	"slices"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// currentState returns a state in which members 1 to n of this release share the slots.
func currentState(t *testing.T, n byte) *State {
	s := firstState(t)
	for i := byte(2); i <= n; i++ {
		s = mustApply(t, s, add(i))
	}
	for id, m := range s.Members {
		m.Capabilities = capabilitiesOf(8)
		s.Members[id] = m
	}
	return mustApply(t, s, commit(t, s))
}

// successorOf returns member 9, with the name of member n.
func successorOf(n byte) *Member {
	m := someMember(9)
	m.Name, m.Capabilities = someMember(n).Name, capabilitiesOf(8)
	return &m
}

func allUp(ring.MemberID) bool { return true }

func TestPlanGiveUp(t *testing.T) {
	lone := Command{CreateBucketType: bucketType("lone", 1)}
	for name, c := range map[string]struct {
		members   byte
		before    []Command
		successor *Member
		down      []byte
		refusal   string
	}{
		"one of three is replaced":        {members: 3, successor: successorOf(3)},
		"one of four is removed":          {members: 4},
		"too few would be left":           {members: 3, refusal: "1 more have to join"},
		"another owner is down":           {members: 3, successor: successorOf(3), down: []byte{2}, refusal: "n=3"},
		"two of five are left behind":     {members: 5, down: []byte{1, 2, 4, 5}, refusal: "ringctl remove m3"},
		"it had the only copy":            {members: 3, before: []Command{lone}, successor: successorOf(3), refusal: "n=1"},
		"a person has staged a change":    {members: 4, before: []Command{change(1, Change{Weight: 2})}, refusal: "changes of m1"},
		"it had staged its own leave":     {members: 4, before: []Command{change(3, Change{Leave: true, Own: true})}},
		"a member has an earlier release": {members: 4, before: []Command{add(5)}, refusal: "first upgrade m5"},
	} {
		t.Run(name, func(t *testing.T) {
			s := mustApply(t, currentState(t, c.members), c.before...)
			command, err := s.PlanGiveUp(memberID(3), c.successor, func(id ring.MemberID) bool { return !slices.Contains(c.down, id[15]) })
			if c.refusal != "" {
				mustSay(t, err, c.refusal)
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if _, err := mustApply(t, s, Command{StartMember: &StartMember{ID: memberID(3), Nonce: "n", GRPC: "h:1", Weight: 1, Capabilities: capabilitiesOf(8)}}).Apply(command); replica.KindOf(err) != replica.KindAborted {
				t.Errorf("after the member has started again: %v", err)
			}
			if _, err := mustApply(t, s, change(1, Change{Weight: 2})).Apply(command); replica.KindOf(err) != replica.KindAborted {
				t.Errorf("after a person has staged a change: %v", err)
			}
			if s, err = Decode(encoded(t, mustApply(t, s, command))); err != nil {
				t.Fatal(err)
			}
			if old := s.Members[memberID(3)]; !old.Gone || old.OwnName() != "m3" || s.HasStaged() {
				t.Errorf("the member is %+v, and %v is staged", old, s.Staged)
			}
			if named, _ := s.MemberNamed("m3"); c.successor != nil && (named.ID != c.successor.ID || !named.Placed) {
				t.Errorf("the name belongs to %+v", named)
			}
			mustSay(t, s.CheckFitsRelease(someMember(7)), "upgrade it")
		})
	}
}

// TestAPersonAcceptsTheLoss follows the advice of PlanGiveUp, in a cluster that can't do without a successor.
func TestAPersonAcceptsTheLoss(t *testing.T) {
	s := mustApply(t, currentState(t, 3), Command{CreateBucketType: bucketType("lone", 1)}, change(3, Change{Remove: true}))
	command, err := s.PlanGiveUp(memberID(3), successorOf(3), allUp)
	if err != nil {
		t.Fatal(err)
	}
	s = mustApply(t, s, command)
	plan := commit(t, s)
	_, err = s.Apply(plan)
	mustSay(t, err, "may be lost")
	plan.CommitPlan.AcceptDataLoss = true
	if s = mustApply(t, s, plan); !slices.Contains(s.Ring.Members(), memberID(9)) {
		t.Error("the successor has no slots")
	}
}

// A pod is killed at the end of its grace period, after any number of its moves. The others finish without it, unless it
// may have the only copy of a key.
func TestGiveUpALeavingMember(t *testing.T) {
	finishOne := func(s *State) *State {
		return mustApply(t, s, Command{FinishMoves: &FinishMoves{Numbers: []uint64{s.Moves[0].Number}}})
	}
	s := mustApply(t, currentState(t, 4), change(3, Change{Leave: true, Own: true}))
	s = mustApply(t, s, commit(t, s))
	_, err := mustApply(t, s, Command{CreateBucketType: bucketType("lone", 1)}).PlanGiveUp(memberID(3), nil, allUp)
	mustSay(t, err, "n=1")
	for ; ; s = finishOne(s) {
		command, err := s.PlanGiveUp(memberID(3), nil, allUp)
		if err != nil {
			t.Fatalf("with %d moves left: %v", len(s.Moves), err)
		}
		after := mustApply(t, s, command)
		for len(after.Moves) > 0 {
			after = finishOne(after)
		}
		if !after.Removed[memberID(3)] || after.Left[memberID(3)] {
			t.Errorf("with %d moves left, the member stays, or its volume counts as empty", len(s.Moves))
		}
		if len(s.Moves) == 0 {
			return
		}
	}
}

func TestGiveUpAMemberWithoutSlots(t *testing.T) {
	s := ownedState(t, 4)
	command, err := s.PlanGiveUp(memberID(4), successorOf(4), allUp)
	if err != nil || !mustApply(t, s, command).Removed[memberID(4)] {
		t.Errorf("it is not removed: %v", err)
	}
}
