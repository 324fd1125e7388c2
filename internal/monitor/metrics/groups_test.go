package metrics

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/monitor/reading"
)

func TestGroupsOfOneNameShareTheirSeries(t *testing.T) {
	s := &scrape{Reading: &reading.Reading{Groups: []feed.GroupStatus{
		{GroupID: feed.GroupID{Type: "t", Bucket: "a", Name: "g"}, Readers: 1, Lag: 7 * time.Second, ExpiresIn: 3 * time.Second},
		{GroupID: feed.GroupID{Type: "t", Bucket: "b", Name: "g"}, Readers: 2, Lag: time.Second, ExpiresIn: 9 * time.Second},
		{GroupID: feed.GroupID{Type: "u", Bucket: "a", Name: "g"}, Refused: "why"},
	}}}
	var got []string
	for _, f := range groupFamilies() {
		f.series(s, func(value float64, labels ...string) { got = append(got, fmt.Sprint(f.Name, labels, value)) })
	}
	want := []string{
		"ringd_feed_group_expires_in_seconds[t g] 3", "ringd_feed_group_expires_in_seconds[u g] 0",
		"ringd_feed_group_lag_seconds[t g] 7", "ringd_feed_group_lag_seconds[u g] 0",
		"ringd_feed_group_readers[t g] 3", "ringd_feed_group_readers[u g] 0",
		"ringd_feed_group_refused[t g] 0", "ringd_feed_group_refused[u g] 1",
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
