package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/process"
)

const (
	// askWithin limits one request to a member. A member that is cut off answers nothing.
	askWithin = 3 * time.Second
	// slowCommitWithin limits one attempt to stage and commit on slow hardware, where each takes several syncs.
	slowCommitWithin = 20 * time.Second
	// askEvery is the time between two requests.
	askEvery = 100 * time.Millisecond
)

// pause waits between two requests.
func pause(ctx context.Context) error {
	t := time.NewTimer(askEvery)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Wait calls ask until it returns no error. When ctx ends, it returns the last error that was not
// caused by the cancellation.
func Wait(ctx context.Context, what string, ask func(context.Context) error) error {
	return waitWithin(ctx, askWithin, what, ask)
}

// waitWithin is Wait with another time limit for each call of ask.
func waitWithin(ctx context.Context, limit time.Duration, what string, ask func(context.Context) error) error {
	last := errors.New("no member has answered yet")
	for {
		try, stop := context.WithTimeout(ctx, limit)
		err := ask(try)
		stop()
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			last = err
		}
		if err := pause(ctx); err != nil {
			return fmt.Errorf("waiting for %s: %w (%w)", what, last, err)
		}
	}
}

// commitFirst assigns the partitions once all members are known.
func (c *Cluster) commitFirst(ctx context.Context) error {
	members := c.Members()
	admin := members[0].Admin()
	return Wait(ctx, "all members to be known and the first ring to be committed", func(ctx context.Context) error {
		return process.CommitFirst(ctx, admin, len(members))
	})
}

// Change returns a change for Commit.
func Change(m *Member, action ringdv1.MemberChange_Action) *ringdv1.MemberChange {
	return &ringdv1.MemberChange{Member: m.Name, Action: action}
}

// Commit stages changes and carries them out, through any member that can. There is one such commit at
// a time. It returns when the slots begin to move.
func (c *Cluster) Commit(ctx context.Context, rng *rand.Rand, changes ...*ringdv1.MemberChange) error {
	c.changes.Lock()
	defer c.changes.Unlock()
	limit := askWithin
	if c.config.IsSlow {
		limit = slowCommitWithin
	}
	// Staged changes are part of the cluster state, so staging them again does no harm.
	return waitWithin(ctx, limit, fmt.Sprintf("%v to be committed", changes), func(ctx context.Context) error {
		m, err := c.randomRunning(rng)
		if err != nil {
			return err
		}
		admin := m.Admin()
		if done, err := carriedOut(ctx, admin, changes); err != nil || done {
			return err
		}
		if _, err := admin.StageChange(ctx, &ringdv1.StageChangeRequest{Changes: changes}); err != nil {
			return fmt.Errorf("staging through %s: %w", m.Name, err)
		}
		plan, err := admin.Plan(ctx, &ringdv1.PlanRequest{})
		if err != nil {
			return err
		}
		if plan.Blocked != "" {
			return fmt.Errorf("%s says that the commit is blocked: %s", m.Name, plan.Blocked)
		}
		if len(plan.Staged) == 0 {
			return fmt.Errorf("%s knows of nothing staged yet", m.Name)
		}
		_, err = admin.Commit(ctx, &ringdv1.CommitRequest{Epoch: plan.Epoch, Revision: &plan.Revision})
		if err != nil {
			return fmt.Errorf("committing through %s: %w", m.Name, err)
		}
		return nil
	})
}

// carriedOut reports whether the changes were committed already. The answer to an earlier commit may
// have been lost.
func carriedOut(ctx context.Context, admin ringdv1.AdminClient, changes []*ringdv1.MemberChange) (bool, error) {
	s, err := admin.Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return false, err
	}
	states := make(map[string]string)
	for _, m := range s.Members {
		states[m.Name] = m.State
	}
	for _, ch := range changes {
		state, known := states[ch.Member]
		done := map[ringdv1.MemberChange_Action]bool{
			ringdv1.MemberChange_JOIN:   state == "joined",
			ringdv1.MemberChange_LEAVE:  !known || state == "leaving",
			ringdv1.MemberChange_REMOVE: !known || state == "gone",
		}
		if !done[ch.Action] {
			return false, nil
		}
	}
	return true, nil
}

// ConfirmNewDisk lets a stopped member start with an empty data directory.
func (c *Cluster) ConfirmNewDisk(ctx context.Context, rng *rand.Rand, m *Member) error {
	request := &ringdv1.StageChangeRequest{Changes: []*ringdv1.MemberChange{Change(m, ringdv1.MemberChange_REPLACE_DISK)}}
	return Wait(ctx, "the new disk of "+m.Name+" to be confirmed", func(ctx context.Context) error {
		by, err := c.randomRunning(rng)
		if err != nil {
			return err
		}
		_, err = by.Admin().StageChange(ctx, request)
		return err
	})
}

// Abort drops all staged changes, so that the run ends without a half-made change.
func (c *Cluster) Abort(ctx context.Context, rng *rand.Rand) error {
	c.changes.Lock()
	defer c.changes.Unlock()
	return Wait(ctx, "what is staged to be dropped", func(ctx context.Context) error {
		m, err := c.randomRunning(rng)
		if err != nil {
			return err
		}
		plan, err := m.Admin().Plan(ctx, &ringdv1.PlanRequest{})
		if err != nil || len(plan.Staged) == 0 {
			return err
		}
		_, err = m.Admin().Abort(ctx, &ringdv1.AbortRequest{})
		return err
	})
}

// RemoveAtOnce removes a member that has no slots, without a plan. ringd refuses that while the member
// keeps hints, so it is repeated.
func (c *Cluster) RemoveAtOnce(ctx context.Context, rng *rand.Rand, m *Member) error {
	asked := false
	return Wait(ctx, m.Name+" to be removed at once", func(ctx context.Context) error {
		by, err := c.randomRunning(rng)
		if err != nil {
			return err
		}
		if by == m {
			return errors.New("the member that was picked to ask is being removed")
		}
		if s, err := by.Admin().Status(ctx, &ringdv1.StatusRequest{}); err != nil {
			return err
		} else if asked && !slices.ContainsFunc(s.Members, func(o *ringdv1.Member) bool { return o.Name == m.Name }) {
			return nil // the answer was lost
		}
		asked = true
		_, err = by.Admin().RemoveMember(ctx, &ringdv1.RemoveMemberRequest{Member: m.Name})
		return err
	})
}

// randomRunning returns a random member that runs.
func (c *Cluster) randomRunning(rng *rand.Rand) (*Member, error) {
	var up []*Member
	for _, m := range c.Members() {
		if m.Running() {
			up = append(up, m)
		}
	}
	if len(up) == 0 {
		return nil, errors.New("no member runs")
	}
	return up[rng.IntN(len(up))], nil
}

// Settled waits until all running members agree that no slot moves.
func (c *Cluster) Settled(ctx context.Context) error {
	return Wait(ctx, "all moves to be done", func(ctx context.Context) error {
		return c.each(ctx, func(ctx context.Context, m *Member, s *ringdv1.StatusResponse) error {
			if n := len(s.Moves.GetActive()); n > 0 {
				return fmt.Errorf("%s sees %d of %d moves done", m.Name, s.Moves.GetDone(), s.Moves.GetTotal())
			}
			return nil
		})
	})
}

// each calls look with the status of every running member.
func (c *Cluster) each(ctx context.Context, look func(context.Context, *Member, *ringdv1.StatusResponse) error) error {
	for _, m := range c.Members() {
		if !m.Running() {
			continue
		}
		s, err := m.Admin().Status(ctx, &ringdv1.StatusRequest{})
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
		if err := look(ctx, m, s); err != nil {
			return err
		}
	}
	return nil
}
