package lifecycle_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// A gateway asks for the cluster state only once a second. Still, it has to know of a change as soon as another member has
// acknowledged it.
func TestCommandsReadTheAgreedStateFresh(t *testing.T) {
	t.Parallel()
	a, ctx := membertest.StartCluster(t, 1).Members[0], t.Context()
	gateway := membertest.StartWith(t, "gateway", func(c *member.Config) { c.Role = state.RoleGateway }, a.Endpoints().GRPC)
	wait.Until(t, "the gateway knows the leader", func() bool { return gateway.Node.Refresh(ctx) == nil })
	there, here := admin.NewAdmin(a), admin.NewAdmin(gateway)
	stage := func(zone string) {
		expect.NoError(t, expect.ErrOf(there.StageChange(ctx, &ringdv1.StageChangeRequest{Changes: []*ringdv1.MemberChange{{Member: "a", Zone: &zone}}})))
	}

	stage("north")
	plan, err := here.Plan(ctx, &ringdv1.PlanRequest{})
	expect.NoError(t, err)
	expect.Equal(t, "staged changes in the plan", len(plan.Staged), 1)
	expect.NoError(t, expect.ErrOf(there.Abort(ctx, &ringdv1.AbortRequest{})))
	status, err := here.Status(ctx, &ringdv1.StatusRequest{Fresh: true})
	expect.NoError(t, err)
	expect.Equal(t, "staged changes in the status, and whether it is stale", fmt.Sprint(len(status.Staged), status.Stale), "0 false")

	// A plan with nothing to do must not be committed over a change that it did not show.
	plan, err = here.Plan(ctx, &ringdv1.PlanRequest{})
	expect.NoError(t, err)
	stage("south")
	expect.Says(t, expect.ErrOf(here.Commit(ctx, &ringdv1.CommitRequest{Epoch: plan.Epoch, Revision: &plan.Revision})), "look at the plan again")

	create := func(name string) {
		expect.NoError(t, a.Apply(ctx, state.Command{CreateBucketType: new(replica.NewBucketType(name, 1))}))
	}
	create("described")
	expect.NoError(t, expect.ErrOf(here.DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: "described"})))
	create("listed")
	types, err := here.ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
	expect.NoError(t, err)
	expect.Equal(t, "bucket types", len(types.BucketTypes), len(a.State().BucketTypes))

	// Requests for data go by the gateway's own state.
	withTTL := &ringdv1.BucketType{Name: "listed", DefaultTtl: durationpb.New(time.Hour)}
	expect.NoError(t, expect.ErrOf(there.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: withTTL})))
	expect.Equal(t, "the TTL at the gateway", gateway.State().BucketTypes["listed"].DefaultTTL, time.Hour)
	expect.NoError(t, expect.ErrOf(there.UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{Values: map[string]string{"batch_max": "7"}})))
	expect.Equal(t, "a setting at the gateway", gateway.State().Settings.BatchMax, 7)

	membertest.Stop(t, a)
	status, err = here.Status(ctx, &ringdv1.StatusRequest{Fresh: true})
	expect.NoError(t, err)
	expect.Equal(t, "stale without a leader", status.Stale, true)
	expect.NoError(t, expect.ErrOf(here.ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})))
	soon, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	expect.Says(t, expect.ErrOf(here.Plan(soon, &ringdv1.PlanRequest{})), "Unavailable")
}
