package workload

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/liveness"
)

// Each history has two steps, of which the second is acknowledged.
func TestJudgeSteps(t *testing.T) {
	fault := []history.Fault{{Name: "partition-one", Members: []string{"a"}}}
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
		{"strict", byDefault, history.OK, fault, "1,1,2", ""},
		{"strict", byAtMostOnce, history.Unknown, fault, "1,1,2", isCallOnce},
		{"strict", byExactlyOnce, history.OK, fault, "1,1,2", isCallOnce},
		{"strict", byDefault, history.OK, fault, "1,2,1", isOrderKept},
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
			{ID: 2, Kind: kindState, Key: key, Values: strings.Split(c.state, ","), Outcome: history.OK},
		}}) {
			got += a.Property
		}
		if got != c.want {
			t.Errorf("%+v: the checker finds %q", c, got)
		}
	}
}
