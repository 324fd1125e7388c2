package member

import (
	"context"
	"os"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/ring"
)

// startThree starts a cluster whose bucket types all have three replicas.
func startThree(t *testing.T) (a, b, c *Member) {
	a = startMemberWith(t, "a", func(c *Config) { c.Replicas = 3 })
	b = startMember(t, "b", a.Endpoints().GRPC)
	c = startMember(t, "c", a.Endpoints().GRPC)
	share(t, a, b, c)
	commitAll(t, a, nil)
	wait.Until(t, "all members vote", func() bool { return len(a.node.Voters()) == 3 })
	return a, b, c
}

func stageAt(ctx context.Context, at *Member, name string, action ringdv1.MemberChange_Action) error {
	change := &ringdv1.MemberChange{Member: name, Action: action}
	return errOf(admin.NewAdmin(at).StageChange(ctx, &ringdv1.StageChangeRequest{Changes: []*ringdv1.MemberChange{change}}))
}

// A stopped member is not given up while another owner, which runs, has lost its data.
func TestNewDiskIsRefusedBesideAnIncompleteOwner(t *testing.T) {
	t.Parallel()
	a, b, c := startThree(t)
	stop(t, b)
	stop(t, c)
	must(t, os.RemoveAll(b.dir.Path("store")))
	b = startConfig(t, b.config)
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

	spare := startMember(t, "spare", a.Endpoints().GRPC)
	commitAll(t, a, map[ring.MemberID]state.Change{spare.dir.ID(): {Join: true}})
	isRefused("an automatic removal", mayLack, func(context.Context) error {
		return a.node.GiveUp(a.State().Members[c.dir.ID()])
	})

	agreeAsAdmin(t, func() error { return stageAt(t.Context(), a, "c", ringdv1.MemberChange_REMOVE) })
	service := admin.NewAdmin(a)
	var plan *ringdv1.PlanResponse
	agreeAsAdmin(t, func() (err error) {
		plan, err = service.Plan(t.Context(), &ringdv1.PlanRequest{})
		return err
	})
	equal(t, "the plan warns: "+plan.DataLoss, strings.Contains(plan.DataLoss, hasLost), true)
	commit := &ringdv1.CommitRequest{Epoch: plan.Epoch, Revision: &plan.Revision}
	isRefused("a plain commit", hasLost, func(ctx context.Context) error { return errOf(service.Commit(ctx, commit)) })
	commit.AcceptDataLoss = true
	agreeAsAdmin(t, func() error { return errOf(service.Commit(t.Context(), commit)) })
}

// After an aborted replacement, the old member is listed under another name. Its host is still known by its own.
func TestNewDiskAfterAnAbortedReplacement(t *testing.T) {
	t.Parallel()
	a, b, old := startThree(t)
	stop(t, old)
	wait.For(t, "the removal", func(ctx context.Context) error { return stageAt(ctx, a, "c", ringdv1.MemberChange_REMOVE) })
	successor := startMember(t, "c", a.Endpoints().GRPC)
	agree(t, func() error { return a.Apply(t.Context(), state.Command{Unstage: &state.Unstage{}}) })
	agree(t, func() error {
		return a.Apply(t.Context(), state.Command{RemoveMember: &state.RemoveMember{ID: successor.dir.ID()}})
	})
	// If the successor has a vote, a and b are no majority without it.
	wait.Until(t, "the successor is out of the raft log", func() bool { return a.node.Roles()[successor.dir.ID()] == "" })
	stop(t, successor)
	share(t, a, b)

	empty := configOf(t, "c", a.Endpoints().GRPC)
	says(t, errOf(Start(t.Context(), empty)), "if that member's disk is only not mounted")
	wait.For(t, "replace-disk", func(ctx context.Context) error {
		return stageAt(ctx, a, "c", ringdv1.MemberChange_REPLACE_DISK)
	})
	rebuilt := startMember(t, "c", a.Endpoints().GRPC)
	equal(t, "the new member takes slots", rebuilt.State().Members[rebuilt.dir.ID()].Placed, true)
	equal(t, "the old member is out", rebuilt.State().IsOut(old.dir.ID()), true)
}
