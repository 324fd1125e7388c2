package store

import (
	"sync"
	"testing"
)

func TestOnlyWaitsAcrossTagsGetAHint(t *testing.T) {
	for _, load := range []struct {
		lines   string
		clients int
		hints   int64
	}{
		{"incr a; incr b", 4, 1},
		{"incr a; incr b", 1, 0},
		{"incr {t}a; publish news x", 4, 0},
	} {
		inCluster(t, func(c *cluster) {
			var running sync.WaitGroup
			for range load.clients {
				running.Go(func() {
					for range 240 / load.clients {
						c.do(gateway, load.lines)
					}
				})
			}
			running.Wait()
			c.equal(load.lines, c.hints.Load(), load.hints)
		})
	}
}
