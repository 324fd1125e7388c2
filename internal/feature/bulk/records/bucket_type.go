package records

import ringdv1 "github.com/ringd/ringd/api/ringd/v1"

// HasFeed reports whether t keeps a change feed.
func HasFeed(t *ringdv1.BucketType) bool { return t.GetFeedRetention().AsDuration() != 0 }

// IsFeedGroups reports whether t is the internal bucket type that stores the change feed positions
// of consumer groups. A cluster creates it when the first feed is enabled. The positions are
// meaningless in another cluster.
func IsFeedGroups(t *ringdv1.BucketType) bool { return t.Name == "feed-groups" && t.Strict }

// IsBookkeeping reports whether the given bucket holds only the cluster's internal records, such as
// the receipts that deduplicate requests. These buckets share the "feed-groups" bucket type with
// consumer groups, and are recognized by names too long for a group.
func IsBookkeeping(t *ringdv1.BucketType, bucket string) bool {
	const groupNameBytesMax = 64
	return IsFeedGroups(t) && len(bucket) > groupNameBytesMax
}
