package stopcheck

import (
	"context"
	"encoding/json"
	"maps"
	"sync"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member/stoppolicy"
	"github.com/ringd/ringd/ring"
)

// ReportQuery names the query with which a member asks another for its status. The
// answer is a stoppolicy.MemberStatus in JSON.
const ReportQuery = "turn"

// RebuildSources returns the members that are up, and from which the data of the lost member can be rebuilt.
func (c *Checker) RebuildSources(ctx context.Context, lost ring.MemberID) map[ring.MemberID]bool {
	f := stoppolicy.DecisionInput{Self: lost, State: c.config.Node.State()}
	running := c.runningStorageMembers(f.State)
	f.Reports = c.survey(ctx, running)
	sources := make(map[ring.MemberID]bool)
	for id := range running {
		sources[id] = f.IsRebuildSource(id)
	}
	return sources
}

// IncompleteOwners lists for each partition the owners that are not known to have all of its data. These
// are the owners that report a loss, have only just started, are down, or don't answer.
func (c *Checker) IncompleteOwners(ctx context.Context) map[ring.PartitionID][]ring.MemberID {
	f := stoppolicy.DecisionInput{State: c.config.Node.State()}
	f.Reports = c.survey(ctx, c.runningStorageMembers(f.State))
	incomplete := make(map[ring.PartitionID][]ring.MemberID)
	for i := range f.State.Ring.Partitions() {
		p := ring.PartitionID(i)
		for _, id := range f.State.Ring.Owners(p) {
			if !f.IsComplete(id, func(other ring.PartitionID) bool { return other == p }) {
				incomplete[p] = append(incomplete[p], id)
			}
		}
	}
	return incomplete
}

func (c *Checker) runningStorageMembers(s *state.State) map[ring.MemberID]state.Member {
	alive := c.config.Node.Alive()
	running := maps.Clone(s.Members)
	maps.DeleteFunc(running, func(id ring.MemberID, m state.Member) bool { return !alive[id] || m.Role != state.RoleStorage })
	return running
}

// survey queries the given members concurrently. It returns the reports that arrive, and this member's
// own.
func (c *Checker) survey(
	ctx context.Context, members map[ring.MemberID]state.Member,
) map[ring.MemberID]stoppolicy.MemberStatus {
	reports := map[ring.MemberID]stoppolicy.MemberStatus{c.config.Self: c.config.Report()}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for id, other := range members {
		if id == c.config.Self || other.Gone {
			continue
		}
		asked.Go(func() {
			if r, err := c.askForReport(ctx, other); err == nil {
				mu.Lock()
				defer mu.Unlock()
				reports[id] = r
			}
		})
	}
	asked.Wait()
	return reports
}

func (c *Checker) askForReport(ctx context.Context, other state.Member) (r stoppolicy.MemberStatus, err error) {
	answer, err := c.config.Node.Query(ctx, other.ID, []byte(ReportQuery))
	if err == nil {
		err = json.Unmarshal(answer, &r)
	}
	return r, err
}
