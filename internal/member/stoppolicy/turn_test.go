package stoppolicy

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

var a, b, c, d, e, gateway = ring.MemberID{1}, ring.MemberID{2}, ring.MemberID{3}, ring.MemberID{4}, ring.MemberID{5}, ring.MemberID{6}

// healthy returns the facts of b in a cluster that is well. Partition 0 is at a, b and c, and partition 1 at c, d and e.
func healthy(t *testing.T) DecisionInput {
	r, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3})
	if err == nil {
		slots := [][]ring.MemberID{{a, b, c}}
		for len(slots) < r.Partitions() {
			slots = append(slots, []ring.MemberID{c, d, e})
		}
		r, err = r.WithSlots(ring.Epoch{Generation: 1, Number: 1}, slots)
	}
	if err != nil {
		t.Fatal(err)
	}
	f := DecisionInput{
		Self: b, Times: DefaultStopDelays(), Place: Kept, Voters: []ring.MemberID{a, b, c, d, e},
		State: &state.State{Ring: r, Members: make(map[ring.MemberID]state.Member)}, Reports: make(map[ring.MemberID]MemberStatus),
	}
	for i, id := range []ring.MemberID{a, b, c, d, e, gateway} {
		f.State.Members[id] = state.Member{ID: id, Name: "abcdeg"[i : i+1], Role: state.RoleStorage, Starts: 2, Capabilities: state.ReleaseCapabilities}
		f.Reports[id] = MemberStatus{Serves: true}
	}
	member(gateway, func(m *state.Member) { m.Role = state.RoleGateway })(&f)
	return f
}

type change = func(*DecisionInput)

func place(p PodFate) change { return func(f *DecisionInput) { f.Place = p } }

func late(f *DecisionInput) { f.Waited = 24 * time.Hour }

func refused(f *DecisionInput) { f.Place, f.Refused = Unknown, true }

func broken(f *DecisionInput) { f.Unready, f.Reports[b] = time.Minute, MemberStatus{} }

func down(ids ...ring.MemberID) change {
	return func(f *DecisionInput) {
		for _, id := range ids {
			delete(f.Reports, id)
		}
	}
}

// says makes members serve, and report r.
func says(r MemberStatus, ids ...ring.MemberID) change {
	return func(f *DecisionInput) {
		for _, id := range ids {
			r.Serves = true
			f.Reports[id] = r
		}
	}
}

func member(id ring.MemberID, set func(*state.Member)) change {
	return func(f *DecisionInput) {
		m := f.State.Members[id]
		set(&m)
		f.State.Members[id] = m
	}
}

func took(id ring.MemberID, starts uint64) change {
	return func(f *DecisionInput) { f.State.Turn = state.Turn{Number: 1, Member: id, Starts: starts} }
}

func moving(m replica.Move) change {
	return func(f *DecisionInput) { f.State.Moves = []replica.Move{m} }
}

func TestDecide(t *testing.T) {
	mine, other := []ring.PartitionID{0}, []ring.PartitionID{1, 999}
	terminating, full := MemberStatus{Terminating: true}, MemberStatus{DiskFull: true}
	leaving := member(b, func(m *state.Member) { m.Leaving = true })
	for _, row := range []struct {
		name    string
		changes []change
		want    Action
		reason  string
	}{
		{"all is well", nil, Take, ""},
		{"own turn", []change{took(b, 2)}, Stop, "has the turn"},
		{"own turn of an earlier start", []change{took(b, 1)}, Take, ""},
		{"own turn, and a fellow has failed since", []change{took(b, 2), down(a)}, Wait, "a does not serve"},
		{"all pods are deleted", []change{says(terminating, a, c, d, e)}, Take, ""},

		{"another's turn", []change{took(d, 2), late}, Wait, "d has the turn"},
		{"the holder is starting", []change{took(d, 1), down(d)}, Wait, "d does not serve"},
		{"the holder is back", []change{took(d, 1)}, Take, ""},
		{"the holder is given up", []change{took(d, 2), down(d), member(d, func(m *state.Member) { m.Gone = true })}, Take, ""},

		{"a fellow is down", []change{down(c), late}, Wait, "c does not serve"},
		{"a stranger and a gateway are down", []change{down(d, gateway)}, Take, ""},
		{"a gateway does not use a fellow yet", []change{says(MemberStatus{Unreachable: []string{"a"}}, gateway)}, Wait, "g can't reach a"},
		{"this member is the one that is cut off", []change{says(MemberStatus{Unreachable: []string{"b"}}, a), says(MemberStatus{Unreachable: []string{"a"}}, b)}, Take, ""},
		{"hints", []change{says(MemberStatus{Hinted: mine}, e)}, Wait, "e has hints to deliver for partition 0"},
		{"a fellow is incomplete", []change{says(MemberStatus{Incomplete: mine}, a)}, Wait, "a has incomplete copies of partition 0"},
		{"a fellow has just started", []change{says(MemberStatus{Unchecked: true}, a)}, Wait, "a has not checked"},
		{"a fellow's vnodes have failed", []change{says(MemberStatus{HasFailedVnodes: true}, a)}, Wait, "a has vnodes"},
		{"vnodes of both have failed", []change{says(MemberStatus{HasFailedVnodes: true}, a, b)}, Take, ""},
		{"own disk is full, and a fellow is incomplete", []change{says(full, b), says(MemberStatus{Incomplete: mine}, a)}, Wait, "a has incomplete"},
		{"both are incomplete", []change{says(MemberStatus{Incomplete: mine}, a, b)}, Take, ""},
		{"trouble in other partitions", []change{says(MemberStatus{Hinted: other, Incomplete: other}, c), moving(replica.Move{Partition: 1, From: d, To: a})}, Take, ""},
		{"a fellow's disk is full", []change{says(full, a)}, Wait, "disk of a"},
		{"own disk is full", []change{says(full, a, b), took(c, 2)}, Stop, "disk is full"},
		{"two full members stop", []change{says(MemberStatus{DiskFull: true, Terminating: true}, a, b)}, Wait, "a is stopping too"},
		{"own disk is full, and a fellow waits for that", []change{says(full, b), says(terminating, a)}, Stop, "disk is full"},
		{"own disk is full, and a fellow is down", []change{says(full, b), down(a)}, Wait, "a does not serve"},
		{"a fellow is rebuilt", []change{moving(replica.Move{To: a, Rebuild: true})}, Wait, "moving to a"},
		{"a slot arrives", []change{moving(replica.Move{Partition: 1, From: d, To: b})}, Wait, "moving to b"},
		{"own slot is rebuilt", []change{moving(replica.Move{To: b, Rebuild: true})}, Take, ""},
		{"the majority", []change{down(d, e)}, Wait, "raft needs its vote while d"},
		{"no vote", []change{down(d, e), func(f *DecisionInput) { f.Voters = []ring.MemberID{a, c, d} }}, Take, ""},
		{"two voters", []change{func(f *DecisionInput) { f.Voters = []ring.MemberID{a, b} }}, Take, ""},

		{"unready for a moment", []change{down(b)}, Wait, "not ready"},
		{"broken", []change{broken, down(a), took(c, 2)}, StopNow, "does not serve"},
		{"no cluster yet", []change{func(f *DecisionInput) { f.State.Ring, _ = ring.New(ring.Config{Partitions: 8, Replicas: 3}) }}, StopNow, "nothing yet"},

		{"all end", []change{place(AllEnd), leaving, down(a)}, StopNow, "no replicas"},
		{"just dropped", []change{place(Dropped)}, Wait, "about to leave"},
		{"dropped", []change{place(Dropped), late, broken, took(a, 2)}, Leave, ""},
		{"leaving, and kept again", []change{leaving, moving(replica.Move{From: b, To: d}), down(d)}, Wait, "still to move: 1, and d does not serve"},
		{"left", []change{func(f *DecisionInput) { delete(f.State.Members, b) }}, StopNow, "out of the cluster"},

		{"unread", []change{place(Unknown)}, Wait, "can't read"},
		{"unread for long", []change{place(Unknown), late}, Take, ""},
		{"unread, and all stop", []change{place(Unknown), late, says(terminating, c, d, e), took(a, 2)}, Wait, "a has the turn"},
		{"uninstalled", []change{refused, says(terminating, c, d, e), down(a)}, StopNow, "uninstalled"},
		{"refused, and one goes on", []change{refused, late, says(terminating, d, e), down(a)}, Wait, "a does not serve"},
	} {
		f := healthy(t)
		for _, change := range row.changes {
			change(&f)
		}
		if got := Decide(f); got.Action != row.want || !strings.Contains(got.Reason, row.reason) {
			t.Errorf("%s: got %+v, want action %d because of %q", row.name, got, row.want, row.reason)
		}
	}
}
