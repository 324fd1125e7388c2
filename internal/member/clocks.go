package member

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/clock"
	"github.com/ringd/ringd/internal/event"
)

// clocksEvery is how often the clocks are compared. Gossip reads the clock of one member a second.
const clocksEvery = time.Second

// watchClocks compares this member's clock with those of the others, until the member stops. If the others agree
// and this clock differs, the member expires values by their time. watchClocks logs when a difference begins and
// when it ends.
func (m *Member) watchClocks() {
	var by time.Duration
	warned := ""
	clock.Every(m.ctx, clocksEvery, func() {
		v := m.node.Clocks()
		if next := correctionOf(v); (next - by).Abs() > clocksEvery {
			by = next
			clock.Correct(by)
			if m.pool != nil {
				m.pool.Clock(by)
			}
		}
		switch warning := clockWarning(v); {
		case warning != "" && warned == "":
			event.ClocksDiffer.Report(m.config.Logger, "detail", warning)
			warned = warning
		case warning == "" && warned != "":
			event.ClocksAgree.Report(m.config.Logger)
			warned = ""
		}
	})
}

// correctionOf returns what has to be added to this member's clock to get the time by which values expire.
func correctionOf(v clock.Verdict) time.Duration {
	if v.Agreed() && v.Differs() {
		return -v.Ahead
	}
	return 0
}

// clockWarning describes what is wrong with the clocks. It is empty if nothing is.
func clockWarning(v clock.Verdict) string {
	ahead, direction := v.Ahead.Round(time.Second), "ahead of"
	if ahead < 0 {
		ahead, direction = -ahead, "behind"
	}
	switch {
	case !v.Agreed():
		return fmt.Sprintf("the clocks of %d members don't agree, and nobody can tell which is right: set them. Until then this member deletes no expired values", v.Clocks)
	case v.Differs():
		return fmt.Sprintf("this member's clock is %v %s those of the others: set it. Until then it deletes no expired values", ahead, direction)
	}
	return ""
}

// expiredBy returns a time that more than half of the known clocks have reached. Values that expire up to then
// have expired for good, and may be deleted.
//
// It returns false if the clocks don't agree, or if this member's clock is one of those that differ. It also
// returns false if no other clock is known, unless the cluster has only one member.
func expiredBy(v clock.Verdict, agreed *state.State) (time.Time, bool) {
	members := 0
	for _, m := range agreed.Members {
		if !m.Gone {
			members++
		}
	}
	if !v.Agreed() || v.Differs() || (v.Clocks == 1 && members > 1) {
		return time.Time{}, false
	}
	return v.Median.Add(min(0, v.Ahead)), true
}
