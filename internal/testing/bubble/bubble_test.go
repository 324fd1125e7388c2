package bubble

import (
	"sync"
	"testing"
	"time"
)

// With synctest.Test, this crashes the race detector.
func TestGoroutinesFireTimersAtOnce(t *testing.T) {
	Test(t, func(*testing.T) {
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				for range 50_000 {
					<-time.NewTimer(0).C
				}
			})
		}
		all.Wait()
	})
}
