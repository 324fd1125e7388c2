package upkeep

import (
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A partition is compared with one other owner at a time, and
// no comparison is forgotten for that.
func TestBusyPartitionsAreComparedLater(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, selfOwns))
	h.hold = func(a Action) bool { _, ok := a.Do.(Transfer); return ok }
	h.pass(2 * h.look.State.Settings.AntiEntropyEvery)
	running := make(map[ring.PartitionID]bool)
	for _, a := range h.held {
		p := a.Do.(Transfer).Partition
		if running[p] {
			t.Fatalf("partition %d is compared twice at the same time", p)
		}
		running[p] = true
	}
	if n := h.look.State.Settings.TransferConcurrency; len(running) != n {
		t.Fatalf("%d comparisons at once, want %d", len(running), n)
	}
	h.release()
	h.pass(3 * h.look.State.Settings.AntiEntropyEvery)
	for p := range ring.PartitionID(partitionsInTests) {
		if got := h.compared()[p]; len(got) != 2 {
			t.Errorf("partition %d is compared with %v, want A and B", p, got)
		}
	}
}

// comparisons counts the comparisons of p with a peer since the last call.
func (h *harness) comparisons(p ring.PartitionID, peer ring.MemberID) (n int) {
	for _, x := range taken[*handoff.Session](h) {
		if x.Progress().Partition == p && x.Progress().To == peer {
			n++
		}
	}
	return n
}

// The outcome of a comparison decides when the next one begins, and whether the status counts it as a success.
func TestComparisonsArePacedByTheirOutcome(t *testing.T) {
	for _, c := range []struct {
		name      string
		arrange   func(*harness)
		perMinute int
	}{
		{"agreed", func(*harness) {}, 1},
		{"failed", func(h *harness) { always[replica.BeginSession](h, 5, nil) }, 12},
		{"a key was left out", func(h *harness) { h.corruptAtPeers(5) }, 12},
		{"busy", func(h *harness) {
			always[replica.BeginSession](h, 5, replica.Failure{Err: replica.Errorf(replica.KindOverloaded, "busy")})
		}, 60},
		{"the peer is down", func(h *harness) { h.down[memberC] = true }, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHarness(t, stateOf(t, 1, othersOwn))
			h.arrive(5, 1, self, 1)
			h.runOps = true
			c.arrange(h)
			h.pass(time.Minute)
			h.begun = nil
			h.pass(time.Minute)
			h.want("comparisons in a minute", h.comparisons(5, memberC), c.perMinute)
			h.want("the status shows a success", h.status().OldestCompare < 2*time.Minute, c.name == "agreed")
		})
	}
}

// The schedule follows the setting, the ring, the bucket types, and which members are up.
func TestScheduleFollowsTheCluster(t *testing.T) {
	h := newQuiet(t, selfOwns)
	want := func(what string, p ring.PartitionID, peer ring.MemberID, n int) {
		t.Helper()
		h.pass(time.Minute)
		h.want(what, h.comparisons(p, peer), n)
	}
	want("turned off", 5, memberA, 0)
	h.change(func(s *state.State) { s.Settings.AntiEntropyEvery = time.Minute })
	want("turned on", 5, memberA, 1)
	h.down[memberA] = true
	want("an owner that is down", 5, memberA, 0)
	h.down[memberA] = false
	want("an owner that was down when it was due", 5, memberA, 1)
	h.arrive(4, 1, memberC, 1)
	want("a new owner", 4, memberC, 1)
	h.change(func(s *state.State) { s.Settings.AntiEntropyEvery = time.Hour })
	h.down[memberA] = true
	want("a longer interval", 5, memberB, 0)
	h.down[memberA] = false
	want("an owner that is back", 5, memberA, 1)
	h.addType(replica.NewBucketTypeEverywhere("all", 3))
	want("a new copy", 5, memberC, 1)
	h.arrive(6, 0, memberC, 2)
	h.arrive(6, 1, self, 3)
	want("a copy, at the second owner", 6, memberA, 0)
	h.down[memberC] = true
	want("a copy, while the first owner is down", 6, memberA, 1)
	h.setLeaving(memberA)
	h.want("members with copies", CopyHolders(h.look.State), []ring.MemberID{self, memberB, memberC})
}

// A comparison that an operator asks for is made as asked and reports its end. A second one of the same partition
// is refused meanwhile.
func TestComparisonOnRequest(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.addType(replica.NewBucketTypeEverywhere("all", 3))
	h.pass(tick)
	var ends []any
	c := Compare{Pair: handoff.Pair{Partition: 5, Peer: memberC, Copy: true}, BucketType: "all", Then: func(p handoff.Progress, busy bool, err error) {
		ends = append(ends, []any{p.Partition, busy, err != nil})
	}}
	h.hold, h.err = is[Transfer], errFailed
	h.step(c)
	h.step(c)
	h.step(c)
	h.release()
	h.err = nil
	h.step(c)
	h.want("partition, busy, failed", ends, "[[0 true true] [0 true true] [5 false true] [5 false false]]")
	h.wantSession(taken[*handoff.Session](h)[0], handoff.SessionConfig{
		Partition: 5, Peer: memberC, PeerSlot: 3, BucketType: "all", Class: 4, SecondLook: handoff.SecondLook,
	})
}
