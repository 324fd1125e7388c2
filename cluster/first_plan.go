package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/ring"
)

// ownersEvery is how often AwaitOwners looks at the state. It is short, so that the members of a
// new cluster begin to serve at nearly the same time.
const ownersEvery = 50 * time.Millisecond

// AwaitOwners blocks until the partitions have owners. It returns immediately if Config.Expect is
// 0. As soon as the expected members have joined, it commits the first assignment of partitions.
// Every member attempts this commit, so that no single member is required; the raft log accepts
// only one. If the node fails meanwhile, AwaitOwners receives the error from Node.Failed and
// returns it.
func (n *Node) AwaitOwners(ctx context.Context) error {
	defer n.bootstrapper.waiting.Store(nil)
	tick := time.NewTicker(ownersEvery)
	defer tick.Stop()
	for {
		s := n.State()
		if n.config.Expect == 0 || s.Ring.HasOwners() {
			return nil
		}
		if missing := missingForFirstPlan(s, n.consensus.roles(), n.config.Expect); missing != "" {
			n.bootstrapper.waitFor(missing, "")
		} else if err := n.commitFirstPlan(ctx, s); err != nil && !n.State().Ring.HasOwners() {
			n.bootstrapper.waitFor("the partitions to be assigned", err.Error())
		}
		select {
		case <-tick.C:
		case err := <-n.failed:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// missingForFirstPlan describes what must still happen before partitions are first assigned, or
// returns "". The assignment waits until the members are raft voters, so that a cluster with data
// does not depend only on the member that created it.
func missingForFirstPlan(s *state.State, roles map[ring.MemberID]string, expect int) string {
	started, voters := 0, 0
	for id, m := range s.Members {
		if m.StoresForOthers() && m.Starts > 0 {
			started++
		}
		if raftlog.Votes(roles[id]) {
			voters++
		}
	}
	switch {
	case started < expect:
		return fmt.Sprintf("%d storage members before the partitions are assigned: %d joined", expect, started)
	case voters < min(expect, raftlog.VotersMax):
		return "the members to get their votes before the partitions are assigned"
	case s.HasStaged():
		return "a decision on the staged changes: ringctl commit, or ringctl abort"
	}
	return ""
}

// commitFirstPlan assigns the partitions of s.
func (n *Node) commitFirstPlan(ctx context.Context, s *state.State) error {
	ctx, cancel := context.WithTimeout(ctx, commitWithin)
	defer cancel()
	if _, err := n.Commit(ctx, s.Ring.Epoch(), s.Revision, false); err != nil {
		return err
	}
	event.FirstPlanCommitted.Report(n.log, "members", len(n.State().Ring.Members()))
	// Commit again, for any member that joined between the planning and the commit above, and so
	// got no partitions. This is a no-op if there is no such member, and is refused if an operator
	// has staged a change.
	_, err := n.Commit(ctx, s.Ring.Epoch(), s.Revision+1, false)
	return err
}
