package alarm_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/monitor/reading"
)

func TestGroupIsReportedLongBeforeItExpires(t *testing.T) {
	const h = time.Hour
	for name, c := range map[string]struct {
		group feed.GroupStatus
		says  string
	}{
		"a quarter of the retention": {feed.GroupStatus{Lag: 6 * h, ExpiresIn: 18 * h, Retention: 24 * h}, ""},
		"more":                       {feed.GroupStatus{Lag: 7 * h, ExpiresIn: 17 * h, Retention: 24 * h}, "is 7 hours behind and expires in 17 hours"},
		"the retention was raised":   {feed.GroupStatus{Lag: 3 * h, ExpiresIn: 2 * h, Retention: 24 * h}, "is 3 hours behind and expires in 2 hours"},
		"refused":                    {feed.GroupStatus{Refused: "why", Retention: 24 * h}, "is refused"},
		"the feed is off":            {feed.GroupStatus{Refused: "why"}, ""},
	} {
		w := alarmState(t, 1)
		c.group.GroupID = feed.GroupID{Type: "orders", Bucket: "secret", Name: "in\ndexer"}
		w.run(10, func(r *reading.Reading) { r.Groups = []feed.GroupStatus{c.group} })
		var got []string
		for _, a := range w.machine.Raised() {
			got = append(got, strings.TrimPrefix(a.Detail, `group "in\ndexer" of bucket type orders `))
		}
		if strings.Join(got, "|") != c.says {
			t.Errorf("%s: the alarms say %q, want %q", name, got, c.says)
		}
	}
}
