package replica

// OwnType is the strict bucket type that has the cluster's own records. Most of its buckets are named after groups.
const OwnType = "feed-groups"

// ExpiringBucket is the bucket of OwnType that has the receipts of requests and the bases of short positions.
// The name of a group is UTF-8, so no group can have this one.
const ExpiringBucket = "\xffexpiring"
