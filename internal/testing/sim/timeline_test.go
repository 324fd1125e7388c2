package sim

import (
	"strings"
	"testing"
	"time"
)

func TestEndlessRetriesAreAViolation(t *testing.T) {
	w := newWorld(newTimeline(1), DefaultConfig(1, AllWorkloads))
	w.check = newChecker(w)
	retries := 0
	var retry func()
	retry = func() {
		if retries++; retries > 2*drainEventsMax {
			t.Fatal("the run does not end")
		}
		w.after(time.Second, retry)
	}
	retry()
	w.drain()
	if got := w.check.violations; len(got) != 1 || !strings.Contains(got[0], "does not come to rest") {
		t.Errorf("the violations are %q, want one about the endless retries", got)
	}
}
