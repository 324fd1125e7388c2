package upkeep

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// A vnode that is busy, or whose disk fails for a moment, refuses what the machine asks
// it. Every kind of search begins again later.
func TestSearchesGoOnAfterARefusal(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, selfOwns))
	asked := make(map[string]int)
	refuse := true
	h.answer = func(a Ask) replica.Message {
		asked[fmt.Sprintf("%T", a.Message)]++
		if refuse {
			return replica.Failure{Err: replica.Errorf(replica.KindOverloaded, "the mailbox is full")}
		}
		return healthy(a)
	}
	h.pass(5 * time.Minute)
	searches := []replica.Message{replica.LossStatus{}, replica.HintCount{}, replica.Reap{}, replica.Expired{}}
	for _, m := range searches {
		if name := fmt.Sprintf("%T", m); asked[name] <= partitionsInTests {
			t.Errorf("%s was asked %d times in five minutes of refusals, by %d vnodes", name, asked[name], partitionsInTests)
		}
	}
	clear(asked)
	refuse = false
	h.pass(5 * time.Minute)
	for _, m := range searches {
		if name := fmt.Sprintf("%T", m); asked[name] < partitionsInTests {
			t.Errorf("%s was asked %d times after the refusals, by %d vnodes", name, asked[name], partitionsInTests)
		}
	}
}

// No search begins a second time while a vnode is slow to answer the first.
func TestSearchesDontOverlap(t *testing.T) {
	for _, hold := range []func(Action) bool{is[replica.LossStatus], is[replica.CheckTree], is[replica.HintCount], is[replica.Reap], is[replica.Expired], is[replica.Leftovers]} {
		h := newQuiet(t, selfOwns)
		h.arrive(5, 0, memberC, 1)
		h.setLoss(6, replica.LossMending)
		h.hold = hold
		h.pass(3 * time.Minute)
		if len(h.held) != 1 {
			t.Errorf("want one question under way: %#v", h.held)
		}
	}
}

// Every kind of transfer keeps to transfer_concurrency, or to a quarter of it under overload. The rest follows later.
func TestTransfersAreLimited(t *testing.T) {
	for name, add := range map[string]func(*harness, ring.PartitionID){
		"moves": func(h *harness, p ring.PartitionID) {
			h.setMoves(append(h.look.State.Moves, replica.Move{Number: uint64(p) + 1, Partition: p, From: self, To: memberC})...)
		},
		"hints":    func(h *harness, p ring.PartitionID) { h.keepHints(p, 0, 1, 0) },
		"restores": func(h *harness, p ring.PartitionID) { h.damage(p, keyOf("k")) },
		"refills":  func(h *harness, p ring.PartitionID) { h.setLoss(p, replica.LossMending) },
	} {
		for _, c := range []struct {
			setting, want int
			overloaded    bool
		}{{3, 3, false}, {8, 2, true}, {3, 1, true}} {
			h := newQuiet(t, selfOwns)
			h.look.State.Settings.TransferConcurrency, h.look.Overloaded = c.setting, c.overloaded
			for p := range ring.PartitionID(partitionsInTests) {
				add(h, p)
			}
			h.hold = is[Transfer]
			h.pass(time.Second)
			h.want(name+" at a time", len(h.held), c.want)
			h.release()
			h.pass(5 * time.Second)
			served := make(map[ring.PartitionID]bool)
			for _, transfer := range taken[Transfer](h) {
				served[transfer.Partition] = true
			}
			h.want(name+" in the end", len(served), partitionsInTests)
		}
	}
}

func TestNothingWaitsBehindLongComparisons(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, selfOwns))
	h.hold = is[Transfer]
	h.pass(2 * time.Minute)
	h.want("comparisons", len(taken[Transfer](h)), h.look.State.Settings.TransferConcurrency)
	h.setMoves(replica.Move{Number: 1, Partition: 1, From: self, To: memberC})
	h.damage(2, keyOf("k"))
	h.keepHints(3, 0, 1, 0)
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeHintStored, Partition: 3}})
	h.pass(2 * h.look.State.Settings.HintEvery)
	var kinds []any
	for _, transfer := range taken[Transfer](h) {
		kinds = append(kinds, transfer.Op.Progress().Kind)
	}
	h.want("further transfers", kinds, "[move restore hints]")
}

// The vnodes wait for the slowest of the sites that send a type, and for no other site.
func TestHeardUpTo(t *testing.T) {
	h := newQuiet(t, selfOwns)
	linked := func(receives bool, seconds int64) state.LinkedType {
		return state.LinkedType{
			Direction: state.Direction{Sends: true, Receives: receives},
			Progress:  state.LinkProgress{Incoming: state.FlowProgress{CaughtUp: time.Unix(seconds, 0)}, Outgoing: state.FlowProgress{CaughtUp: time.Unix(seconds, 0)}},
		}
	}
	h.look.State.Links = map[string]state.Link{
		"standby": {Types: map[string]state.LinkedType{"a": linked(false, 1), "c": linked(false, 1)}},
		"slow":    {Types: map[string]state.LinkedType{"a": linked(true, 2), "b": {Direction: state.Direction{Receives: true}}}},
		"quick":   {Types: map[string]state.LinkedType{"a": linked(true, 3), "b": linked(true, 3)}},
	}
	h.want("heard", ForVnodes(h.look.State, self).HeardUpTo, map[string]time.Time{"a": time.Unix(2, 0), "b": {}})
}

// A rival may come through a third site, which drops it only if it has got the tombstone.
func TestHeardUpToWaitsForWhatIsSent(t *testing.T) {
	h := newQuiet(t, selfOwns)
	progress := state.LinkProgress{Incoming: state.FlowProgress{CaughtUp: time.Unix(9, 0)}, Outgoing: state.FlowProgress{CaughtUp: time.Unix(1, 0)}}
	linked := func(sends, receives bool) state.LinkedType {
		return state.LinkedType{Direction: state.Direction{Sends: sends, Receives: receives}, Progress: progress}
	}
	h.look.State.Links = map[string]state.Link{
		"before": {Types: map[string]state.LinkedType{"circle": linked(false, true), "island": linked(true, true), "pulled": linked(false, true)}},
		"after":  {Types: map[string]state.LinkedType{"circle": linked(true, false)}},
	}
	want := map[string]time.Time{"circle": time.Unix(1, 0), "island": time.Unix(1, 0), "pulled": time.Unix(9, 0)}
	h.want("heard", ForVnodes(h.look.State, self).HeardUpTo, want)
}

// The vnodes get every part of the cluster state that they need.
func TestInstalled(t *testing.T) {
	h := newQuiet(t, selfOwns)
	if got := ForVnodes(h.look.State, self); got.Leaving {
		t.Errorf("a member that stays: %+v", got)
	}
	h.setLeaving(self)
	h.addType(replica.NewBucketTypeEverywhere("all", 3))
	h.addType(replica.BucketType{Name: "counters", N: 2, Data: replica.DataType{Kind: crdt.Counter}})
	h.addType(replica.BucketType{Name: "sets", N: 3, Data: replica.DataType{Kind: crdt.Set}})
	h.addType(replica.BucketType{Name: "newest", N: 1, LastWriteWins: true})
	h.setMoves(replica.Move{Number: 1, Partition: 3}, replica.Move{Number: 2, Partition: 3}, replica.Move{Number: 3, Partition: 4, Rebuild: true})
	s := h.look.State
	s.Settings = state.Settings{HintBytesMax: 1, OnceWindow: 2, OnceIDsMax: 3, OnceRecordsMax: 4}
	h.want("installed", ForVnodes(s, self), vnode.Installed{
		Ring: s.Ring, Moves: map[ring.PartitionID]replica.Move{3: s.Moves[0], 4: s.Moves[2]}, Leaving: true,
		BucketTypes: s.BucketTypes, HintBytesMax: 1, OnceWindow: 2, OnceIDsMax: 3, OnceRecordsMax: 4, Members: hashOfMembers(s),
	})
}
