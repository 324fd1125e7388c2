package site

import (
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
)

// The clock stands still in this test. The type has two cells, and was linked a day ago.
func TestLagOfSeveralMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := wallTime()
		carries := func(lag, reportAge time.Duration, cells ...int) statusEntry {
			report := &ringdv1.LineReport{CellsCopied: uint32(len(cells)), LagMs: uint64(lag.Milliseconds())}
			return statusEntry{Lines: []connectionStatus{{Cells: cells, Opened: now.Add(-reportAge), Incoming: flowOf(report, len(cells), reportAge)}}}
		}
		remembers := func(ago time.Duration) statusEntry {
			return statusEntry{Progress: state.LinkProgress{Incoming: state.FlowProgress{CaughtUp: now.Add(-ago)}}}
		}
		copying := statusEntry{Lines: []connectionStatus{{Cells: []int{1}, Incoming: flowOf(nil, 1, 0)}}}
		for name, c := range map[string]struct {
			entries []statusEntry
			want    time.Duration
		}{
			"never connected":       {nil, 24 * time.Hour},
			"the worst line counts": {[]statusEntry{carries(time.Second, 0, 0), carries(time.Minute, 0, 1)}, time.Minute},
			"idle":                  {[]statusEntry{carries(0, reportEvery, 0, 1)}, 0},
			"silent":                {[]statusEntry{carries(0, silenceMax, 0, 1)}, silenceMax},
			"taken over":            {[]statusEntry{carries(0, silenceMax, 0), carries(0, 0, 0, 1)}, 0},
			"a cell is down":        {[]statusEntry{carries(0, 0, 0), remembers(time.Hour), remembers(time.Minute)}, time.Minute},
			"a cell catches up":     {[]statusEntry{carries(0, 0, 0), copying, remembers(time.Hour)}, time.Hour},
			"a clock was ahead":     {[]statusEntry{remembers(-time.Hour), remembers(time.Hour)}, time.Hour},
		} {
			out := &ringdv1.LinkedType{Cells: 2}
			fillStatus(out, state.LinkedType{Direction: inward, Since: now.Add(-24 * time.Hour)}, c.entries)
			if got := out.Incoming.Lag.AsDuration(); got != c.want {
				t.Errorf("%s: the lag is %v, want %v", name, got, c.want)
			}
		}
	})
}

// The lag behind third sites is that of the worst line, until a newer report replaces it.
func TestRelayLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reports := func(lag time.Duration, cells ...int) statusEntry {
			flow := flowOf(&ringdv1.LineReport{CellsCopied: uint32(len(cells)), RelayLagMs: uint64(lag.Milliseconds())}, len(cells), 0)
			return statusEntry{Lines: []connectionStatus{{Cells: cells, Incoming: flow, Outgoing: flow}}}
		}
		earlier := statusEntry{Progress: state.LinkProgress{Incoming: state.FlowProgress{CaughtUp: wallTime().Add(-time.Second), RelayLag: time.Hour}}}
		for want, entries := range map[time.Duration][]statusEntry{
			time.Minute: {reports(time.Second, 0), reports(time.Minute, 1), earlier},
			time.Hour:   {reports(0, 0), earlier},
			0:           {reports(0, 0, 1), earlier},
		} {
			got := fillStatus(&ringdv1.LinkedType{Cells: 2}, state.LinkedType{Direction: inward}, entries).Progress
			if got.Incoming.RelayLag != want || got.Outgoing.RelayLag != 0 {
				t.Errorf("the progress is %+v, want an incoming relay lag of %v", got, want)
			}
		}
	})
}

// A line may move to any member, so that another one than the member with the error sees the work succeed.
func TestErrorsOfSeveralMembers(t *testing.T) {
	now := wallTime()
	show := func(entries ...statusEntry) (*ringdv1.LinkedType, statusEntry) {
		out := &ringdv1.LinkedType{Cells: 1}
		return out, fillStatus(out, state.LinkedType{Direction: inward}, entries)
	}
	carries := func(copied uint32) statusEntry {
		return statusEntry{Lines: []connectionStatus{{Cells: []int{0}, Incoming: flowOf(&ringdv1.LineReport{CellsCopied: copied}, 1, 0)}}}
	}
	failed := statusEntry{Error: "refused", ErrorAt: now.Add(-time.Hour), Faults: flowFailures{Incoming: flowFailure{Error: "full", Cells: 1, At: now.Add(-time.Hour)}}}
	if got, _ := show(failed); got.Error != "refused" || got.Incoming.Error != "full" {
		t.Errorf("without a line: %v", got)
	}
	if got, _ := show(failed, carries(0)); got.Incoming.Error != "full" || got.Incoming.CellsFailing != 1 {
		t.Errorf("with a new line at another member: %v", got)
	}
	_, found := show(failed, carries(1))
	if got, _ := show(failed, found); got.Error+got.Incoming.Error != "" {
		t.Errorf("without a line, after the work has succeeded: %v", got)
	}
	found.Faults.Incoming.At = now.Add(time.Hour)
	if got, _ := show(found, failed); got.Incoming.Error != "full" {
		t.Errorf("after a fault at a member whose clock was ahead: %v", got)
	}
}
