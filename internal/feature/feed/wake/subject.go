package wake

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
)

// SubjectOf returns the hash that identifies what a reader follows: a bucket type, a bucket or a
// collection. The arguments are as in replica.Changes. Members exchange the result, so the hash
// must not change.
func SubjectOf(bucketType, bucket, collection string) replica.FeedSubject {
	const spread = 1099511628211 // an odd factor, so that the order of the names matters
	sum := (xxhash.Sum64String(bucketType)*spread+xxhash.Sum64String(bucket))*spread + xxhash.Sum64String(collection)
	return replica.FeedSubject(sum >> 32)
}
