package cluster

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/testing/process"
)

// countEvery is the time between two readings of a metric. What a member counts after the last reading
// is lost if it is killed.
const countEvery = 500 * time.Millisecond

// Count adds up metrics over all members and all their restarts. When ctx ends, it sends the totals in
// the order of the names. The last counts of a killed member are missing.
func (c *Cluster) Count(ctx context.Context, names ...string) <-chan []int {
	type counted struct {
		member *Member
		name   int
	}
	done := make(chan []int, 1)
	go func() {
		sums, last := make([]int, len(names)), make(map[counted]int)
		tick := time.NewTicker(countEvery)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				done <- sums
				return
			case <-tick.C:
			}
			for _, m := range c.all() {
				for i, name := range names {
					n, err := m.metric(ctx, name)
					if err != nil {
						continue // it is down, or cut off
					}
					at := counted{m, i}
					if n < last[at] {
						last[at] = 0 // it was started again
					}
					sums[i] += n - last[at]
					last[at] = n
				}
			}
		}
	}()
	return done
}

func (m *Member) metric(ctx context.Context, name string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, countEvery)
	defer cancel()
	n, err := process.Metric(ctx, m.HTTPAddr(), name)
	return int(n), err
}
