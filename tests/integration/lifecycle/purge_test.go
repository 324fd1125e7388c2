package lifecycle_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// A hint may have the only copy of a deletion.
func TestPurgeWaitsForTheHintsOfOtherMembers(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a, b := c.Members[0], c.Members[1]
	const answersWithHints = 3
	var asked atomic.Int32
	c.Filters[b].Set(t, func(env replica.Envelope, back peer.Answerer) bool {
		if _, ok := env.Message.(replica.FindStrays); !ok || env.Partition != 1 || asked.Add(1) > answersWithHints {
			return false
		}
		back.Answer(membertest.AnswerTo(env, replica.FindStraysAnswer{Any: true, HasHints: true}))
		return true
	})
	wait.Limits{Attempt: wait.Within}.For(t, "a purge that reaches b", func(ctx context.Context) error {
		_, unreached, err := a.Maintenance.PreparePurge(ctx)
		if err == nil && len(unreached) > 0 {
			return replica.Errorf(replica.KindUnavailable, "%q can't be reached", unreached)
		}
		return err
	})
	expect.Equal(t, "b was asked until it had no hints", asked.Load() > answersWithHints, true)
}

func TestPurgeFailsWhileAnotherMemberKeepsHints(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	c.Filters[c.Members[1]].Set(t, func(env replica.Envelope, back peer.Answerer) bool {
		_, isAsked := env.Message.(replica.FindStrays)
		if isAsked {
			back.Answer(membertest.AnswerTo(env, replica.FindStraysAnswer{Any: true, HasHints: true}))
		}
		return isAsked
	})
	wait.Until(t, "the purge names the hints", func() bool {
		_, _, err := c.Members[0].Maintenance.PreparePurge(t.Context())
		return err != nil && strings.Contains(err.Error(), "hints of member b: hinted handoff")
	})
}

// Data that is on its way to a member gets no deletions.
func TestPurgeWaitsForAMoveToTheMember(t *testing.T) {
	t.Parallel()
	a := membertest.StartCluster(t, 1).Members[0]
	b := membertest.Start(t, "b", a.Endpoints().GRPC)
	membertest.Share(t, a, b)

	// The raft log does not have this move, so it never ends.
	next, err := a.State().Apply(state.Command{CreateBucketType: new(replica.NewBucketType("new", 1))})
	expect.NoError(t, err)
	next.LastMove++
	next.MovesTotal = 1
	next.Moves = []replica.Move{{Number: next.LastMove, Partition: 2, From: a.Internals.ID, To: b.Internals.ID}}
	membertest.Adopt(t, next, b)
	wait.Until(t, "the purge names the move", func() bool {
		_, _, err := b.Maintenance.PreparePurge(t.Context())
		return err != nil && strings.Contains(err.Error(), "partition 2 has yet to move")
	})
}
