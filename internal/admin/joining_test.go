package admin

import (
	"context"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
)

// joining is a member that takes connections and knows of no cluster yet.
// Nothing but its state and what it waits for may be asked for.
type joining struct{ baseMember }

func (joining) State() *state.State { return nil }

func (joining) Self() Self { return Self{} }

type silent[T any] struct{ grpc.ServerStreamingServer[T] }

func (silent[T]) Context() context.Context { return context.Background() }

// TestJoiningMember: requests that come before the member has joined are told
// to go elsewhere.
func TestJoiningMember(t *testing.T) {
	ctx := context.Background()
	admin := NewAdmin(joining{})
	key := &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}
	for name, ask := range map[string]func() error{
		"status": func() error { _, err := admin.Status(ctx, &ringdv1.StatusRequest{}); return err },
		"ring":   func() error { _, err := admin.Ring(ctx, &ringdv1.RingRequest{}); return err },
		"plan":   func() error { _, err := admin.Plan(ctx, &ringdv1.PlanRequest{}); return err },
		"commit": func() error { _, err := admin.Commit(ctx, &ringdv1.CommitRequest{}); return err },
		"stage":  func() error { _, err := admin.StageChange(ctx, &ringdv1.StageChangeRequest{}); return err },
		"abort":  func() error { _, err := admin.Abort(ctx, &ringdv1.AbortRequest{}); return err },
		"cancel": func() error { _, err := admin.Cancel(ctx, &ringdv1.CancelRequest{}); return err },
		"remove": func() error { _, err := admin.RemoveMember(ctx, &ringdv1.RemoveMemberRequest{}); return err },
		"create": func() error {
			_, err := admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{})
			return err
		},
		"settings": func() error { _, err := admin.GetSettings(ctx, &ringdv1.GetSettingsRequest{}); return err },
		"set": func() error {
			_, err := admin.UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{})
			return err
		},
		"transfers": func() error { _, err := admin.Transfers(ctx, &ringdv1.TransfersRequest{}); return err },
		"repair": func() error {
			return admin.Repair(&ringdv1.RepairRequest{}, silent[ringdv1.RepairProgress]{})
		},
		"verify": func() error {
			return admin.Verify(&ringdv1.VerifyRequest{}, silent[ringdv1.VerifyProgress]{})
		},
		"trees": func() error {
			return admin.CheckTrees(&ringdv1.CheckTreesRequest{}, silent[ringdv1.CheckTreesProgress]{})
		},
		"members":          func() error { _, err := admin.Members(ctx, &ringdv1.MembersRequest{}); return err },
		"recover":          func() error { _, err := admin.Recover(ctx, &ringdv1.RecoverRequest{}); return err },
		"updateBucketType": func() error { _, err := admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{}); return err },
		"listBucketTypes":  func() error { _, err := admin.ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{}); return err },
		"describeBucketType": func() error {
			_, err := admin.DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{})
			return err
		},
		"salvage":    func() error { return admin.Salvage(&ringdv1.SalvageRequest{}, nil) },
		"incomplete": func() error { return admin.RepairIncomplete(&ringdv1.RepairIncompleteRequest{}, nil) },
		"inspect":    func() error { _, err := admin.Inspect(ctx, &ringdv1.InspectRequest{Key: key}); return err },
	} {
		if err := ask(); status.Code(err) != codes.Unavailable {
			t.Errorf("%s: %v", name, err)
		}
	}
}
