package member_test

import (
	"context"
	"errors"
	"testing"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A member joins and leaves by itself. Drain succeeds only once the member is out, and otherwise says why not.
func TestJoinAndDrain(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 1)
	a := c.Members[0]
	expect.Says(t, wait.Receive(t, "Drain", wait.Async(func() error { return a.Drain(t.Context()) })), "8 slots are still its own: the setting elastic is off")
	c.Set(t, func(s *state.Settings) { s.Elastic = true })
	b := membertest.StartWith(t, "b", func(c *member.Config) { c.AutoCommit = true }, a.Endpoints().GRPC)
	self := func() state.Member { return b.State().Members[b.ID] }
	wait.Until(t, "the member has its slots", func() bool { return self().Placed && len(b.State().Moves) == 0 })
	expect.Equal(t, "moves", a.Metric(t, "moves_handed_over_total") > 0, true)
	drain := func() error { return b.Drain(t.Context()) }

	// Drain waits while an operator has staged a change, and ends if an operator cancels the leave.
	held := membertest.Hold[replica.BeginMove](t, c.Filters[a])
	weight := state.Stage{Changes: map[ring.MemberID]state.Change{a.ID: {Weight: 2}}}
	membertest.Agree(t, func() error { return b.Apply(t.Context(), state.Command{Stage: &weight}) })
	expect.Says(t, b.Drain(membertest.Cancelled()), "a person has staged")
	expect.Equal(t, "joining has ended", b.Joining().Err(), context.Canceled)
	drained := wait.Async(drain)
	membertest.Agree(t, func() error { return b.Apply(t.Context(), state.Command{Unstage: &state.Unstage{}}) })
	h := wait.Receive(t, "a move", held)
	expect.Says(t, b.Drain(membertest.Cancelled()), "slots are still its own; it continues to leave")
	expect.Equal(t, "left", b.Left(), false)
	expect.Equal(t, "the leave shows as progress", b.Maintenance.Handover() != a.Maintenance.Handover(), true)
	membertest.Agree(t, func() error { return b.Apply(t.Context(), state.Command{CancelMoves: &state.CancelMoves{}}) })
	expect.Says(t, wait.Receive(t, "Drain", drained), "the leave was cancelled")
	c.Filters[a].Clear()
	h.Answer(membertest.Refusal(replica.KindAborted))
	for len(held) > 0 {
		(<-held).Answer(membertest.Refusal(replica.KindAborted))
	}

	expect.NoError(t, wait.Receive(t, "Drain", wait.Async(drain)))
	expect.Equal(t, "left", b.Left(), true)
	if err := wait.Receive(t, "the end of the member", b.Failed()); !errors.Is(err, cluster.ErrLeft) {
		t.Error(err)
	}
}
