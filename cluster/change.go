package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

var errNoLeader = replica.ReasonNoLeader.Errorf(
	"the members have no leader: a majority of them has to be up for changes to the cluster")

// Change performs a read-modify-write of the cluster state. It calls the given function with an
// up-to-date state, and applies the command that the function returns. If the command conflicts
// with another one (KindAborted), Change retries with the newer state. If the function returns an
// error or an empty command, nothing is applied. Other errors are those of Apply.
func (n *Node) Change(ctx context.Context, change func(*state.State) (state.Command, error)) error {
	var wait commitTimeoutBackoff
	for {
		err := wait.try(ctx, n.refreshConfirmed)
		if err != nil && replica.KindOf(err) == replica.KindUnavailable && n.ctx.Err() == nil && mayRetry(ctx) {
			continue
		}
		if err != nil {
			return err
		}
		c, err := change(n.State())
		if err != nil || c == (state.Command{}) {
			return err
		}
		if err = n.consensus.apply(ctx, c); replica.KindOf(err) != replica.KindAborted || ctx.Err() != nil {
			return err
		}
	}
}

// Apply asks the leader to append c to the raft log. It returns once this member serves a state
// that contains the change. Errors are those of state.State.Apply, or of KindUnavailable if there
// is no leader, or of KindUnknown if the command may or may not take effect.
func (n *Node) Apply(ctx context.Context, c state.Command) error { return n.consensus.apply(ctx, c) }

func (cs *consensus) apply(ctx context.Context, c state.Command) error {
	c, err := cs.prepare(c)
	if err != nil {
		return err
	}
	for {
		var err error = errNoLeader
		if leader, ok := cs.leader(); ok && leader == cs.id {
			err = cs.propose(c)
		} else if ok {
			err = cs.forward(ctx, leader, c)
		}
		if err == nil || replica.KindOf(err) != replica.KindUnavailable || cs.ctx.Err() != nil || !mayRetry(ctx) {
			return err
		}
	}
}

// mayRetry waits before another attempt, and reports whether to make it. If the deadline of ctx is near, it
// returns false immediately, so that the caller can report the real failure instead of a timeout.
func mayRetry(ctx context.Context) bool {
	if at, ok := ctx.Deadline(); ok && time.Until(at) < 2*retryEvery {
		return false
	}
	return clock.Sleep(ctx, retryEvery)
}

// propose adds a command to the log. This member has to be the leader.
func (cs *consensus) propose(c state.Command) error {
	c, err := cs.prepare(c)
	if err != nil {
		return err
	}
	b, err := c.Encode()
	if err != nil {
		return err
	}
	if cs.DoubtsState() {
		return errStateInDoubt
	}
	if c.Bootstrap == nil {
		if err := cs.checkLogIsComplete(); err != nil {
			return err
		}
	}
	log, before := cs.raft.Load(), cs.State()
	response, err := log.Apply(b, callTimeout)
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout),
		errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return errNoLeader
	case err != nil:
		return &replica.Error{
			Kind:         replica.KindUnknown,
			Message:      "the change may or may not come into effect: " + err.Error(),
			MaybeApplied: true,
		}
	}
	cs.notifyCommit()
	if cs.hasForked(before) { // The next generation may begin without this command.
		return notFollowed(errStateInDoubt)
	}
	// A leader whose state is wrong may refuse a command that the others accept, or the reverse.
	if err := cs.checkAgainstLog(); err != nil {
		return notFollowed(err)
	}
	return response.(applyResult).err
}

// forward sends a command to the leader, and adopts the resulting state.
func (cs *consensus) forward(ctx context.Context, leader ring.MemberID, c state.Command) error {
	addr, ok := cs.peers.resolve(leader)
	if !ok {
		return errNoLeader
	}
	b, err := c.Encode()
	if err != nil {
		return err
	}
	a, err := cs.ask(ctx, addr, callApply, callRequest{Command: b})
	if isOtherCluster(err) {
		return errNoLeader // The leader's last known address now belongs to a member of another cluster.
	}
	if err != nil {
		return err
	}
	if err := cs.Adopt(a.State); err != nil {
		return notFollowed(err)
	}
	return nil
}

// notFollowed returns the error for a command that the log has committed, but that this member could not apply.
func notFollowed(err error) error {
	return &replica.Error{
		Kind:         replica.KindUnknown,
		Message:      "the change was committed, but this member can't apply it: " + err.Error(),
		MaybeApplied: true,
	}
}

// Plan returns the current cluster state, and the placement of partitions that committing its
// staged changes would produce.
func (n *Node) Plan() (*state.State, ring.Placement, error) {
	s := n.State()
	from, err := s.Planned()
	if err != nil {
		return s, ring.Placement{}, err
	}
	p, err := ring.Plan(from.Ring, from.Candidates())
	if err != nil {
		return s, p, replica.Errorf(replica.KindPrecondition, "%v", err)
	}
	return s, p, nil
}

// Commit commits the rebalancing plan that an operator has reviewed at the given ring epoch and
// state revision. It reports whether there was anything to do. It returns an error of KindAborted
// if the plan is out of date: the revision or epoch.Generation is no longer current. It ignores
// epoch.Number, which grows with each finished move of a replica although the plan stays the same.
func (n *Node) Commit(ctx context.Context, epoch ring.Epoch, revision uint64, acceptDataLoss bool) (bool, error) {
	for {
		s, p, err := n.Plan()
		if err != nil {
			return false, err
		}
		if now := s.Ring.Epoch(); now.Generation != epoch.Generation || s.Revision != revision {
			return false, replica.Errorf(replica.KindAborted,
				"the ring is at epoch %v and revision %d, but the plan was made at epoch %v and revision %d, so it is out of date: look at the plan again",
				now, s.Revision, epoch, revision)
		}
		if len(p.Moves) == 0 && !s.HasStaged() {
			return false, nil
		}
		c := s.CommitOf(p, acceptDataLoss)
		err = n.consensus.apply(ctx, state.Command{CommitPlan: &c})
		if replica.KindOf(err) != replica.KindAborted {
			return err == nil, err
		}
		// The cluster state changed concurrently, so fetch it and retry. If the only change is that
		// replica moves have finished, the retry commits the same plan. Otherwise it returns
		// KindAborted.
		if refreshErr := n.Refresh(ctx); refreshErr != nil || ctx.Err() != nil {
			return false, err
		}
	}
}
