package upkeep

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// If slots move while a vnode waits for its data, it is compared with the new owners.
func TestLackingVnodesAreComparedWithTheOwnersOfNow(t *testing.T) {
	clusterState := stateOf(t, 1, selfOwns)
	clusterState.Settings.AntiEntropyEvery = 0
	h := newHarness(t, clusterState)
	checked := 0
	h.answer = func(a Ask) replica.Message {
		switch a.Message.(type) {
		case replica.LossStatus:
			if a.Partition == 6 {
				return replica.LossAnswer{Loss: replica.LossMending}
			}
		case replica.CheckTree:
			if checked++; len(h.compared()) > 0 {
				t.Error("compared before its hash tree was checked")
			}
		}
		return healthy(a)
	}
	h.pass(10 * time.Second)
	if got := fmt.Sprint(h.compared()); got != fmt.Sprint(map[ring.PartitionID][]ring.MemberID{6: {memberA, memberB}}) || checked != 1 {
		t.Fatalf("compared with %v, %d checks of trees", got, checked)
	}
	h.did = nil
	next := stateOf(t, 2, func(ring.PartitionID) []ring.MemberID { return []ring.MemberID{self, memberA, memberC} })
	next.Settings.AntiEntropyEvery = 0
	h.look.State = next
	h.pass(10 * time.Second)
	if got := h.compared()[6]; !slices.Contains(got, memberC) || slices.Contains(got, memberB) {
		t.Errorf("after a move it is compared with %v, want A and C", got)
	}
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeWhole, Partition: 6}})
	if s := h.machine.Status(h.now); len(s.Mending) > 0 {
		t.Errorf("a vnode that has all its data again waits for more: %+v", s)
	}
}

// The Merkle trees of a vnode that lost data may lack entries of what is left, so
// that comparisons would not find it. That another owner gave the vnode its data in the meantime changes nothing.
func TestTreesAreCheckedBeforeComparisons(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, selfOwns))
	isCheck := func(a Action) bool {
		ask, ok := a.Do.(Ask)
		_, check := ask.Message.(replica.CheckTree)
		return ok && check
	}
	lost := true
	h.answer = func(a Ask) replica.Message {
		if _, ok := a.Message.(replica.LossStatus); ok && a.Partition == 6 && lost {
			return replica.LossAnswer{Loss: replica.LossMending}
		}
		return healthy(a)
	}
	// The vnode of partition 7 is slow to say whether it lacks data.
	h.hold = func(a Action) bool { ask, ok := a.Do.(Ask); return ok && ask.Partition == 7 || isCheck(a) }
	h.pass(3 * h.look.State.Settings.AntiEntropyEvery)
	lost = false
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeWhole, Partition: 6}})
	held := h.held
	h.held, h.hold = nil, isCheck
	h.carryOut(held)
	h.pass(3 * h.look.State.Settings.AntiEntropyEvery)
	if got := h.compared()[6]; len(got) > 0 || len(h.held) != 1 {
		t.Fatalf("compared with %v, and %d checks, before the trees were checked", got, len(h.held))
	}
	h.release()
	h.pass(3 * h.look.State.Settings.AntiEntropyEvery)
	if got := h.compared()[6]; len(got) != 2 {
		t.Errorf("afterwards it is compared with %v, want A and B", got)
	}
}

func (h *harness) setLoss(p ring.PartitionID, loss replica.Loss) {
	always[replica.LossStatus](h, p, replica.LossAnswer{Loss: loss})
	if loss != replica.LossNone {
		h.step(Noticed{vnode.Notice{Kind: vnode.NoticeIncomplete, Partition: p}})
	}
}

// Vnodes that lack nothing are left alone, until there is a reason to ask them again.
func TestVnodesAreAskedForLossesOnlyWithAReason(t *testing.T) {
	h := newQuiet(t, selfOwns)
	wantRounds := func(after string, rounds int) {
		t.Helper()
		h.pass(10 * h.machine.config.Pace.Losses)
		h.want("questions after "+after, len(askedOf[replica.LossStatus](h)), rounds*partitionsInTests)
	}
	wantRounds("the start", 1)
	wantRounds("nothing", 0)
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeVnodeFailed, Partition: 2}})
	wantRounds("a failure", 1)
	h.arrive(3, 1, memberC, 1)
	wantRounds("a change of owners", 1)
	h.setLoss(2, replica.LossMending)
	wantRounds("a loss", 10)
	always[replica.LossStatus](h, 2, nil)
	wantRounds("no answer", 10)
	h.setLoss(2, replica.LossNone)
	wantRounds("the loss is mended", 1)
}

// The status follows what the vnodes say of their losses. A vnode that does not answer keeps its entry.
func TestStatusListsLosses(t *testing.T) {
	h := newQuiet(t, selfOwns)
	want := func(lists string) {
		t.Helper()
		h.pass(h.machine.config.Pace.Losses)
		h.want("mending and lost", fmt.Sprint(h.status().Mending, h.status().Lost), lists)
	}
	want("[] []")
	for p := range ring.PartitionID(5) {
		h.setLoss(p, replica.LossMending)
	}
	want("[0 1 2 3 4] []")
	h.setLoss(0, replica.LossNone)
	h.setLoss(1, replica.LossStuck)
	always[replica.LossStatus](h, 2, nil)
	h.arrive(3, 0, memberC, 1)
	want("[2 4] [1]")
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeLossAccepted, Partition: 2}})
	want("[4] [1]")
}

// A vnode that lacks data is compared with the owners that are up: again soon after a failure, and rarely after a
// success. A failed check of its Merkle trees does not prevent that.
func TestRefillsArePaced(t *testing.T) {
	h := newQuiet(t, othersOwn)
	pace := h.machine.config.Pace
	h.arrive(6, 2, self, 1)
	h.setLoss(6, replica.LossStuck)
	always[replica.CheckTree](h, 6, replica.Failure{Err: replica.Errorf(replica.KindStorage, "the disk has failed")})
	h.down[memberA], h.err = true, errFailed
	h.pass(3 * pace.Refill)
	all := taken[*handoff.Session](h)
	h.want("failed comparisons", len(all), 3)
	h.wantSession(all[0], handoff.SessionConfig{Partition: 6, Peer: memberB, SelfSlot: 2, PeerSlot: 1})
	h.err = nil
	h.pass(2 * pace.Stuck)
	h.want("successful comparisons", len(taken[Transfer](h)), 2)
	h.arrive(6, 2, memberC, 2)
	h.hold = is[replica.LossStatus]
	h.pass(pace.Stuck)
	h.want("comparisons after the slot has gone", len(taken[Transfer](h)), 0)
}

// The check after a loss goes on at the page that has failed, and no comparison begins meanwhile. It gives up in the end.
func TestCheckAfterALossRetriesAPage(t *testing.T) {
	staleRing := replica.Failure{Err: replica.Errorf(replica.KindStaleRing, "the owners have changed")}
	diskFailure := replica.Failure{Err: replica.Errorf(replica.KindStorage, "the disk has failed")}
	for name, c := range map[string]struct {
		failure               replica.Message
		failures, secondPages int
		abandoned             []ring.PartitionID
	}{
		"a change of the ring": {staleRing, 1, 2, nil},
		"a slow disk":          {nil, lossCheckRetries, lossCheckRetries + 1, nil},
		"never an answer":      {nil, 100, lossCheckRetries + 1, []ring.PartitionID{6}},
		"a failed disk":        {diskFailure, 100, 1, []ring.PartitionID{6}},
	} {
		h := newQuiet(t, selfOwns)
		var abandoned []ring.PartitionID
		h.machine.config.OnCheckAbandoned = func(p ring.PartitionID, _ error) { abandoned = append(abandoned, p) }
		firstPages, secondPages := 0, 0
		on(h, 6, func(_ ring.MemberID, m replica.CheckTree) replica.Message {
			h.want(name+": comparisons during the check", len(h.compared()[6]), 0)
			if !m.Started {
				firstPages++
				return replica.CheckAnswer{Checked: 1, Last: keyOf("1")}
			}
			secondPages++
			if secondPages <= c.failures {
				return c.failure
			}
			return replica.CheckAnswer{Done: true}
		})
		h.setLoss(6, replica.LossMending)
		h.pass(time.Minute)
		h.want(name+": first and second pages", []int{firstPages, secondPages}, []int{1, c.secondPages})
		h.want(name+": is compared", len(h.compared()[6]) > 0, true)
		h.want(name+": abandoned checks", abandoned, c.abandoned)
	}
}

// A page of leaf sums is retried too, and only after a pause that lets a change of the ring pass.
func TestCheckAfterALossPausesBeforeARetry(t *testing.T) {
	h := newQuiet(t, selfOwns)
	var pages []replica.CheckHashes
	on(h, 6, func(_ ring.MemberID, m replica.CheckHashes) replica.Message {
		pages = append(pages, m)
		if len(pages) == 1 {
			return nil
		}
		return replica.CheckAnswer{Done: true}
	})
	pause := Pause{For: h.machine.config.Pace.Losses}
	h.hold = func(a Action) bool { return a.Do == any(pause) }
	h.setLoss(6, replica.LossMending)
	h.pass(time.Minute)
	h.want("pages before the pause has ended", len(pages), 1)

	h.release()
	if len(pages) < 2 {
		t.Fatal("the page was not retried")
	}
	h.want("the page after the pause", pages[1], pages[0])
}

// Each page waits for a sync, and the vnode fetches its lost data only after the last one.
func TestAnEmptyTreeIsCheckedInOnePage(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.machine.config.Leaves = 4096
	h.setLoss(6, replica.LossMending)
	h.pass(time.Minute)
	h.want("pages of four classes", len(askedOf[replica.CheckHashes](h)), 4)
}

// A check covers every page of records, and every leaf of every class. If any message fails, so does the check.
func TestCheckTreeCoversEverything(t *testing.T) {
	want := []replica.Message{replica.CheckTree{Limit: 2}, replica.CheckTree{Limit: 2, Started: true, After: keyOf("1")}, replica.CheckTree{Limit: 2, Started: true, After: keyOf("2")}}
	for class := 1; class <= 4; class++ {
		for _, r := range []replica.LeafRange{{To: 5}, {From: 2, To: 5}, {From: 4, To: 5}} {
			want = append(want, replica.CheckHashes{Class: class, Range: r, Limit: 2})
		}
	}
	for failAt := 1; failAt <= len(want)+1; failAt++ {
		h := newQuiet(t, selfOwns)
		h.machine.config.Leaves, h.machine.config.Pages.Check = 5, 2
		h.pass(tick)
		var asked []replica.Message
		on(h, 6, func(_ ring.MemberID, m replica.Message) replica.Message {
			asked = append(asked, m)
			k := keyOf(fmt.Sprint(len(asked)))
			switch n := len(asked); {
			case n == failAt:
				return nil
			case n <= 3:
				return replica.CheckAnswer{Checked: 2, Keys: []replica.Key{k}, Last: k, Done: n == 3}
			}
			leaves := m.(replica.CheckHashes).Range
			return replica.CheckAnswer{Keys: []replica.Key{k}, Hashes: 1, LeavesLeft: 5 - min(leaves.From+2, 5)}
		})
		var reports []any
		h.step(CheckTree{Partition: 6, Then: func(r TreeReport, err error) {
			reports = append(reports, r.Records, len(r.Wrong), r.Hashes, err != nil)
		}})
		good := failAt - 1
		h.want("the messages", asked, want[:min(failAt, len(want))])
		h.want("records, wrong keys, wrong sums, failure", reports, []any{2 * min(good, 3), good, max(good-3, 0), good < len(want)})
	}
}

// Vnodes are asked for losses once in Pace.Losses, and the comparison with the second owner follows the first at once.
func TestRefillGoesOnWithTheNextOwner(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.setLoss(6, replica.LossMending)
	h.hold = is[Transfer]
	h.pass(time.Second)
	h.release()
	h.pass(tick)
	h.want("compared with", h.compared()[6], []ring.MemberID{memberA, memberB})
	h.want("questions", len(askedOf[replica.LossStatus](h)), partitionsInTests)
}

// Moves may take hours, during which the lost data would have too few copies.
func TestRefillDoesNotWaitForMoves(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.change(func(s *state.State) { s.Settings.TransferConcurrency = 1 })
	h.hold = is[Transfer]
	h.setMoves(replica.Move{Number: 4, Partition: 3, From: self, To: memberC})
	h.pass(tick)
	h.want("moves", len(taken[*handoff.Move](h)), 1)
	h.setLoss(6, replica.LossMending)
	h.pass(2 * h.machine.config.Pace.Losses)
	h.want("comparisons", len(taken[*handoff.Session](h)), 1)
}
