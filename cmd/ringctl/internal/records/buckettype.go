package records

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// strictCapability is the capability of members that know strict bucket types.
const strictCapability = "strict-keys"

// CheckMembers returns an error if t is strict and a member runs a release without strict bucket types. Such a member
// would ignore the field, and create a type that is not strict and can't be removed.
func CheckMembers(ctx context.Context, admin ringdv1.AdminClient, t *ringdv1.BucketType) error {
	if !t.Strict {
		return nil
	}
	status, err := admin.Status(ctx, &ringdv1.StatusRequest{})
	for _, m := range status.GetMembers() {
		if m.State != "gone" && !slices.Contains(m.Capabilities, strictCapability) {
			return exit.New(exit.Precondition, "first upgrade all members", "member %s runs a release without strict bucket types", m.Name)
		}
	}
	return err
}

// CreateBucketType creates a bucket type, if [CheckMembers] allows it.
func CreateBucketType(ctx context.Context, admin ringdv1.AdminClient, t *ringdv1.BucketType) (*ringdv1.BucketType, error) {
	if err := CheckMembers(ctx, admin, t); err != nil {
		return nil, err
	}
	r, err := admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: t})
	return r.GetBucketType(), err
}
