package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A host with a new disk succeeds its former member as a pod does, by state.GiveUp. But an empty directory
// may be a missing mount, so an operator has to stage the member's removal first. See DESIGN.md.

// fieldSuccessorWaits is the field of the error for a successor that may join, but not yet.
const fieldSuccessorWaits = "successor_waits"

// checkConfirmationEvery is how often a running member looks for a confirmation that its data is lost.
const checkConfirmationEvery = 2 * time.Second

// succeedIfRemovalStaged lets successor take the name of a member whose removal an operator has staged.
// It does nothing if the name is free. A leaving member gets no successor, which would undo its leave.
func (n *Node) succeedIfRemovalStaged(ctx context.Context, successor state.Member) error {
	if _, ok := predecessorOf(n.State(), successor); !ok {
		return nil
	}
	var replaced ring.MemberID
	err := n.Change(ctx, func(s *state.State) (state.Command, error) {
		replaced = ring.MemberID{}
		m, ok := predecessorOf(s, successor)
		if !ok {
			return state.Command{}, nil
		}
		if !s.Staged[m.ID].Remove || m.Leaving {
			return state.Command{}, state.NameTakenError(m)
		}
		alive := n.Alive()
		if alive == nil || alive[m.ID] || n.answers(m.ID) {
			return state.Command{}, successorWaitsError(errStillRuns)
		}
		// These may have been changed by a commit, so that the flags are out of date.
		successor.Zone = m.Zone
		successor.Weight = m.Weight
		c, err := n.planGiveUp(ctx, s, m.ID, &successor)
		if err != nil {
			return state.Command{}, successorWaitsError(err)
		}
		replaced = m.ID
		return c, nil
	})
	if err == nil && !replaced.IsZero() {
		event.DiskReplaced.Report(n.log, "name", successor.Name, "former_id", replaced)
	}
	return err
}

// predecessorOf returns the member whose name the new storage member successor wants.
func predecessorOf(s *state.State, successor state.Member) (state.Member, bool) {
	_, isAdded := s.Members[successor.ID]
	m, isTaken := s.MemberCalled(successor.Name)
	return m, isTaken && !isAdded && successor.Role == state.RoleStorage
}

// successorWaitsError returns an error that is no refusal, so that the successor asks again.
func successorWaitsError(reason error) error {
	e := replica.Errorf(replica.KindUnavailable, "%v", reason)
	e.Field = fieldSuccessorWaits
	return e
}

func successorWaits(err error) bool {
	e, ok := errors.AsType[*replica.Error](err)
	return ok && e.Field == fieldSuccessorWaits
}

// withdrawConfirmations runs until the node stops. While this member runs, its data is not lost. So it
// drops a confirmation of that loss, which would let in an empty directory at some later start.
func (n *Node) withdrawConfirmations() {
	if !n.WaitStarted(n.ctx) {
		return
	}
	n.withdrawConfirmation()
	clock.Every(n.ctx, checkConfirmationEvery, n.withdrawConfirmation)
}

func (n *Node) withdrawConfirmation() {
	if !n.State().Staged[n.id].AwaitsNewDisk() {
		return
	}
	ctx, cancel := context.WithTimeout(n.ctx, commitWithin)
	defer cancel()
	isConfirmed := false
	err := n.Change(ctx, func(s *state.State) (state.Command, error) {
		isConfirmed = s.Staged[n.id].AwaitsNewDisk()
		if !isConfirmed {
			return state.Command{}, nil
		}
		return state.Command{Unstage: &state.Unstage{}}, nil
	})
	if err != nil {
		n.log.Debug("dropping the confirmation of a new disk failed", "error", err)
	} else if isConfirmed {
		event.DiskKept.Report(n.log, "name", n.config.Name)
	}
}
