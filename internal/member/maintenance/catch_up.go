package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// catchUpRecheckAfter is the delay before CatchUp rechecks a difference between replicas. It is
	// short, because a backup handles its partitions sequentially.
	catchUpRecheckAfter = 20 * time.Millisecond
	// overloadedPause is the pause before an overloaded vnode is asked again.
	overloadedPause = 100 * time.Millisecond
)

// CatchUp ensures that this member's vnode of p has every write to the given bucket types that a
// majority has acknowledged. It runs an anti-entropy session with each owner that is up. It fails
// unless, for each type, a majority of the owners took part with complete data.
//
// It returns the vnode's incarnation, an ID that changes on every restart or data loss. Once that ID
// changes, the vnode may lack such writes again.
func (mr *Runner) CatchUp(ctx context.Context, p ring.PartitionID, bucketTypes []string) (incarnation uint64, _ error) {
	clusterState := mr.node.State()
	own, err := mr.completeStatus(ctx, clusterState, p, mr.self)
	if err != nil {
		return 0, err
	}
	failures := make(map[ring.MemberID]error)
	for _, peer := range clusterState.Ring.Owners(p) {
		if peer != mr.self {
			failures[peer] = mr.catchUpWith(ctx, clusterState, p, peer, own)
		}
	}
	for _, name := range bucketTypes {
		owners := clusterState.Ring.FirstOwners(p, clusterState.BucketTypes[name].N)
		if !slices.Contains(owners, mr.self) {
			return 0, fmt.Errorf("catching up: this member has no replica of bucket type %s", name)
		}
		failed := slices.DeleteFunc(slices.Clone(owners), func(id ring.MemberID) bool { return failures[id] == nil })
		if 2*len(failed) >= len(owners) {
			return 0, fmt.Errorf("catching up: no majority of the owners of bucket type %s completed anti-entropy: %w",
				name, failures[failed[0]])
		}
	}
	return own.Incarnation, nil
}

func (mr *Runner) catchUpWith(
	ctx context.Context, clusterState *state.State, p ring.PartitionID, peer ring.MemberID, own replica.StatusAnswer,
) error {
	if !mr.coord.Reaches(peer) {
		return fmt.Errorf("member %s is down", clusterState.NameOf(peer))
	}
	other, err := mr.completeStatus(ctx, clusterState, p, peer)
	if err != nil || slices.Equal(own.Roots, other.Roots) {
		return err
	}
	r := clusterState.Ring
	ownSlot, isOwner := r.SlotOf(p, mr.self)
	if !isOwner {
		return fmt.Errorf("the member does not own partition %d", p)
	}
	peerSlot, _ := r.SlotOf(p, peer)
	x := handoff.NewConcurrentSession(handoff.SessionConfig{
		Partition: p, Self: mr.self, Peer: peer, SelfSlot: ownSlot, PeerSlot: peerSlot,
		Replicas: r.Replicas(), FirstReplicas: r.FirstReplicas(), Leaves: replica.Leaves(r.Partitions()),
		SecondLook: catchUpRecheckAfter, Sending: mr.config.Sending,
	})
	if err := mr.transfers.runAt(ctx, r.Epoch(), p, x); err != nil {
		return err
	}
	if !x.Agreed() {
		return fmt.Errorf("the anti-entropy session with member %s found a corrupt record", clusterState.NameOf(peer))
	}
	return nil
}

func (mr *Runner) completeStatus(
	ctx context.Context, clusterState *state.State, p ring.PartitionID, of ring.MemberID,
) (replica.StatusAnswer, error) {
	answer, err := mr.askWithRetries(ctx, replica.Envelope{
		To:        of,
		Epoch:     clusterState.Ring.Epoch(),
		Partition: p,
		Message:   replica.Status{},
	})
	if err != nil {
		return replica.StatusAnswer{}, err
	}
	status, ok := answer.(replica.StatusAnswer)
	if !ok || status.Incomplete {
		return status, fmt.Errorf("catching up: the replica at member %s lacks data, so it can't count towards a majority", clusterState.NameOf(of))
	}
	return status, nil
}

// AskOwn sends a message to this member's vnode of p, and returns the answer.
func (mr *Runner) AskOwn(ctx context.Context, p ring.PartitionID, m replica.Message) (replica.Message, error) {
	return mr.askWithRetries(ctx, replica.Envelope{
		To:        mr.self,
		Epoch:     mr.node.State().Ring.Epoch(),
		Partition: p,
		Message:   m,
	})
}

// VerifyRecords returns once this member's vnode of p has compared its records with its Merkle
// trees, which it does once after each start. If records were lost, the vnode then knows of it.
func (mr *Runner) VerifyRecords(ctx context.Context, p ring.PartitionID) error {
	for {
		_, err := mr.askOnce(ctx, replica.Envelope{
			To:        mr.self,
			Epoch:     mr.node.State().Ring.Epoch(),
			Partition: p,
			Deadline:  clock.Now().Add(answerWithin),
			Message:   replica.VerifyRecords{},
		})
		if !isOverloaded(err) || ctx.Err() != nil {
			return err
		}
		mr.throttle.await(ctx, handoff.PriorityNormal, replica.VerifiedBytes)
	}
}

// askWithRetries sends a message to a vnode, and returns the answer. It retries while the vnode is
// overloaded, for at most answerWithin.
func (mr *Runner) askWithRetries(ctx context.Context, env replica.Envelope) (replica.Message, error) {
	env.Deadline = clock.Now().Add(answerWithin)
	ctx, cancel := context.WithDeadline(ctx, env.Deadline)
	defer cancel()
	for {
		answer, err := mr.askOnce(ctx, env)
		if !isOverloaded(err) || !clock.Sleep(ctx, overloadedPause) {
			return answer, err
		}
	}
}

func isOverloaded(err error) bool {
	refusal, ok := errors.AsType[*replica.Error](err)
	return ok && refusal.Kind == replica.KindOverloaded
}

// askOnce sends a message to a vnode, and waits for the answer until env.Deadline.
func (mr *Runner) askOnce(ctx context.Context, env replica.Envelope) (replica.Message, error) {
	env.From = mr.self
	ctx, cancel := context.WithDeadline(ctx, env.Deadline)
	defer cancel()
	outcomes := make(chan replica.Event, 1)
	mr.coord.Ask(env, 0, func(e replica.Event, _ replica.Spent) { outcomes <- e })
	var outcome replica.Event
	select {
	case outcome = <-outcomes:
	case <-ctx.Done():
	}
	answer, isAnswered := outcome.(replica.Answer)
	if !isAnswered {
		return nil, fmt.Errorf("member %s has not answered", mr.node.NameOf(env.To))
	}
	if failure, hasFailed := answer.Message.(replica.Failure); hasFailed {
		return nil, failure.Err
	}
	return answer.Message, nil
}
