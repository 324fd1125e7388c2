package monitor

import (
	"cmp"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/monitor/reading"
)

// storedTypesTo lists the bucket types that have data, the largest first.
func storedTypesTo(sizes map[string]int64) (out []*ringdv1.StoredType) {
	for name, bytes := range sizes {
		if bytes > 0 {
			out = append(out, &ringdv1.StoredType{BucketType: name, Bytes: uint64(bytes)})
		}
	}
	slices.SortFunc(out, func(a, b *ringdv1.StoredType) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.BucketType, b.BucketType))
	})
	return out
}

// mergeStoredTypes adds up what the members store of each bucket type.
func mergeStoredTypes(answers []*ringdv1.TopResponse, limit int) []*ringdv1.StoredType {
	sizes := make(map[string]int64)
	for _, a := range answers {
		for _, t := range a.StoredTypes {
			sizes[t.BucketType] += int64(t.Bytes)
		}
	}
	all := storedTypesTo(sizes)
	return all[:min(len(all), limit)]
}

func quotasTo(all []reading.Quota, limit int) (out []*ringdv1.QuotaUsage) {
	for _, q := range all[:min(len(all), limit)] {
		out = append(out, &ringdv1.QuotaUsage{
			BucketType: q.Buckets.Type,
			Bucket:     []byte(q.Buckets.Bucket),
			Prefix:     q.Buckets.Prefix,
			UsedBytes:  uint64(q.UsedBytes),
			BytesMax:   uint64(q.BytesMax),
		})
	}
	return out
}
