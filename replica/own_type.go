package replica

// OwnType is the strict bucket type that stores the cluster's internal records. Most of its buckets
// are named after consumer groups.
const OwnType = "feed-groups"

// ExpiringBucket is the bucket of OwnType for short-lived records: the results of requests with
// idempotency keys, and change feed positions for which clients hold only a compact token. Its name
// is not valid UTF-8, so it can't collide with the bucket of a consumer group.
const ExpiringBucket = "\xffexpiring"
