package command

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// hasRetention checks the retention of a bucket type's feed, as JSON has it.
func (s *session) hasRetention(bucketType, want string) {
	s.t.Helper()
	if got := parse(s.t, s.ok(words("bucket-type describe -o json", bucketType)...))["feed_retention"]; got != want {
		s.t.Errorf("the retention of %s is %v, want %s", bucketType, got, want)
	}
}

func TestFeedFlags(t *testing.T) {
	s := start(t)
	for _, step := range []struct{ line, retention, shown string }{
		{"create t --feed", "86400s", " 24h0m0s "},
		{"update t --feed-retention 72h", "259200s", " 72h0m0s "},
		{"update t --feed", "259200s", " 72h0m0s "},
		{"update t --r all", "259200s", " 72h0m0s "},
		{"update t --feed=false", "0s", " off "},
		{"update t --feed", "86400s", " 24h0m0s "},
	} {
		if out := s.ok(words("bucket-type " + step.line)...); !strings.Contains(out, step.shown) {
			t.Errorf("%s prints\n%s", step.line, out)
		}
		s.hasRetention("t", step.retention)
	}
	s.fails(exit.Usage, "contradict", words("bucket-type update t --feed=false --feed-retention 1h")...)
	s.fails(exit.Usage, "above 0", words("bucket-type update t --feed-retention 0")...)
}
