package member

import (
	"context"
	"errors"
	"testing"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A member joins and leaves by itself. Drain succeeds only once the member is out, and otherwise says why not.
func TestJoinAndDrain(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	a := c.members[0]
	says(t, receive(t, "Drain", async(func() error { return a.Drain(t.Context()) })), "8 slots are still its own: the setting elastic is off")
	c.set(t, func(s *state.Settings) { s.Elastic = true })
	b := startMemberWith(t, "b", func(c *Config) { c.AutoCommit = true }, a.Endpoints().GRPC)
	self := func() state.Member { return b.State().Members[b.dir.ID()] }
	wait.Until(t, "the member has its slots", func() bool { return self().Placed && len(b.State().Moves) == 0 })
	equal(t, "moves", metric(t, a.observer.Registry(), "moves_handed_over_total") > 0, true)
	drain := func() error { return b.Drain(t.Context()) }

	// Drain waits while an operator has staged a change, and ends if an operator cancels the leave.
	held := hold[replica.BeginMove](t, c.filters[a])
	weight := state.Stage{Changes: map[ring.MemberID]state.Change{a.dir.ID(): {Weight: 2}}}
	agree(t, func() error { return b.Apply(t.Context(), state.Command{Stage: &weight}) })
	says(t, b.Drain(cancelled()), "a person has staged")
	equal(t, "joining has ended", b.joining.Err(), context.Canceled)
	drained := async(drain)
	agree(t, func() error { return b.Apply(t.Context(), state.Command{Unstage: &state.Unstage{}}) })
	h := receive(t, "a move", held)
	says(t, b.Drain(cancelled()), "slots are still its own; it continues to leave")
	equal(t, "left", b.Left(), false)
	equal(t, "the leave shows as progress", b.maintenance.Handover() != a.maintenance.Handover(), true)
	agree(t, func() error { return b.Apply(t.Context(), state.Command{CancelMoves: &state.CancelMoves{}}) })
	says(t, receive(t, "Drain", drained), "the leave was cancelled")
	c.filters[a].clear()
	h.answer(refusal(replica.KindAborted))
	for len(held) > 0 {
		(<-held).answer(refusal(replica.KindAborted))
	}

	must(t, receive(t, "Drain", async(drain)))
	equal(t, "left", b.Left(), true)
	if err := receive(t, "the end of the member", b.Failed()); !errors.Is(err, cluster.ErrLeft) {
		t.Error(err)
	}
}
