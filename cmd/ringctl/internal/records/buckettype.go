package records

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// The capabilities of members that know strict bucket types, change feeds, separators, and indexes.
const (
	strictCapability  = "strict-keys"
	feedsCapability   = "feeds"
	rangesCapability  = "wire-7"
	indexesCapability = rangesCapability
)

// HasFeed reports whether t keeps a change feed.
func HasFeed(t *ringdv1.BucketType) bool { return t.GetFeedRetention().AsDuration() != 0 }

// IsFeedGroups reports whether t is the bucket type in which a cluster keeps the positions of groups that read change
// feeds. The cluster creates it with its first feed. The positions are of no use in another cluster.
func IsFeedGroups(t *ringdv1.BucketType) bool { return t.Name == "feed-groups" && t.Strict }

// IsBookkeeping reports whether a bucket has only the cluster's own records, such as receipts. Such a bucket stands beside
// those of the groups, under a name that is too long for a group.
func IsBookkeeping(t *ringdv1.BucketType, bucket string) bool {
	const groupNameBytesMax = 64
	return IsFeedGroups(t) && len(bucket) > groupNameBytesMax
}

// CheckMembers returns an error if t is strict or has a feed, a separator or indexes, and a member runs a release without that
// feature. Such a member would ignore the field, and create a type that lacks the feature.
func CheckMembers(ctx context.Context, admin ringdv1.AdminClient, t *ringdv1.BucketType) error {
	if !t.Strict && !HasFeed(t) && t.Separator == "" && len(t.Indexes) == 0 {
		return nil
	}
	status, err := admin.Status(ctx, &ringdv1.StatusRequest{})
	for _, m := range status.GetMembers() {
		switch {
		case m.State == "gone":
		case t.Strict && !slices.Contains(m.Capabilities, strictCapability):
			return exit.New(exit.Precondition, "first upgrade all members", "member %s runs a release without strict bucket types", m.Name)
		case HasFeed(t) && !slices.Contains(m.Capabilities, feedsCapability):
			return exit.New(exit.Precondition, "first upgrade all members", "member %s runs a release without change feeds", m.Name)
		case t.Separator != "" && !slices.Contains(m.Capabilities, rangesCapability):
			return exit.New(exit.Precondition, "first upgrade all members", "member %s runs a release without collections", m.Name)
		case len(t.Indexes) > 0 && !slices.Contains(m.Capabilities, indexesCapability):
			return exit.New(exit.Precondition, "first upgrade all members", "member %s runs a release without indexes", m.Name)
		}
	}
	return err
}

// CreateBucketType creates a bucket type, if [CheckMembers] allows it.
func CreateBucketType(ctx context.Context, admin ringdv1.AdminClient, request *ringdv1.CreateBucketTypeRequest) (*ringdv1.BucketType, error) {
	if err := CheckMembers(ctx, admin, request.BucketType); err != nil {
		return nil, err
	}
	r, err := admin.CreateBucketType(ctx, request)
	return r.GetBucketType(), err
}

// UpdateBucketType changes the options that t has, if [CheckMembers] allows it.
func UpdateBucketType(ctx context.Context, admin ringdv1.AdminClient, t *ringdv1.BucketType, removeIndexes ...string) (*ringdv1.BucketType, error) {
	if err := CheckMembers(ctx, admin, t); err != nil {
		return nil, err
	}
	r, err := admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: t, RemoveIndexes: removeIndexes})
	return r.GetBucketType(), err
}
