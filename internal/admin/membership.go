package admin

import (
	"cmp"
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// States of a member as clients see them.
const (
	stateNew     = "new"
	stateJoined  = "joined"
	stateLeaving = "leaving"
	stateGone    = "gone"
	// stateJoining appears only in plans. It marks a member that joins when the plan is committed.
	stateJoining = "joining"
)

func stateOfMember(m state.Member) string {
	switch {
	case m.Gone:
		return stateGone
	case m.Leaving:
		return stateLeaving
	case m.Placed:
		return stateJoined
	}
	return stateNew
}

// memberOf returns the member with the given name or id.
func memberOf(clusterState *state.State, nameOrID string) (state.Member, error) {
	if nameOrID == "" {
		return state.Member{}, replica.Invalid("member", "is missing: give the name or the id of a member")
	}
	if m, ok := clusterState.MemberCalled(nameOrID); ok {
		return m, nil
	}
	if id, err := ring.ParseMemberID(nameOrID); err == nil {
		if m, ok := clusterState.Members[id]; ok {
			return m, nil
		}
	}
	return state.Member{}, replica.ReasonNoMember.Errorf("there is no member %q", nameOrID)
}

// StageChange implements ringdv1.AdminServer.
func (s *Admin) StageChange(ctx context.Context, r *ringdv1.StageChangeRequest) (*ringdv1.StageChangeResponse, error) {
	clusterState, err := freshState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(r.Changes, replacesDisk) {
		err = s.confirmNewDisk(ctx, r)
	} else {
		err = s.stage(ctx, clusterState, r)
	}
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	clusterState = s.backend.State()
	return &ringdv1.StageChangeResponse{
		Staged:         stagedTo(clusterState),
		StagedReplicas: uint32(clusterState.StagedReplicas),
	}, nil
}

func replacesDisk(c *ringdv1.MemberChange) bool {
	return c.GetAction() == ringdv1.MemberChange_REPLACE_DISK
}

// confirmNewDisk carries out a request with the action REPLACE_DISK.
func (s *Admin) confirmNewDisk(ctx context.Context, r *ringdv1.StageChangeRequest) error {
	change := r.Changes[0]
	if len(r.Changes) > 1 || r.Replicas != 0 || change.Weight != nil || change.Zone != nil {
		return replica.Invalid("changes", "REPLACE_DISK has to be the only change")
	}
	return s.backend.Change(ctx, func(clusterState *state.State) (state.Command, error) {
		m, err := memberOf(clusterState, change.GetMember())
		if err != nil {
			return state.Command{}, err
		}
		isUp := s.backend.RebuildSources(ctx, m.ID)
		isUp[m.ID] = s.backend.Alive()[m.ID] // whether or not its data is complete
		return clusterState.PlanNewDisk(m.ID, func(id ring.MemberID) bool { return isUp[id] })
	})
}

// stage stages the changes of r, which name members of clusterState.
func (s *Admin) stage(ctx context.Context, clusterState *state.State, r *ringdv1.StageChangeRequest) error {
	c := state.Stage{Changes: make(map[ring.MemberID]state.Change), Replicas: int(r.Replicas)}
	for _, change := range r.Changes {
		m, err := memberOf(clusterState, change.GetMember())
		if err != nil {
			return err
		}
		if _, twice := c.Changes[m.ID]; twice {
			return replica.Invalid("changes", "member %s is named twice", m.Name)
		}
		c.Changes[m.ID], err = changeFrom(change)
		if err != nil {
			return err
		}
	}
	if c.Replicas == 0 {
		return s.backend.Apply(ctx, state.Command{Stage: &c})
	}
	return s.backend.Change(ctx, func(clusterState *state.State) (state.Command, error) {
		return dryRun(clusterState, state.Command{Stage: &c})
	})
}

func changeFrom(c *ringdv1.MemberChange) (state.Change, error) {
	out := state.Change{Zone: c.Zone}
	switch c.GetAction() {
	case ringdv1.MemberChange_ACTION_UNSPECIFIED:
	case ringdv1.MemberChange_JOIN:
		out.Join = true
	case ringdv1.MemberChange_LEAVE:
		out.Leave = true
	case ringdv1.MemberChange_REMOVE:
		out.Remove = true
	default:
		return out, replica.Invalid("action", "is %d, which this release of ringd does not support", c.GetAction())
	}
	if c.Weight != nil {
		// Reject an explicit weight of 0, because the cluster state uses 0 for "no weight given".
		out.Weight = int(c.GetWeight())
		if out.Weight == 0 {
			return out, replica.Invalid("weight", "is 0: use 1 or more, or let the member leave")
		}
	}
	return out, nil
}

// stagedTo returns the staged changes, sorted by the names of the members.
func stagedTo(clusterState *state.State) []*ringdv1.MemberChange {
	var out []*ringdv1.MemberChange
	for id, c := range clusterState.Staged {
		row := &ringdv1.MemberChange{Member: nameOf(clusterState, id), Zone: c.Zone}
		switch {
		case c.Join:
			row.Action = ringdv1.MemberChange_JOIN
		case c.Leave:
			row.Action = ringdv1.MemberChange_LEAVE
		case c.AwaitsNewDisk():
			row.Action = ringdv1.MemberChange_REPLACE_DISK
		case c.Remove:
			row.Action = ringdv1.MemberChange_REMOVE
		}
		if c.Weight != 0 {
			weight := uint32(c.Weight)
			row.Weight = &weight
		}
		out = append(out, row)
	}
	slices.SortFunc(out, func(a, b *ringdv1.MemberChange) int { return cmp.Compare(a.Member, b.Member) })
	return out
}

// Abort implements ringdv1.AdminServer.
func (s *Admin) Abort(ctx context.Context, _ *ringdv1.AbortRequest) (*ringdv1.AbortResponse, error) {
	if _, err := s.state(); err != nil {
		return nil, err
	}
	if err := s.backend.Apply(ctx, state.Command{Unstage: &state.Unstage{}}); err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return &ringdv1.AbortResponse{}, nil
}

// Cancel implements ringdv1.AdminServer.
func (s *Admin) Cancel(ctx context.Context, _ *ringdv1.CancelRequest) (*ringdv1.CancelResponse, error) {
	clusterState, err := freshState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	if err := s.backend.Apply(ctx, state.Command{CancelMoves: &state.CancelMoves{}}); err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	// A move that completes during this call is counted as cancelled, since both just disappear from
	// the cluster state.
	left := len(s.backend.State().Moves)
	return &ringdv1.CancelResponse{Cancelled: uint32(max(0, len(clusterState.Moves)-left)), Left: uint32(left)}, nil
}

// RemoveMember implements ringdv1.AdminServer.
func (s *Admin) RemoveMember(
	ctx context.Context, r *ringdv1.RemoveMemberRequest,
) (*ringdv1.RemoveMemberResponse, error) {
	clusterState, err := freshState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	m, err := memberOf(clusterState, r.Member)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	// A refused removal has to stay out of the log, where release 0.8 could not read its revocation.
	c, err := dryRun(clusterState, state.Command{RemoveMember: &state.RemoveMember{ID: m.ID, IsOrdered: true}})
	if err == nil {
		err = s.backend.Apply(ctx, c)
	}
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return &ringdv1.RemoveMemberResponse{}, nil
}

// movesTo returns the progress of rebalancing, or nil if there are no moves.
func movesTo(clusterState *state.State) *ringdv1.Moves {
	if len(clusterState.Moves) == 0 {
		return nil
	}
	out := &ringdv1.Moves{
		Total: uint32(clusterState.MovesTotal),
		Done:  uint32(clusterState.MovesTotal - len(clusterState.Moves)),
	}
	for _, m := range clusterState.Active() {
		out.Active = append(out.Active, &ringdv1.Move{
			Number: m.Number, Partition: uint32(m.Partition), Slot: uint32(m.Slot),
			From: nameOf(clusterState, m.From), To: nameOf(clusterState, m.To), Rebuild: m.Rebuild, Adds: m.Adds,
		})
	}
	return out
}
