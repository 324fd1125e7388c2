package alarm_test

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/monitor/reading"
)

func TestAlarmsOfALink(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		lag, uncompared       time.Duration
		disconnected, failing uint32
		isFirstCopy           bool
		problem, says         string
	}{
		"well":               {lag: time.Second, uncompared: day},
		"long first copy":    {lag: day, isFirstCopy: true},
		"failing first copy": {isFirstCopy: true, failing: 1, says: "bucket type shop to west fails"},
		"slow":               {lag: 5 * time.Minute, says: "bucket type shop to west is 5 minutes behind"},
		"not compared":       {uncompared: 4 * day, says: "bucket type shop to west was last compared 4 days ago"},
		"stopped":            {failing: 8, problem: "the histories of the sites have diverged", says: "bucket type shop to west has stopped, because a site has lost data"},
		"partly down":        {lag: day, disconnected: 1, says: "no connection with site west (shop)"},
	} {
		w := alarmState(t, 1)
		w.run(180, func(r *reading.Reading) {
			flow := &ringdv1.LinkFlow{
				Lag: durationpb.New(c.lag), ComparedAt: timestamppb.New(r.Time.Add(-c.uncompared)), FirstCopy: c.isFirstCopy, CellsFailing: c.failing,
				Error: c.problem,
			}
			r.Sites = []*ringdv1.SiteLink{{Site: "west", Types: []*ringdv1.LinkedType{
				{BucketType: "shop", Cells: 8, CellsConnected: 8 - c.disconnected, Outgoing: flow},
			}}}
		})
		var details []string
		for _, a := range w.machine.Raised() {
			details = append(details, a.Detail)
		}
		if got := strings.Join(details, "\n"); got != c.says {
			t.Errorf("%s: got %q, want %q", name, got, c.says)
		}
	}
}
