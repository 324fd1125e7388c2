package upkeep

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A member that no longer owns a slot may have the only copy of
// what it acknowledged. It drops that once a majority of the owners has it.
func TestDataStayUntilOwnersHaveThem(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, othersOwn))
	dropped := 0
	h.answer = func(a Ask) replica.Message {
		switch {
		case a.To != self && h.down[a.To]:
			return nil
		case a.Message == replica.Message(replica.Leftovers{}) && dropped == 0 && a.Partition == 5:
			return replica.LeftoversAnswer{Any: true, Owned: true, Fence: 7}
		case a.Message == replica.Message(replica.DropLeftovers{Fence: 7}):
			dropped++
		}
		return healthy(a)
	}
	given := func() (to []ring.MemberID) {
		for _, a := range h.did {
			if g, ok := a.(GiveBack); ok {
				to = append(to, g.Owner)
			}
		}
		return to
	}
	h.down[memberA], h.down[memberB] = true, true
	h.pass(5 * time.Second)
	if dropped > 0 || !slices.Equal(given(), []ring.MemberID{memberC}) {
		t.Fatalf("with one of three owners up: dropped %d times, given to %v", dropped, given())
	}
	h.err = errors.New("the owner's disk is full")
	h.down[memberB] = false
	h.pass(5 * time.Second)
	if dropped > 0 {
		t.Fatal("dropped, though the second owner could not store it")
	}
	h.err = nil
	h.pass(time.Minute)
	if dropped != 1 || h.machine.Status(h.now).Former > 0 {
		t.Errorf("with two of three owners: dropped %d times, given to %v", dropped, given())
	}
}

// What a member gave back counts as long as the owner still has it. An owner that lost
// its data since has another incarnation, and is given the data again.
func TestOwnerThatLostWhatItWasGiven(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, othersOwn))
	incarnation, dropped := uint64(1), false
	h.answer = func(a Ask) replica.Message {
		switch a.Message.(type) {
		case replica.Leftovers:
			if a.Partition == 5 && !dropped {
				return replica.LeftoversAnswer{Any: true, Owned: true, Fence: 7}
			}
		case replica.Status:
			if h.down[a.To] {
				return nil
			}
			if a.To == memberC {
				return replica.StatusAnswer{Incarnation: incarnation}
			}
		case replica.DropLeftovers:
			dropped = true
		}
		return healthy(a)
	}
	given := func() (times int) {
		for _, a := range h.did {
			if g, ok := a.(GiveBack); ok && g.Owner == memberC {
				times++
			}
		}
		return times
	}
	h.down[memberA], h.down[memberB] = true, true
	h.pass(time.Minute)
	if given() != 1 || dropped {
		t.Fatalf("given %d times to the only owner that is up, dropped: %v", given(), dropped)
	}
	incarnation++
	h.down[memberB] = false
	h.pass(time.Minute)
	if given() != 2 || !dropped {
		t.Errorf("given %d times to an owner that lost its data once, dropped: %v", given(), dropped)
	}
}

// A move that begins while a partition is searched for data of
// others gives a new reason to search it.
func TestSuspicionOutlastsAnOlderLook(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, selfOwns))
	h.pass(time.Second)
	if n := h.machine.Status(h.now).Former; n > 0 {
		t.Fatalf("%d partitions of an owner are suspected", n)
	}
	// A move takes the slot of partition 3 away, and gives it to C.
	moved := stateOf(t, 1, selfOwns)
	moved.Moves = []replica.Move{{Number: 1, Partition: 3, From: self, To: memberC}}
	h.look.State = moved
	h.pass(2 * time.Second)
	h.hold = func(a Action) bool {
		ask, ok := a.Do.(Ask)
		return ok && ask.Message == replica.Message(replica.Leftovers{})
	}
	h.look.State = stateOf(t, 2, func(p ring.PartitionID) []ring.MemberID {
		if p == 3 {
			return othersOwn(p)
		}
		return selfOwns(p)
	})
	h.pass(2 * time.Second)
	if len(h.held) != 1 {
		t.Fatalf("%d questions for data of others, want 1", len(h.held))
	}
	// While that is answered, the slot comes back and is taken away again.
	h.look.State = moved
	h.pass(time.Second)
	h.release()
	if n := h.machine.Status(h.now).Former; n != 1 {
		t.Errorf("%d partitions are suspected, want 1: what the second move leaves behind would stay for ever", n)
	}
}

// leaveBehind gives the member's vnode of p data of a slot that the move with number fence took away.
func (h *harness) leaveBehind(p ring.PartitionID, fence uint64) {
	always[replica.Leftovers](h, p, replica.LeftoversAnswer{Any: true, Owned: true, Fence: fence})
}

// answerStatus makes only the given members answer for partition p.
func (h *harness) answerStatus(p ring.PartitionID, ids ...ring.MemberID) {
	on(h, p, func(to ring.MemberID, _ replica.Status) replica.Message {
		if !slices.Contains(ids, to) {
			return nil
		}
		return replica.StatusAnswer{Incarnation: 1}
	})
}

// After a move, the former owner is compared with every owner, and then drops its data.
func TestFormerOwnerIsComparedWithEachOwner(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.arrive(5, 1, memberB, 7)
	h.leaveBehind(5, 7)
	h.pass(3 * time.Second)
	sessions := taken[*handoff.Session](h)
	h.want("sessions", len(sessions), 3)
	for slot, x := range sessions {
		h.wantSession(x, handoff.SessionConfig{Partition: 5, Peer: othersOwn(5)[slot], SelfSlot: 1, PeerSlot: slot, Former: true})
	}
	h.want("drops", taken[replica.DropLeftovers](h), "[{Fence:7}]")
}

// In each of these situations the former owner keeps its data, and goes on trying.
func TestFormerOwnerKeepsItsData(t *testing.T) {
	for name, arrange := range map[string]func(*harness){
		"the sessions fail":            func(h *harness) { h.err = errFailed },
		"the sessions leave out a key": func(h *harness) { h.corruptAtPeers(5); h.leaveBehind(5, 7) },
		"its vnode does not answer":    func(h *harness) { always[replica.Leftovers](h, 5, nil) },
		"a slot is moving to it":       func(h *harness) { h.setMoves(replica.Move{Number: 8, Partition: 5, From: memberA, To: self}) },
		"a slot will move to it": func(h *harness) {
			h.setMoves(replica.Move{Number: 8, Partition: 5, From: memberB, To: memberC}, replica.Move{Number: 9, Partition: 5, From: memberA, To: self})
		},
		"the only owner of a type with n=1 is silent": func(h *harness) {
			h.addType(replica.NewBucketType("one", 1))
			h.answerStatus(5, memberB, memberC)
		},
		"an owner that has the data is silent now": func(h *harness) {
			h.answerStatus(5, memberA)
			h.pass(2 * time.Second)
			h.answerStatus(5, memberB)
		},
		"an owner has only the data of an earlier slot": func(h *harness) {
			h.answerStatus(5, memberA)
			h.pass(2 * time.Second)
			h.answerStatus(5, memberB)
			h.pass(2 * time.Second)
			h.leaveBehind(5, 9)
			h.answerStatus(5, memberA, memberB)
			h.err = errFailed
		},
		"it owned a slot again after the owners got the data": func(h *harness) {
			always[replica.DropLeftovers](h, 5, nil)
			h.pass(2 * time.Second)
			taken[replica.DropLeftovers](h)
			h.err = errFailed
			h.arrive(5, 2, self, 8)
			h.setMoves(replica.Move{Number: 9, Partition: 5, Slot: 2, From: self, To: memberC})
			h.pass(2 * time.Second)
			h.arrive(5, 2, memberC, 9)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newQuiet(t, othersOwn)
			h.arrive(5, 1, memberB, 7)
			h.leaveBehind(5, 7)
			arrange(h)
			h.pass(time.Minute)
			h.want("drops", taken[replica.DropLeftovers](h), "[]")
			h.want("suspected partitions", h.status().Former, 1)
		})
	}
}

// A member that gets a slot again while it gives its data away does not count itself among the owners that have it.
func TestFormerOwnerDoesNotCountItself(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.leaveBehind(5, 7)
	h.answerStatus(5, memberA, self)
	h.hold = is[GiveBack]
	h.pass(tick)
	h.arrive(5, 2, self, 8)
	h.pass(tick)
	h.release()
	h.want("drops", taken[replica.DropLeftovers](h), "[]")
}

// Without a known slot, each owner gets the keys of its own slot. A failed attempt is repeated after Pace.GiveBack.
func TestGiveBackNamesEachSlot(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.addType(replica.NewBucketType("two", 2))
	h.leaveBehind(5, 7)
	h.err = errFailed
	for range 2 {
		h.pass(h.machine.config.Pace.GiveBack)
		all := taken[GiveBack](h)
		h.want("attempts", len(all), 3)
		for slot, g := range all {
			h.want("the action", g, GiveBack{Partition: 5, Slot: slot, Owner: othersOwn(5)[slot], Types: h.look.State.BucketTypes})
			h.want("a key with n=2", sends(g, "two"), slot < 2)
			s := Selection{Of: g}
			h.want("a key of an unknown type is sent", s.Wants(objectOf("gone")), false)
			h.want("it fails the action", s.Err != nil, true)
		}
	}
}

// The data of a cancelled move is dropped without being sent anywhere. A refused drop is repeated.
func TestDataOfACancelledMoveIsDropped(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.pass(time.Second)
	h.setMoves(replica.Move{Number: 1, Partition: 5, From: memberA, To: self})
	always[replica.Leftovers](h, 5, replica.LeftoversAnswer{Any: true})
	always[replica.DropLeftovers](h, 5, replica.Failure{})
	h.pass(2 * time.Second)
	h.setMoves()
	h.pass(2 * time.Second)
	h.want("refused drops", askedOf[replica.DropLeftovers](h), "[5 5]")
	always[replica.DropLeftovers](h, 5, replica.DropLeftoversAnswer{})
	h.pass(3 * time.Second)
	h.want("further drops", askedOf[replica.DropLeftovers](h), "[5]")
	h.want("other actions", h.did, []any{Reclaim{5}})
}

// A recovery may take any slot away without a move, so all partitions are searched again.
func TestRecoveryMakesAllPartitionsSuspect(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.pass(time.Second)
	h.look.State = stateOf(t, 2, othersOwn)
	h.look.State.Recovery = &state.Recovery{By: memberA, At: h.now}
	h.pass(3 * time.Second)
	h.want("searched", askedOf[replica.Leftovers](h), "[0 1 2 3 4 5 6 7]")
}

// Disk space is freed once for each dropped partition, after the last drop.
func TestSpaceIsReclaimedLast(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.leaveBehind(2, 7)
	h.leaveBehind(3, 7)
	always[replica.Leftovers](h, 5, nil)
	h.pass(2 * time.Second)
	h.want("while a partition is suspected", taken[Reclaim](h), "[]")
	h.answer, h.err = healthy, errFailed
	h.pass(2 * time.Second)
	h.want("while the store fails", taken[Reclaim](h), []Reclaim{{2}, {2}})
	h.err, h.hold = nil, is[Reclaim]
	h.pass(3 * time.Second)
	h.release()
	h.pass(3 * time.Second)
	h.want("afterwards", taken[Reclaim](h), []Reclaim{{2}, {3}})
}

// A move may begin, bring data and be cancelled between two looks. Its partition is unknown, so all are searched.
func TestMoveThatNoLookShowed(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.pass(time.Second)
	askedOf[replica.Leftovers](h)
	h.change(func(s *state.State) {
		s.LastMove, s.Moves = 1, []replica.Move{{Number: 1, Partition: 5, From: memberA, To: memberB}}
	})
	h.pass(3 * time.Second)
	h.want("searched after a move of others", askedOf[replica.Leftovers](h), "[]")
	h.change(func(s *state.State) { s.LastMove = 2 })
	h.pass(3 * time.Second)
	h.want("searched", askedOf[replica.Leftovers](h), "[0 1 2 3 4 5 6 7]")
}

// A slow partition holds up no other, not even one whose move ends later. Nor does an owner that is down.
func TestPartitionsAreGivenBackSideBySide(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.look.State.Settings.TransferConcurrency = 3
	h.down[memberA] = true
	for p := range ring.PartitionID(partitionsInTests) {
		h.leaveBehind(p, 7)
	}
	h.setMoves(replica.Move{Number: 8, Partition: 0, From: memberA, To: self})
	h.hold = is[GiveBack]
	h.pass(3 * time.Second)
	h.want("partitions at a time", len(h.held), 3)
	h.want("the first owner that is asked", h.held[0].Do.(GiveBack).Owner, memberB)
	slow := h.held[0]
	h.held = h.held[1:]
	h.release()
	h.setMoves()
	h.pass(2 * time.Second)
	h.want("partitions left", h.status().Former, 1)
	h.carryOut([]Action{slow})
}
