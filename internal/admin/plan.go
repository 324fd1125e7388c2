package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Plan implements ringdv1.AdminServer.
func (s *Admin) Plan(ctx context.Context, _ *ringdv1.PlanRequest) (*ringdv1.PlanResponse, error) {
	if _, err := freshState(ctx, s.backend); err != nil {
		return nil, err
	}
	clusterState, placement, err := s.backend.Plan()
	out := &ringdv1.PlanResponse{
		Epoch:     epochTo(clusterState.Ring.Epoch()),
		Revision:  clusterState.Revision,
		Staged:    stagedTo(clusterState),
		Moves:     uint32(len(placement.Moves)),
		Least:     uint32(placement.Least),
		Notes:     withNames(clusterState, placement.Notes...),
		ZonesNow:  uint32(placement.ZonesBefore),
		ZonesNext: uint32(placement.ZonesAfter),
	}
	if err != nil {
		out.Blocked = withNames(clusterState, err.Error())[0]
		placement = ring.Placement{Slots: clusterState.Target()}
	} else {
		s.tryCommit(ctx, clusterState, placement, out)
	}
	planned, err := clusterState.Planned()
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	out.Rows = s.planRows(clusterState, planned, placement)
	out.Warnings = planWarnings(clusterState, planned, placement, s.backend.Alive())
	addRaiseToPlan(clusterState, planned, placement, out)
	return out, nil
}

// tryCommit applies the placement to a copy of the cluster state. It records in the response whether a
// commit would be refused, whether it may lose data, and how many replica slots it would rebuild.
func (s *Admin) tryCommit(ctx context.Context, clusterState *state.State, placement ring.Placement, out *ringdv1.PlanResponse) {
	next, err := s.commitWithoutLoss(ctx, clusterState, placement)
	if err != nil {
		accepted, stillErr := clusterState.Apply(state.Command{CommitPlan: new(clusterState.CommitOf(placement, true))})
		if stillErr != nil {
			out.Blocked = withNames(clusterState, stillErr.Error())[0]
			return
		}
		next = accepted
		out.DataLoss = withNames(clusterState, err.Error())[0]
	}
	for _, m := range next.Moves {
		if m.Rebuild && !m.Adds && m.Number > clusterState.LastMove {
			out.Rebuilds++
		}
	}
}

// commitWithoutLoss returns the state that a commit of the placement would lead to, unless that commit
// would be refused, or may lose data.
func (s *Admin) commitWithoutLoss(
	ctx context.Context, clusterState *state.State, placement ring.Placement,
) (*state.State, error) {
	next, err := clusterState.Apply(state.Command{CommitPlan: new(clusterState.CommitOf(placement, false))})
	if err != nil || !removesMember(clusterState) {
		return next, err
	}
	return next, clusterState.CheckNewRebuilds(next, s.backend.IncompleteOwners(ctx))
}

// removesMember reports whether the removal of a member is staged.
func removesMember(clusterState *state.State) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(clusterState.Staged)), func(c state.Change) bool { return c.Remove })
}

// checkRemovals returns an error if the plan of the given revision may lose data. It leaves all other
// refusals to the commit itself.
func (s *Admin) checkRemovals(ctx context.Context, revision uint64) error {
	clusterState, placement, err := s.backend.Plan()
	if err != nil || clusterState.Revision != revision {
		return nil
	}
	if _, err := s.commitWithoutLoss(ctx, clusterState, placement); replica.ReasonOf(err) == replica.ReasonDataLoss {
		return err
	}
	return nil
}

func (s *Admin) planRows(clusterState, planned *state.State, placement ring.Placement) []*ringdv1.PlanResponse_Row {
	next := make(map[string]*ringdv1.PlanResponse_Row)
	var out []*ringdv1.PlanResponse_Row
	for _, m := range s.members(clusterState) {
		row := &ringdv1.PlanResponse_Row{MemberId: m.Id, Name: m.Name, SlotsNow: m.Slots, FirstSlotsNow: m.FirstSlots}
		id, _ := ring.ParseMemberID(m.Id)
		to := planned.Members[id]
		row.Zone = to.Zone
		row.Weight = uint32(to.Weight)
		row.State = stateOfMember(to)
		if row.State == stateJoined && !clusterState.Members[id].Placed {
			row.State = stateJoining
		}
		next[m.Id] = row
		out = append(out, row)
	}
	for _, owners := range placement.Slots {
		for slot, id := range owners {
			row := next[id.String()]
			if row == nil {
				continue
			}
			row.SlotsNext++
			if slot == 0 {
				row.FirstSlotsNext++
			}
		}
	}
	return out
}

// slotsPerMemberMin is the number of replica slots per member below which a plan warns of imbalance: a
// single slot is then over a tenth of a member's load.
const slotsPerMemberMin = 10

// planWarnings returns what an operator should know before a commit.
func planWarnings(clusterState, planned *state.State, placement ring.Placement, alive map[ring.MemberID]bool) []string {
	var out []string
	up := func(id ring.MemberID) bool { return alive[id] }
	if n := len(clusterState.Moves); n > 0 {
		out = append(out,
			fmt.Sprintf("%d moves are in progress: this plan starts from the ring that they will produce", n))
	}
	gets := make(map[ring.MemberID]bool)
	gives := make(map[ring.MemberID]bool)
	for _, m := range placement.Moves {
		gets[m.To] = true
		gives[m.From] = true
	}
	rows := slices.SortedFunc(maps.Values(planned.Members), func(a, b state.Member) int { return a.ID.Compare(b.ID) })
	for _, m := range rows {
		switch before := clusterState.Members[m.ID]; {
		case m.Gone && !before.Gone && up(m.ID):
			out = append(out,
				fmt.Sprintf("member %s is up: removing it shuts it out, and the others must rebuild its slots; let it leave instead, and it hands over its data", m.Name))
		case m.Gone || up(m.ID):
		case gets[m.ID]:
			out = append(out, fmt.Sprintf("member %s is to get slots, and is not seen: its moves wait for it", m.Name))
		case gives[m.ID]:
			out = append(out,
				fmt.Sprintf("member %s is to hand over slots, and is not seen: its moves wait for it; if it is permanently lost, ringctl remove %s", m.Name, m.Name))
		}
	}
	if n := fewOwnersUp(clusterState.Ring, up); n > 0 {
		out = append(out,
			fmt.Sprintf("%d partitions have fewer than %d owners that are up", n, clusterState.Ring.Replicas()))
	}
	if len(placement.Moves) == 0 {
		return out
	}
	few := 0
	for _, owners := range placement.Slots {
		if slices.ContainsFunc(owners, func(id ring.MemberID) bool { return !up(id) }) {
			few++
		}
	}
	if few > 0 {
		out = append(out,
			fmt.Sprintf("%d partitions would have fewer than %d owners that are up", few, planned.Ring.Replicas()))
	}
	if members := len(planned.Candidates()); members > planned.Ring.Replicas() {
		if each := planned.Ring.Partitions() * planned.Ring.Replicas() / members; each < slotsPerMemberMin {
			out = append(out,
				fmt.Sprintf("%d partitions are few for %d members: each has about %d slots, and with fewer than %d their loads may differ by more than a tenth; see docs/sizing.md",
					planned.Ring.Partitions(), members, each, slotsPerMemberMin))
		}
	}
	return out
}

// fewOwnersUp counts the partitions that have an owner which is down.
func fewOwnersUp(r *ring.Ring, up func(ring.MemberID) bool) int {
	n := 0
	for p := range r.Partitions() {
		if slices.ContainsFunc(r.Owners(ring.PartitionID(p)), func(id ring.MemberID) bool { return !up(id) }) {
			n++
		}
	}
	return n
}

// Commit implements ringdv1.AdminServer.
func (s *Admin) Commit(ctx context.Context, r *ringdv1.CommitRequest) (*ringdv1.CommitResponse, error) {
	clusterState, err := freshState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	revision := clusterState.Revision
	if r.Revision != nil { // older clients identify the plan by its ring epoch alone
		revision = r.GetRevision()
	}
	if !r.AcceptDataLoss && removesMember(clusterState) {
		if err := s.checkRemovals(ctx, revision); err != nil {
			return nil, grpcfront.StatusOf(err)
		}
	}
	epoch := ring.Epoch{Generation: r.GetEpoch().GetGeneration(), Number: r.GetEpoch().GetNumber()}
	changed, err := s.backend.Commit(ctx, epoch, revision, r.AcceptDataLoss)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	now := s.backend.State()
	out := &ringdv1.CommitResponse{Epoch: epochTo(now.Ring.Epoch()), Changed: changed}
	if changed {
		out.Moves = uint32(now.LastMove - clusterState.LastMove)
	}
	return out, nil
}
