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
		carries := func(lag, reportAge time.Duration, cells ...int) entry {
			report := &ringdv1.LineReport{CellsCopied: uint32(len(cells)), LagMs: uint64(lag.Milliseconds())}
			return entry{Lines: []lineStatus{{Cells: cells, Opened: now.Add(-reportAge), Incoming: flowOf(report, len(cells), reportAge)}}}
		}
		remembers := func(ago time.Duration) entry {
			return entry{Progress: state.LinkProgress{Incoming: state.FlowProgress{CaughtUp: now.Add(-ago)}}}
		}
		copying := entry{Lines: []lineStatus{{Cells: []int{1}, Incoming: flowOf(nil, 1, 0)}}}
		for name, c := range map[string]struct {
			entries []entry
			want    time.Duration
		}{
			"never connected":       {nil, 24 * time.Hour},
			"the worst line counts": {[]entry{carries(time.Second, 0, 0), carries(time.Minute, 0, 1)}, time.Minute},
			"idle":                  {[]entry{carries(0, reportEvery, 0, 1)}, 0},
			"silent":                {[]entry{carries(0, silenceMax, 0, 1)}, silenceMax},
			"taken over":            {[]entry{carries(0, silenceMax, 0), carries(0, 0, 0, 1)}, 0},
			"a cell is down":        {[]entry{carries(0, 0, 0), remembers(time.Hour), remembers(time.Minute)}, time.Minute},
			"a cell catches up":     {[]entry{carries(0, 0, 0), copying, remembers(time.Hour)}, time.Hour},
			"a clock was ahead":     {[]entry{remembers(-time.Hour), remembers(time.Hour)}, time.Hour},
		} {
			out := &ringdv1.LinkedType{Cells: 2}
			fillStatus(out, state.LinkedType{Direction: inward, Since: now.Add(-24 * time.Hour)}, c.entries)
			if got := out.Incoming.Lag.AsDuration(); got != c.want {
				t.Errorf("%s: the lag is %v, want %v", name, got, c.want)
			}
		}
	})
}
