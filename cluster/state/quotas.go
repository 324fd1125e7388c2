package state

import "github.com/ringd/ringd/replica"

// checkQuotas returns an error if t has quotas that the cluster can't enforce.
func checkQuotas(t replica.BucketType) error {
	switch {
	case t.Quotas == "":
		return nil
	case t.Name == RedisPagesType:
		return replica.Invalid("bytes_max", "bucket type %q counts toward the quotas of %q: set them there",
			t.Name, RedisType)
	case t.Name == FeedGroupsType || t.Name == TimersType:
		return replica.Invalid("bytes_max", "bucket type %q is internal to the cluster, and can't have a quota", t.Name)
	}
	return nil
}
