package reading

import "github.com/ringd/ringd/cluster/account"

// Quota is a storage quota, with its usage in the whole cluster.
type Quota struct {
	Buckets             account.Range
	UsedBytes, BytesMax int64
}

// UsedRatio returns the usage as a fraction of the limit.
func (q Quota) UsedRatio() float64 { return float64(q.UsedBytes) / float64(q.BytesMax) }

// IsUsedUp reports whether writes are refused.
func (q Quota) IsUsedUp() bool { return q.UsedBytes >= q.BytesMax }
