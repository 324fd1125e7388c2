package backingup

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// hintsWithin is the timeout of a HintWaiter. The member itself stops waiting after 15 seconds.
const hintsWithin = 20 * time.Second

// HintWaiter waits briefly until the member has delivered its hints to the owners that are up, and
// returns how many it still keeps.
type HintWaiter func(ctx context.Context, m *ringdv1.Member) (left uint64, _ error)

// AwaitHints waits for hinted handoff at all members that store data. A backup reads only owners, so
// it misses a write that exists only as hints. The warnings say if such writes may remain.
func AwaitHints(ctx context.Context, c *client.Client, await HintWaiter) (warnings []string) {
	list, err := c.Admin().Members(ctx, new(ringdv1.MembersRequest))
	if err != nil {
		return []string{fmt.Sprintf("the members could not be asked for their hints: %v", err)}
	}
	ctx, cancel := context.WithTimeout(ctx, hintsWithin)
	defer cancel()
	var members uint64
	var hints, answered atomic.Uint64
	var calls sync.WaitGroup
	for _, m := range list.Members {
		if m.Role == "gateway" {
			continue
		}
		members++
		if m.Liveness == ringdv1.Member_DEAD {
			continue
		}
		calls.Go(func() {
			if left, err := await(ctx, m); err == nil {
				hints.Add(left)
				answered.Add(1)
			}
		})
	}
	calls.Wait()
	if n := members - answered.Load(); n > 0 {
		warnings = append(warnings, fmt.Sprintf(
			"%d of %d members could not be asked for their hints: a write that only they have is left to a later backup", n, members))
	}
	if n := hints.Load(); n > 0 {
		warnings = append(warnings, fmt.Sprintf(
			"%d hints wait for their owners: a write that none of its reachable owners has yet is left to a later backup", n))
	}
	return warnings
}
