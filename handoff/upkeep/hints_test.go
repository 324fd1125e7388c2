package upkeep

import (
	"maps"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// The machine finds hints from before the start, even if a vnode does not answer at first.
// It also finds hints that are stored while it counts.
func TestHintsAreFoundWheneverTheyCome(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, othersOwn))
	hints, silent := make(map[ring.PartitionID]int64), true
	h.answer = func(a Ask) replica.Message {
		if a.Message == replica.Message(replica.HintCount{}) {
			if silent {
				return nil
			}
			return replica.HintCountAnswer{Count: []int64{0, hints[a.Partition], 0}, Bytes: make([]int64, 3)}
		}
		return healthy(a)
	}
	delivered := func() map[ring.PartitionID]bool {
		out := make(map[ring.PartitionID]bool)
		for _, a := range h.did {
			if transfer, ok := a.(Transfer); ok && transfer.Op.Progress().Kind == handoff.KindHints {
				out[transfer.Partition] = true
			}
		}
		h.did = nil
		return out
	}
	hints[2] = 1
	h.pass(time.Minute)
	silent = false
	h.pass(time.Minute)
	if got := delivered(); !maps.Equal(got, map[ring.PartitionID]bool{2: true}) {
		t.Fatalf("of an earlier process, hints are delivered for %v, want 2", got)
	}
	// The vnode counts before it stores another hint, and its answer comes after the notice.
	hints[2] = 0
	h.pass(time.Minute)
	h.hold = func(a Action) bool {
		ask, ok := a.Do.(Ask)
		return ok && ask.Message == replica.Message(replica.HintCount{})
	}
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeHintStored, Partition: 4}})
	h.pass(time.Minute)
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeHintStored, Partition: 4}})
	h.release()
	hints[4] = 1
	h.pass(time.Minute)
	if got := delivered(); !got[4] {
		t.Error("a hint that was stored while hints were counted is never delivered")
	}
}

// keepHints sets how many hints, of ten bytes each, the vnode of p keeps for each slot.
func (h *harness) keepHints(p ring.PartitionID, count ...int64) {
	a := replica.HintCountAnswer{Count: count, Leaving: true}
	for _, n := range count {
		a.Bytes = append(a.Bytes, 10*n)
	}
	always[replica.HintCount](h, p, a)
}

// Hints go to the present owner of their slot as soon as it is up, one delivery at a time, until none are left.
func TestHintsGoToTheOwnerOfTheirSlot(t *testing.T) {
	h := newQuiet(t, othersOwn)
	every := h.look.State.Settings.HintEvery
	wantDeliveries := func(n, slot int, to ring.MemberID) {
		t.Helper()
		all := taken[*handoff.Delivery](h)
		h.want("deliveries", len(all), n)
		for _, d := range all {
			h.want("the delivery", d.Progress(), handoff.Progress{Kind: handoff.KindHints, Partition: 5, Slot: slot, From: self, To: to})
		}
	}
	h.keepHints(5, 2, 0, 3)
	h.keepHints(6, 1, 0, 0)
	h.down[memberA], h.down[memberC] = true, true
	h.pass(every + time.Second)
	wantDeliveries(0, 0, self)
	h.want("the status", h.status(), Status{Hints: 6, HintBytes: 60, Hinted: []ring.PartitionID{5, 6}})
	for _, a := range taken[Ask](h) {
		h.want("only hints are counted by the fallback", a.Fallback, is[replica.HintCount](Action{Do: a}))
	}

	h.down[memberC], h.err = false, errFailed
	h.pass(time.Second)
	wantDeliveries(1, 2, memberC)
	h.pass(2 * every)
	wantDeliveries(2, 2, memberC)

	h.arrive(5, 2, self, 1)
	h.down[self], h.hold = true, is[Transfer] // a member has no connection to itself
	h.pass(3 * every)
	wantDeliveries(1, 2, self)
	h.keepHints(5, 0, 0, 0)
	h.release()
	h.want("hints after the delivery", h.status().Hints, 1)
	h.begun = nil
	h.pass(every)
	h.want("partitions that are still counted", askedOf[replica.HintCount](h), "[6]")
}

// The slots of one partition are served independently of each other.
func TestHintsOfAllSlotsAreDelivered(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.keepHints(5, 1, 1, 1, 1) // a recovery has taken the fourth slot back
	h.hold = is[Transfer]
	h.pass(time.Second)
	h.want("deliveries", len(h.held), 4)
}

// A slot waits for its delivery once, however often its hints are counted while there is no room for a transfer.
func TestWaitingDeliveriesDontPileUp(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.change(func(s *state.State) { s.Settings.TransferConcurrency = 1 })
	h.keepHints(5, 1, 1, 0)
	h.hold = is[Transfer]
	h.pass(10 * h.look.State.Settings.HintEvery)
	h.keepHints(5, 0, 0, 0)
	taken[*handoff.Delivery](h)
	h.release()
	h.pass(time.Second)
	h.want("deliveries that waited", len(taken[*handoff.Delivery](h)), 2)
}

// A lower hint_every applies at once, and not only when the former interval has passed.
func TestLoweredHintEveryAppliesAtOnce(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.change(func(s *state.State) { s.Settings.HintEvery = time.Hour })
	h.keepHints(5, 1, 0, 0)
	h.pass(time.Minute)
	h.want("deliveries with the long interval", len(taken[*handoff.Delivery](h)), 1)
	h.change(func(s *state.State) { s.Settings.HintEvery = time.Minute })
	h.pass(90 * time.Second)
	h.want("deliveries with the short interval", len(taken[*handoff.Delivery](h)), 1)
}
