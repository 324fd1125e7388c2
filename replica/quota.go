package replica

import (
	"fmt"
	"slices"
	"strings"
)

// Quota limits the bytes that a bucket type, or some of its buckets, may store.
type Quota struct {
	// Bucket is empty for the whole type.
	Bucket string
	// Prefix makes all buckets whose names begin with Bucket share the quota.
	Prefix   bool
	BytesMax int64
}

// Quotas holds the quotas of a bucket type, as sorted lines in quotaFormat. It is a string so that
// BucketType stays comparable.
type Quotas string

const quotaFormat = "%q %t %d\n"

// These bounds keep the cluster state small, and the check of a write cheap.
const (
	quotasMax           = 100
	quotaBucketBytesMax = 256
)

// All returns the quotas. It omits lines that BucketType.Validate would refuse as malformed.
func (q Quotas) All() (all []Quota) {
	for line := range strings.Lines(string(q)) {
		var one Quota
		if _, err := fmt.Sscanf(line, quotaFormat, &one.Bucket, &one.Prefix, &one.BytesMax); err == nil {
			all = append(all, one)
		}
	}
	return all
}

// With returns q with the given quotas in place of those for the same buckets. A BytesMax of 0
// removes a quota.
func (q Quotas) With(changes ...Quota) Quotas {
	limits := make(map[Quota]int64)
	for _, one := range append(q.All(), changes...) {
		limits[Quota{Bucket: one.Bucket, Prefix: one.Prefix}] = one.BytesMax
	}
	var lines []string
	for one, bytesMax := range limits {
		if bytesMax != 0 {
			lines = append(lines, fmt.Sprintf(quotaFormat, one.Bucket, one.Prefix, bytesMax))
		}
	}
	slices.Sort(lines)
	return Quotas(strings.Join(lines, ""))
}

func (q Quotas) validate() error {
	all := q.All()
	if len(all) != strings.Count(string(q), "\n") {
		return Invalid("bucket_quotas", "are malformed")
	}
	if len(all) > quotasMax {
		return Invalid("bucket_quotas", "the bucket type would have %d quotas: use at most %d", len(all), quotasMax)
	}
	for _, one := range all {
		if one.BytesMax <= 0 {
			return Invalid("bytes_max", "is out of range: use 0, which is no limit, or less than 8 EiB")
		}
		if len(one.Bucket) > quotaBucketBytesMax {
			return Invalid("bucket_quotas", "a bucket's name has %d bytes: use a prefix of at most %d",
				len(one.Bucket), quotaBucketBytesMax)
		}
	}
	return nil
}
