// Package callresult defines how the large results of service calls count for storage quotas. Entities,
// receipts and the measurement of quotas all use it.
//
// A receipt counts for no quota. So under a quota, it leaves a large result to a key of its own, whose
// name begins with the service's bucket. The result of a call that has changed nothing is not stored.
package callresult

import "strings"

// CodeOnlyRead is the code of a successful answer whose call has changed nothing, and whose result the
// entity has not kept. Releases before 0.7 ignore the code of a success.
const CodeOnlyRead = "ringd/only-read"

// The names of bucket types and services don't contain the separator.
const (
	separator = ":"
	keyPrefix = "result" + separator
)

// Prefix returns the common prefix of the keys of results, for all buckets whose names begin with
// bucketPrefix.
func Prefix(bucketType, bucketPrefix string) string {
	return keyPrefix + bucketType + separator + bucketPrefix
}

// Key returns the key of the result that belongs to the named receipt. It is in the bucket of receipts.
func Key(bucketType, bucket, receipt string) string {
	return Prefix(bucketType, bucket) + separator + receipt
}

// BucketOf returns the bucket for which a key in the bucket of receipts counts. It reports false if
// the key is not that of a result.
func BucketOf(key string) (bucketType, bucket string, ok bool) {
	names, ok := strings.CutPrefix(key, keyPrefix)
	bucketType, rest, _ := strings.Cut(names, separator)
	bucket, _, _ = strings.Cut(rest, separator)
	return bucketType, bucket, ok
}
