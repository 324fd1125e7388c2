// Package buckettypes creates and updates bucket types. It refuses options that a member running an
// older release would silently ignore.
package buckettypes

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/bulk/records"
)

// Capabilities that a member advertises if it supports strict bucket types, change feeds, key
// separators and indexes, respectively.
const (
	strictCapability  = "strict-keys"
	feedsCapability   = "feeds"
	rangesCapability  = "wire-7"
	indexesCapability = rangesCapability
)

// The wire versions from which members support ordered bucket types, and quotas.
const (
	orderedWireVersion = 10
	quotasWireVersion  = 10
)

// CheckMembers returns an error if t is strict or ordered, or has a feed, a separator, indexes or quotas, and a
// member runs a release without that feature. Such a member would ignore the field, and create a type
// that lacks the feature.
func CheckMembers(ctx context.Context, admin ringdv1.AdminClient, t *ringdv1.BucketType) error {
	hasQuotas := t.GetBytesMax() > 0 || len(t.BucketQuotas) > 0
	if !hasQuotas && !t.Strict && !t.GetOrdered() && !records.HasFeed(t) && t.Separator == "" && len(t.Indexes) == 0 {
		return nil
	}
	status, err := admin.Status(ctx, &ringdv1.StatusRequest{})
	for _, m := range status.GetMembers() {
		switch {
		case m.State == "gone":
		case t.Strict && !slices.Contains(m.Capabilities, strictCapability):
			return exit.New(exit.Precondition, "first upgrade all members",
				"member %s runs a release without strict bucket types", m.Name)
		case records.HasFeed(t) && !slices.Contains(m.Capabilities, feedsCapability):
			return exit.New(exit.Precondition, "first upgrade all members",
				"member %s runs a release without change feeds", m.Name)
		case t.Separator != "" && !slices.Contains(m.Capabilities, rangesCapability):
			return exit.New(exit.Precondition, "first upgrade all members",
				"member %s runs a release without collections", m.Name)
		case t.GetOrdered() && m.WireVersion < orderedWireVersion:
			return exit.New(exit.Precondition, "first upgrade all members",
				"member %s runs a release without ordered bucket types", m.Name)
		case hasQuotas && m.WireVersion < quotasWireVersion:
			return exit.New(exit.Precondition, "first upgrade all members", "member %s runs a release without quotas", m.Name)
		case len(t.Indexes) > 0 && !slices.Contains(m.Capabilities, indexesCapability):
			return exit.New(exit.Precondition, "first upgrade all members", "member %s runs a release without indexes",
				m.Name)
		}
	}
	return err
}

// Create creates a bucket type, if [CheckMembers] allows it.
func Create(
	ctx context.Context, admin ringdv1.AdminClient, request *ringdv1.CreateBucketTypeRequest,
) (*ringdv1.BucketType, error) {
	if err := CheckMembers(ctx, admin, request.BucketType); err != nil {
		return nil, err
	}
	r, err := admin.CreateBucketType(ctx, request)
	return r.GetBucketType(), err
}

// Update applies the options that are set in t to the existing bucket type, if [CheckMembers]
// allows it.
func Update(
	ctx context.Context, admin ringdv1.AdminClient, t *ringdv1.BucketType, removeIndexes ...string,
) (*ringdv1.BucketType, error) {
	if err := CheckMembers(ctx, admin, t); err != nil {
		return nil, err
	}
	r, err := admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: t, RemoveIndexes: removeIndexes})
	return r.GetBucketType(), err
}
