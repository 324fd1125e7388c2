package lifecycle_test

import (
	"context"
	"os"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/ring"
)

// startThree starts a cluster whose bucket types all have three replicas.
func startThree(t *testing.T) (a, b, c *membertest.Member) {
	a = membertest.StartWith(t, "a", func(c *member.Config) { c.Replicas = 3 })
	b = membertest.Start(t, "b", a.Endpoints().GRPC)
	c = membertest.Start(t, "c", a.Endpoints().GRPC)
	membertest.Share(t, a, b, c)
	membertest.CommitAll(t, a, nil)
	wait.Until(t, "all members vote", func() bool { return len(a.Node.Voters()) == 3 })
	return a, b, c
}

func stageAt(ctx context.Context, at *membertest.Member, name string, action ringdv1.MemberChange_Action) error {
	change := &ringdv1.MemberChange{Member: name, Action: action}
	return expect.ErrOf(admin.NewAdmin(at).StageChange(ctx, &ringdv1.StageChangeRequest{Changes: []*ringdv1.MemberChange{change}}))
}

// A stopped member is not given up while another owner, which runs, has lost its data.
func TestNewDiskIsRefusedBesideAnIncompleteOwner(t *testing.T) {
	t.Parallel()
	a, b, c := startThree(t)
	membertest.Stop(t, b)
	membertest.Stop(t, c)
	expect.NoError(t, os.RemoveAll(b.Path("store")))
	b = membertest.StartConfig(t, b.Config)
	wait.Until(t, "the losses are known", func() bool { return b.Incomplete().Mending+len(b.Incomplete().Stuck) == 8 })
	const mayLack, hasLost = "may lack acknowledged writes", "b has lost data"
	isRefused := func(what, reason string, try func(context.Context) error) {
		wait.For(t, what+" to be refused", func(ctx context.Context) error {
			err := try(ctx)
			if err == nil {
				t.Fatalf("%s is accepted", what)
			}
			if !strings.Contains(err.Error(), reason) {
				return err
			}
			return nil
		})
	}
	isRefused("replace-disk", mayLack, func(ctx context.Context) error {
		return stageAt(ctx, a, "c", ringdv1.MemberChange_REPLACE_DISK)
	})

	spare := membertest.Start(t, "spare", a.Endpoints().GRPC)
	membertest.CommitAll(t, a, map[ring.MemberID]state.Change{spare.ID: {Join: true}})
	isRefused("an automatic removal", mayLack, func(context.Context) error {
		return a.Node.GiveUp(a.State().Members[c.ID])
	})

	membertest.AgreeAsAdmin(t, func() error { return stageAt(t.Context(), a, "c", ringdv1.MemberChange_REMOVE) })
	service := admin.NewAdmin(a)
	var plan *ringdv1.PlanResponse
	membertest.AgreeAsAdmin(t, func() (err error) {
		plan, err = service.Plan(t.Context(), &ringdv1.PlanRequest{})
		return err
	})
	expect.Equal(t, "the plan warns: "+plan.DataLoss, strings.Contains(plan.DataLoss, hasLost), true)
	commit := &ringdv1.CommitRequest{Epoch: plan.Epoch, Revision: &plan.Revision}
	isRefused("a plain commit", hasLost, func(ctx context.Context) error { return expect.ErrOf(service.Commit(ctx, commit)) })
	commit.AcceptDataLoss = true
	membertest.AgreeAsAdmin(t, func() error { return expect.ErrOf(service.Commit(t.Context(), commit)) })
}

// After an aborted replacement, the old member is listed under another name. Its host is still known by its own.
func TestNewDiskAfterAnAbortedReplacement(t *testing.T) {
	t.Parallel()
	a, b, old := startThree(t)
	membertest.Stop(t, old)
	wait.For(t, "the removal", func(ctx context.Context) error { return stageAt(ctx, a, "c", ringdv1.MemberChange_REMOVE) })
	successor := membertest.Start(t, "c", a.Endpoints().GRPC)
	membertest.Agree(t, func() error { return a.Apply(t.Context(), state.Command{Unstage: &state.Unstage{}}) })
	membertest.Agree(t, func() error {
		return a.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: successor.ID}})
	})
	// If the successor has a vote, a and b are no majority without it.
	wait.Until(t, "the successor is out of the raft log", func() bool { return a.Node.Roles()[successor.ID] == "" })
	membertest.Stop(t, successor)
	membertest.Share(t, a, b)

	empty := membertest.ConfigOf(t, "c", a.Endpoints().GRPC)
	expect.Says(t, expect.ErrOf(member.Start(t.Context(), empty)), "if that member's disk is only not mounted")
	wait.For(t, "replace-disk", func(ctx context.Context) error {
		return stageAt(ctx, a, "c", ringdv1.MemberChange_REPLACE_DISK)
	})
	rebuilt := membertest.Start(t, "c", a.Endpoints().GRPC)
	expect.Equal(t, "the new member takes slots", rebuilt.State().Members[rebuilt.ID].Placed, true)
	expect.Equal(t, "the old member is out", rebuilt.State().IsOut(old.ID), true)
}
