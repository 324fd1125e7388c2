package workload

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/liveness"
)

var fiveMembers = []string{"a", "b", "c", "d", "e"}

// isolating returns a network partition in which the other members hear nothing of the given ones.
func isolating(side ...string) history.Fault {
	f := history.Fault{Name: "one-way", Members: fiveMembers}
	for _, from := range side {
		for _, to := range except(fiveMembers, side) {
			f.Cut = append(f.Cut, [2]string{from, to})
		}
	}
	return f
}

// The key's owners are a, b and c.
func TestOnlyALostMajorityExcusesALostOrder(t *testing.T) {
	of := func(name string, members ...string) history.Fault { return history.Fault{Name: name, Members: members} }
	removed := history.Fault{Name: "membership", Members: []string{"a", "b"}, Detail: history.RemovedRunning}
	for _, c := range []struct {
		faults    []history.Fault
		isExcused bool
	}{
		{[]history.Fault{of("loss", fiveMembers...), of("link-slow", fiveMembers...)}, false},
		{[]history.Fault{of("clock-shift", "a", "b"), of("disk-slow", "a", "b")}, false},
		{[]history.Fault{of("membership", "a", "b"), of("pause", "c")}, false},
		{[]history.Fault{removed}, false},
		{[]history.Fault{removed, of("pause", "c")}, true},
		{[]history.Fault{of("kill", "a", "d")}, false},
		{[]history.Fault{of("kill", "a", "b")}, true},
		{[]history.Fault{of("restart-rolling", "a", "b", "c")}, false},
		{[]history.Fault{of("restart-rolling", "a", "d"), of("pause", "c")}, true},
		{[]history.Fault{isolating("d")}, false},
		{[]history.Fault{isolating("d", "e")}, false},
		{[]history.Fault{isolating("a")}, true},
		{[]history.Fault{isolating("a", "b")}, true},
		{[]history.Fault{{Name: "kill-all", Members: fiveMembers, Begin: time.Hour}}, false},
	} {
		found := new(callsWorkload).Check(history.History{Faults: c.faults, Outages: make(liveness.Outages, 1), Ops: []history.Op{
			{ID: 0, Kind: kindStep, Key: "merging.1", Value: "1", Outcome: history.OK},
			{ID: 1, Kind: kindStep, Key: "merging.1", Value: "2", Outcome: history.OK},
			{ID: 2, Kind: kindOwners, Key: "merging.1", Values: []string{"a b c"}, Outcome: history.OK},
			{ID: 3, Kind: kindState, Key: "merging.1", Values: []string{"2", "1"}, Outcome: history.OK},
		}})
		if isExcused := len(found) == 0; isExcused != c.isExcused {
			t.Errorf("%+v: the checker finds %v", c, found)
		}
	}
}

// Each history has two steps, of which the second is acknowledged.
func TestJudgeSteps(t *testing.T) {
	fault := []history.Fault{isolating("a")}
	oneDown := []history.Fault{{Name: "pause", Members: []string{"a"}}}
	oneFull := []history.Fault{{Name: "disk-full", Members: []string{"a"}}}
	twoDown := []history.Fault{oneDown[0], {Name: "kill", Members: []string{"b"}}}
	for _, c := range []struct {
		service, delivery string
		first             history.Outcome
		faults            []history.Fault
		state, want       string
	}{
		{"strict", byDefault, history.OK, nil, "1,2", ""},
		{"strict", byDefault, history.OK, nil, "1,1,2", isCallOnce},
		{"strict", byDefault, history.OK, fault, "1,1,2", isCallOnce},
		{"merging", byDefault, history.Unknown, fault, "1,1,2", isCallOnce},
		{"strict", byAtLeastOnce, history.OK, fault, "1,1,2", ""},
		{"strict", byAtLeastOnce, history.OK, nil, "1,1,2", isCallOnce},
		{"strict", byAtMostOnce, history.Unknown, fault, "1,1,2", isCallOnce},
		{"strict", byExactlyOnce, history.OK, fault, "1,1,2", isCallOnce},
		{"strict", byAtLeastOnce, history.OK, fault, "1,2,1", isOrderKept},
		{"strict", byDefault, history.Unknown, fault, "2,1", ""},
		{"strict", byDefault, history.OK, fault, "2", isCallKept},
		{"strict", byDefault, history.Failed, fault, "1,2", isCallMade},
		{"merging-quorum", byDefault, history.OK, fault, "latest 1,latest 2,1,2", isOrderKept},
		{"merging", byDefault, history.OK, nil, "latest 1,latest 2,1,2", isOrderKept},
		{"merging", byDefault, history.OK, fault, "latest 1,latest 2,1,2", ""},
		{"merging", byDefault, history.OK, oneDown, "latest 1,latest 2,1,2", isOrderKept},
		{"merging", byDefault, history.OK, oneFull, "latest 1,latest 2,1,2", isOrderKept},
		{"merging", byDefault, history.OK, twoDown, "latest 1,latest 2,1,2", ""},
		{"in-memory", byDefault, history.OK, fault, "2", ""},
	} {
		key := c.service + ".1"
		got := ""
		for _, a := range new(callsWorkload).Check(history.History{Faults: c.faults, Outages: make(liveness.Outages, len(c.faults)), Ops: []history.Op{
			{ID: 0, Kind: kindStep, Key: key, Value: "1", Level: c.delivery + " " + byClient, Outcome: c.first},
			{ID: 1, Kind: kindStep, Key: key, Value: "2", Outcome: history.OK},
			{ID: 2, Kind: kindOwners, Key: key, Values: []string{"a b c"}, Outcome: history.OK},
			{ID: 3, Kind: kindState, Key: key, Values: strings.Split(c.state, ","), Outcome: history.OK},
		}}) {
			got += a.Property
		}
		if got != c.want {
			t.Errorf("%+v: the checker finds %q", c, got)
		}
	}
}
