package records

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// strictCapability is the capability of members that know strict bucket types.
const strictCapability = "strict-keys"

// CreateBucketType creates a bucket type. For a strict type, it first checks the releases of the members. A member of
// an older release would ignore the field, and create a type that is not strict and can't be removed.
func CreateBucketType(ctx context.Context, admin ringdv1.AdminClient, t *ringdv1.BucketType) (*ringdv1.BucketType, error) {
	if t.Strict {
		status, err := admin.Status(ctx, &ringdv1.StatusRequest{})
		if err != nil {
			return nil, err
		}
		for _, m := range status.Members {
			if m.State != "gone" && !slices.Contains(m.Capabilities, strictCapability) {
				return nil, exit.New(exit.Precondition, "first upgrade all members", "member %s runs a release without strict bucket types", m.Name)
			}
		}
	}
	r, err := admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: t})
	return r.GetBucketType(), err
}
