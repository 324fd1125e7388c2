package clock

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestStallCountsFromTheLastProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		AwaitStall(t.Context(), 10*time.Minute, func() time.Duration {
			return min(time.Since(began), 2*time.Hour).Truncate(8 * time.Minute)
		})
		if took := time.Since(began); took != 2*time.Hour+10*time.Minute {
			t.Errorf("a job that advances for two hours has stalled after %v", took)
		}
	})
}
