package main

import (
	"errors"
	"fmt"
	"time"
)

// recoveredShare is the part of the earlier rate that has to be back after the outage.
const recoveredShare = 0.9

const tableHead = `| queue | capacity | offered | before | 45 to 60 s after | share | backlog then | drained after |
|---|--:|--:|--:|--:|--:|--:|--:|`

// A result holds the figures of one trial. The rates count finished work per second.
type result struct {
	capacity, before, after float64
	// backlog is what waited when the load ended. left is what still waited drainTime later.
	backlog, left int
	drainTime     time.Duration
}

func (r result) row(name string) string {
	drained := fmt.Sprintf("%.0f s", r.drainTime.Seconds())
	if r.left > 0 {
		drained = fmt.Sprintf("%d left after %s", r.left, drained)
	}
	return fmt.Sprintf("| %s | %.1f | %.1f | %.1f | %.1f | %.0f%% | %d | %s |",
		name, r.capacity, offeredShare*r.capacity, r.before, r.after, 100*r.after/r.before, r.backlog, drained)
}

func (r result) check() error {
	switch {
	case r.before < offeredShare*r.capacity/2:
		return errors.New("less than half of the load was served even before the outage")
	case r.after < recoveredShare*r.before:
		return errors.New("the rate has not recovered")
	case r.left > 0:
		return errors.New("the backlog has not drained")
	}
	return nil
}
