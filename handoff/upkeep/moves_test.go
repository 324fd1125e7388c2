package upkeep

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A recovery restores earlier owners. Vnodes may lack the data
// of slots that they have again, and any partition may hold data of others.
func TestRecoveryIsLookedAtAnew(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, selfOwns))
	told := make(map[ring.PartitionID]int)
	h.answer = func(a Ask) replica.Message {
		if _, ok := a.Message.(replica.TakeSlot); ok {
			told[a.Partition]++
		}
		return healthy(a)
	}
	h.pass(time.Second)
	if len(told) > 0 {
		t.Fatalf("vnodes that have had their slots from the beginning are told of them: %v", told)
	}
	for i, by := range []ring.MemberID{memberA, memberB} {
		next := *h.look.State
		next.Recovery = &state.Recovery{By: by, At: time.Unix(int64(i), 0)}
		h.look.State = &next
		h.pass(time.Second)
		for p := range ring.PartitionID(partitionsInTests) {
			if told[p] != i+1 {
				t.Errorf("recovery %d: the vnode of partition %d was told %d times", i+1, p, told[p])
			}
		}
	}
}

// finishes returns the numbers of the moves in each proposal since the last call.
func (h *harness) finishes() (all [][]uint64) {
	for _, p := range taken[Propose](h) {
		all = append(all, p.Command.FinishMoves.Numbers)
	}
	return all
}

// The old owner tries a move until it succeeds, and only then proposes its end, until the cluster state has that.
func TestMoveIsProposedOnceItsDataHasArrived(t *testing.T) {
	h := newQuiet(t, selfOwns)
	move := replica.Move{Number: 4, Partition: 3, From: self, To: memberC}
	h.setMoves(move)
	h.down[memberC] = true
	h.pass(3 * time.Second)
	h.want("attempts while the new owner is down", len(taken[Transfer](h)), 0)

	h.down[memberC], h.err = false, errFailed
	h.pass(3 * time.Second)
	h.want("failed attempts in three seconds", len(taken[Transfer](h)), 3)

	h.hold, h.err = is[Transfer], nil
	h.pass(3 * time.Second)
	h.setMoves(move)
	h.pass(3 * time.Second)
	running := taken[Transfer](h)
	h.want("attempts at a time", len(running), 1)
	h.want("the partition", running[0].Partition, 3)
	h.want("the move", configOf[handoff.MoveConfig](running[0].Op), configOf[handoff.MoveConfig](handoff.NewMove(handoff.MoveConfig{
		Move: move, Replicas: 3, FirstReplicas: 3, Leaves: replica.Leaves(partitionsInTests), Sending: h.machine.config.Sending,
	})))
	h.want("proposals before the data has arrived", h.finishes(), "[]")

	h.release()
	for _, h.err = range []error{errFailed, nil, nil} {
		h.hold = is[Propose]
		h.setMoves(move)
		h.pass(3 * time.Second)
		h.want("proposals", h.finishes(), "[[4]]")
		h.release()
	}
	h.want("attempts after the success", len(taken[Transfer](h)), 0)

	h.setMoves()
	h.pass(time.Second)
	h.setMoves(move) // a recovered log may use the number again
	h.err = errFailed
	h.pass(time.Second)
	h.want("proposals for another move with the same number", h.finishes(), "[]")
}

// A member works only on its own moves, and only on the first move of each partition.
func TestMovesOfOthersAreLeftAlone(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.setMoves(
		replica.Move{Number: 1, Partition: 1, From: memberA, To: memberC},
		replica.Move{Number: 2, Partition: 1, From: self, To: memberA},
		replica.Move{Number: 3, Partition: 2, From: memberC, To: self},
		replica.Move{Number: 4, Partition: 3, From: self, To: memberC, Rebuild: true},
		replica.Move{Number: 5, Partition: 4, From: self, To: memberC},
		replica.Move{Number: 6, Partition: 5, From: self, To: memberC},
	)
	h.pass(2 * tick)
	h.want("moves begun", len(taken[Transfer](h)), 2)
	h.want("proposals", h.finishes(), "[[5 6]]")
}

// A rebuild ends when its vnode says that it is complete. Until then, the vnode is told which owners have answered
// a message of the new ring.
func TestRebuildWaitsForItsVnode(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.setMoves(replica.Move{Number: 4, Partition: 3, From: memberC, To: self, Rebuild: true})
	answers := map[ring.MemberID]replica.Message{memberA: replica.Failure{}, memberB: replica.StatusAnswer{}}
	on(h, 3, func(to ring.MemberID, _ replica.Status) replica.Message { return answers[to] })
	on(h, 3, func(to ring.MemberID, _ replica.OldRingRefused) replica.Message {
		h.want("the vnode that is told", to, self)
		return nil
	})
	h.pass(2 * time.Second)
	answers[self] = replica.StatusAnswer{Incomplete: true}
	h.pass(2 * time.Second)
	h.want("confirmations", taken[replica.OldRingRefused](h), []replica.OldRingRefused{{By: memberB}, {By: memberB}})
	h.hold = is[replica.Status]
	h.pass(3 * time.Second)
	h.want("questions at a time", len(h.held), 1)
	h.want("proposals while the vnode is silent or incomplete", h.finishes(), "[]")
	answers[self] = replica.StatusAnswer{}
	h.release()
	h.pass(tick)
	h.want("proposals", h.finishes(), "[[4]]")
}

// A vnode is told of each move that brought it a slot until it confirms, and is then asked whether it lacks data.
func TestArrivalsAreToldUntilConfirmed(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.machine.config.Pace.Losses = time.Hour
	h.arrive(2, 1, memberB, 3)
	h.arrive(5, 2, self, 4)
	always[replica.TakeSlot](h, 5, nil)
	h.pass(2 * tick)
	h.want("without an answer", taken[replica.TakeSlot](h), "[{Move:4} {Move:4}]")
	h.answer, h.hold = healthy, is[replica.TakeSlot]
	h.pass(time.Second)
	h.arrive(5, 2, self, 9)
	h.pass(time.Second)
	taken[replica.LossStatus](h)
	h.release()
	h.pass(time.Second)
	h.want("with a second move before the answer", taken[replica.TakeSlot](h), "[{Move:4} {Move:9}]")
	h.want("asked for losses", slices.Compact(askedOf[replica.LossStatus](h)), "[5]")
}

// While an owner is down, a slot is only added if its source is fenced already, as it may be after a restart.
func TestNewSlotWaitsForAllOwners(t *testing.T) {
	for isFenced, want := range map[bool]int{false: 0, true: 1} {
		h := newQuiet(t, selfOwns)
		always[replica.FenceStatus](h, 3, replica.FenceStatusAnswer{IsFenced: isFenced})
		h.down[memberA], h.hold = true, is[*handoff.Move]
		h.setMoves(replica.Move{Number: 4, Partition: 3, Slot: 3, From: self, To: memberC, Adds: true})
		h.pass(3 * time.Second)
		h.want("moves while an owner is down", len(h.held), want)
		h.down[memberA] = false
		h.pass(3 * time.Second)
		h.want("moves once it is back", len(h.held), 1)
	}
}
