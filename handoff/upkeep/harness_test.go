package upkeep

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const partitionsInTests = 8

var self, memberA, memberB, memberC = ring.MemberID{1}, ring.MemberID{2}, ring.MemberID{3}, ring.MemberID{4}

// harness carries out the actions of one member's machine at once.
type harness struct {
	t       *testing.T
	machine *Machine
	now     time.Time
	look    Look
	down    map[ring.MemberID]bool

	// answer is what vnodes answer; nil is no answer.
	answer func(Ask) replica.Message
	// hold selects the actions that don't end yet. They wait in held.
	hold func(Action) bool
	held []Action
	// did has the actions that have ended, in order, except for asks.
	did []any
	err error // the result of all actions but asks
	// runOps makes the harness run the op of each Transfer against answer, instead of ending it with err.
	runOps bool
	// begun has every action that the machine has returned.
	begun []any
}

func newHarness(t *testing.T, clusterState *state.State) *harness {
	h := &harness{t: t, now: time.Unix(1_000_000, 0), down: make(map[ring.MemberID]bool)}
	c := DefaultConfig()
	c.Self, c.Random, c.Sending = self, func() float64 { return 0.5 }, handoff.Sending{Throttle: free{}}
	h.machine = New(c)
	h.look = Look{State: clusterState, Up: func(id ring.MemberID) bool { return !h.down[id] }, ExpiredBy: func() (time.Time, bool) { return h.now, true }}
	h.answer = healthy
	h.hold = func(Action) bool { return false }
	t.Cleanup(func() {
		m := h.machine
		running := []bool{m.arrivals.notifying, m.moves.proposing, len(m.former.inProgress) > 0, m.former.reclaiming, m.losses.asking, m.hints.counting, len(m.reaping.running) > 0, m.sweeping.running, m.leaving.running}
		if len(h.held) == 0 && slices.Contains(running, true) {
			t.Errorf("all actions have ended, but some work still counts as running: %v", running)
		}
		if len(m.open) != len(h.held) || len(h.held) == 0 && (m.transfers != 0 || len(m.antiEntropy.inProgress) > 0) {
			t.Errorf("%d actions are held, but the machine waits for %d and counts %d transfers", len(h.held), len(m.open), m.transfers)
		}
	})
	return h
}

type free struct{}

func (free) Take(time.Time, int) time.Duration { return 0 }

// healthy is what vnodes answer that have all their data and nothing else.
func healthy(a Ask) replica.Message {
	switch a.Message.(type) {
	case replica.TakeSlot:
		return replica.BeginMoveAnswer{}
	case replica.Status, replica.BeginSession:
		return replica.StatusAnswer{Incarnation: 1}
	case replica.AddSeen:
		return replica.AddSeenAnswer{}
	case replica.LossStatus:
		return replica.LossAnswer{}
	case replica.HintCount:
		return replica.HintCountAnswer{Count: make([]int64, 3), Bytes: make([]int64, 3), Leaving: true}
	case replica.Leftovers:
		return replica.LeftoversAnswer{}
	case replica.DropLeftovers:
		return replica.DropLeftoversAnswer{}
	case replica.Surplus:
		return replica.SurplusAnswer{}
	case replica.DropSurplus:
		return replica.DropSurplusAnswer{}
	case replica.Reap:
		return replica.ReapAnswer{Done: true}
	case replica.CheckTree:
		return replica.CheckAnswer{Done: true}
	case replica.CheckHashes:
		return replica.CheckAnswer{}
	case replica.Expired:
		return replica.ExpiredAnswer{}
	}
	return nil
}

func (h *harness) step(e Event) { h.carryOut(h.take(e)) }

// take steps the machine and records the actions that it returns.
func (h *harness) take(e Event) []Action {
	actions := h.machine.Step(h.now, e)
	for _, a := range actions {
		h.begun = append(h.begun, a.Do)
	}
	if len(h.begun) > 200_000 {
		h.t.Fatalf("the machine does not stop: %+v", actions)
	}
	return actions
}

func (h *harness) carryOut(actions []Action) {
	for len(actions) > 0 {
		a := actions[0]
		actions = actions[1:]
		if h.hold(a) {
			h.held = append(h.held, a)
			continue
		}
		actions = append(actions, h.end(a)...)
	}
}

// end carries out an action, and returns what comes of it.
func (h *harness) end(a Action) []Action {
	if ask, ok := a.Do.(Ask); ok {
		return h.take(Done{ID: a.ID, Answer: h.answer(ask)})
	}
	h.did = append(h.did, a.Do)
	if do, ok := a.Do.(ScrubTables); ok {
		do.Record.Tables.IsDone = true
		return h.take(Done{ID: a.ID, Scrub: do.Record})
	}
	if transfer, ok := a.Do.(Transfer); ok && h.runOps {
		return h.take(Done{ID: a.ID, Err: h.run(transfer)})
	}
	return h.take(Done{ID: a.ID, Err: h.err})
}

// release lets the actions that were held end.
func (h *harness) release() {
	held := h.held
	h.held, h.hold = nil, func(Action) bool { return false }
	h.carryOut(held)
}

// pass has the machine look for what is due, now and then, for a while.
func (h *harness) pass(d time.Duration) {
	for end := h.now.Add(d); h.now.Before(end); h.now = h.now.Add(250 * time.Millisecond) {
		h.step(h.look)
	}
}

// compared are the owners that this member's vnodes were compared with, by partition.
func (h *harness) compared() map[ring.PartitionID][]ring.MemberID {
	out := make(map[ring.PartitionID][]ring.MemberID)
	for _, a := range h.did {
		if transfer, ok := a.(Transfer); ok {
			if p := transfer.Op.Progress(); p.Kind == handoff.KindAntiEntropy && !slices.Contains(out[p.Partition], p.To) {
				out[p.Partition] = append(out[p.Partition], p.To)
			}
		}
	}
	return out
}

// stateOf returns a cluster state in which the partitions have owners.
func stateOf(t *testing.T, number uint64, owners func(ring.PartitionID) []ring.MemberID) *state.State {
	t.Helper()
	r, err := ring.New(ring.Config{Seed: 1, Partitions: partitionsInTests, Replicas: 3})
	if err != nil {
		t.Fatal(err)
	}
	slots := make([][]ring.MemberID, partitionsInTests)
	for p := range slots {
		slots[p] = owners(ring.PartitionID(p))
	}
	if r, err = r.WithSlots(ring.Epoch{Generation: 1, Number: number}, slots); err != nil {
		t.Fatal(err)
	}
	s := &state.State{Version: number, Ring: r, Settings: state.DefaultSettings(), Members: make(map[ring.MemberID]state.Member)}
	for _, id := range []ring.MemberID{self, memberA, memberB, memberC} {
		s.Members[id] = state.Member{ID: id, Role: state.RoleStorage, Placed: true}
	}
	t1 := replica.NewBucketType(replica.DefaultBucketType, 3)
	s.BucketTypes = map[string]replica.BucketType{t1.Name: t1}
	return s
}

func selfOwns(ring.PartitionID) []ring.MemberID  { return []ring.MemberID{self, memberA, memberB} }
func othersOwn(ring.PartitionID) []ring.MemberID { return []ring.MemberID{memberA, memberB, memberC} }

// tick is the time between two Looks in pass.
const tick = 250 * time.Millisecond

var errFailed = errors.New("the action failed")

func keyOf(name string) replica.Key { return replica.Key{Type: "default", Bucket: "b", Key: name} }

// newQuiet returns a harness whose machine schedules no periodic comparisons.
func newQuiet(t *testing.T, owners func(ring.PartitionID) []ring.MemberID) *harness {
	clusterState := stateOf(t, 1, owners)
	clusterState.Settings.AntiEntropyEvery = 0
	return newHarness(t, clusterState)
}

// change replaces the cluster state by an edited copy. The machine sees it at the next Look.
func (h *harness) change(edit func(*state.State)) {
	next := *h.look.State
	next.Members, next.BucketTypes = maps.Clone(next.Members), maps.Clone(next.BucketTypes)
	next.Version++
	edit(&next)
	h.look.State = &next
}

func (h *harness) setMoves(moves ...replica.Move) { h.change(func(s *state.State) { s.Moves = moves }) }

func (h *harness) addType(t replica.BucketType) {
	h.change(func(s *state.State) { s.BucketTypes[t.Name] = t })
}

func (h *harness) setLeaving(id ring.MemberID) {
	h.change(func(s *state.State) {
		m := s.Members[id]
		m.Leaving = true
		s.Members[id] = m
	})
}

// arrive gives a slot to a new owner, by the move with the given number.
func (h *harness) arrive(p ring.PartitionID, slot int, owner ring.MemberID, number uint64) {
	h.change(func(s *state.State) {
		var err error
		epoch := ring.Epoch{Generation: 1, Number: s.Ring.Epoch().Number + 1}
		if s.Ring, err = s.Ring.WithArrivals(epoch, []ring.Arrived{{Slot: ring.Slot{Partition: p, Index: slot}, Owner: owner, Number: number}}); err != nil {
			h.t.Fatal(err)
		}
	})
}

// on makes the vnodes of partition p answer messages of type M with the result of f.
func on[M replica.Message](h *harness, p ring.PartitionID, f func(to ring.MemberID, m M) replica.Message) {
	before := h.answer
	h.answer = func(a Ask) replica.Message {
		if m, ok := a.Message.(M); ok && a.Partition == p {
			return f(a.To, m)
		}
		return before(a)
	}
}

// always is like on, with a fixed answer.
func always[M replica.Message](h *harness, p ring.PartitionID, answer replica.Message) {
	on(h, p, func(ring.MemberID, M) replica.Message { return answer })
}

// as returns the action, its message or its op, whichever is a T.
func as[T any](do any) (T, bool) {
	if t, ok := do.(T); ok {
		return t, true
	}
	switch a := do.(type) {
	case Ask:
		do = a.Message
	case Transfer:
		do = a.Op
	}
	t, ok := do.(T)
	return t, ok
}

// is reports whether an action, its message or its op is a T.
func is[T any](a Action) bool {
	_, ok := as[T](a.Do)
	return ok
}

// taken returns the actions, messages or ops of type T, and removes them from h.begun.
func taken[T any](h *harness) (all []T) {
	h.begun = slices.DeleteFunc(h.begun, func(do any) bool {
		t, ok := as[T](do)
		if ok {
			all = append(all, t)
		}
		return ok
	})
	return all
}

// askedOf returns the partitions that were sent an M, in order, and removes these asks from h.begun.
func askedOf[M replica.Message](h *harness) (all []ring.PartitionID) {
	for _, do := range h.begun {
		if _, ok := as[M](do); ok {
			all = append(all, do.(Ask).Partition)
		}
	}
	taken[M](h)
	return all
}

// want fails the test unless the two values print alike.
func (h *harness) want(what string, got, want any) {
	h.t.Helper()
	if g, w := fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want); g != w {
		h.t.Fatalf("%s:\n got %s\nwant %s", what, g, w)
	}
}

func (h *harness) status() Status { return h.machine.Status(h.now) }

// configOf prints the configuration, of type C, that an op was made with.
func configOf[C any](op handoff.Op) string {
	for field, value := range reflect.ValueOf(op).Elem().Fields() {
		if field.Type == reflect.TypeFor[C]() {
			return fmt.Sprintf("%+v", value)
		}
	}
	panic("the op has no such configuration")
}

// wantSession fails the test unless x was made with c, and with what all sessions of the member share.
func (h *harness) wantSession(x *handoff.Session, c handoff.SessionConfig) {
	h.t.Helper()
	c.Self, c.Replicas, c.Leaves, c.Sending = self, 3, replica.Leaves(partitionsInTests), h.machine.config.Sending
	c.FirstReplicas = c.Replicas
	h.want("the session", configOf[handoff.SessionConfig](x), configOf[handoff.SessionConfig](handoff.NewSession(c)))
}

// run steps the op of a transfer to its end.
func (h *harness) run(t Transfer) error {
	now := h.now
	for events := []replica.Event{replica.Begin{}}; ; events = events[1:] {
		fx := t.Op.Step(now, events[0])
		if fx.Err != nil {
			return fx.Err
		}
		if fx.Finished {
			return nil
		}
		for _, s := range fx.Sends {
			events = append(events, replica.Answer{Seq: s.Seq, Message: h.answer(Ask{To: s.To, Partition: t.Partition, Message: s.Message})})
		}
		if !fx.Tick.IsZero() {
			now, events = fx.Tick, append(events, replica.Tick{})
		}
	}
}

// corruptAtPeers gives all other members a corrupt record in p. Sessions with them end without an error, but
// don't agree.
func (h *harness) corruptAtPeers(p ring.PartitionID) {
	h.runOps, h.machine.config.Leaves = true, 1
	on(h, p, func(to ring.MemberID, m replica.Message) replica.Message {
		sum := uint64(to[0])
		switch m.(type) {
		case replica.BeginSession:
			return replica.StatusAnswer{Incarnation: 1, Roots: []replica.Root{{Class: 3, Hash: sum}}}
		case replica.Hashes:
			return replica.HashesAnswer{Hashes: []uint64{sum}}
		case replica.Entries:
			return replica.EntriesAnswer{Entries: []replica.Entry{{Key: keyOf("k"), Version: sum}}}
		case replica.Heads:
			return replica.HeadsAnswer{Heads: []replica.Head{{Bad: to != self}}}
		}
		return healthy(Ask{Message: m})
	})
}
