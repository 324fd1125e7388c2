package admin

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// updateQuotas returns q updated with the quotas that are set in r.
func updateQuotas(q replica.Quotas, r *ringdv1.BucketType) (replica.Quotas, error) {
	var changes []replica.Quota
	if r.BytesMax != nil {
		changes = append(changes, replica.Quota{BytesMax: int64(*r.BytesMax)})
	}
	for _, b := range r.BucketQuotas {
		if len(b.GetBucket()) == 0 {
			return q, replica.Invalid("bucket_quotas", "a quota names no bucket: for the whole type, use bytes_max")
		}
		changes = append(changes, replica.Quota{Bucket: string(b.Bucket), Prefix: b.Prefix, BytesMax: int64(b.BytesMax)})
	}
	return q.With(changes...), nil
}

// quotasTo returns nil for what is not set, so that older releases can read backups without quotas.
func quotasTo(q replica.Quotas) (ofType *uint64, ofBuckets []*ringdv1.BucketQuota) {
	for _, one := range q.All() {
		if one.Bucket == "" {
			ofType = new(uint64(one.BytesMax))
			continue
		}
		ofBuckets = append(ofBuckets, &ringdv1.BucketQuota{
			Bucket:   []byte(one.Bucket),
			Prefix:   one.Prefix,
			BytesMax: uint64(one.BytesMax),
		})
	}
	return ofType, ofBuckets
}

// visibleType describes t without the quotas of buckets that the caller may not read. Every user may
// see the bucket types, but not the names of other users' buckets.
func visibleType(ctx context.Context, t replica.BucketType) *ringdv1.BucketType {
	out := typeTo(t)
	out.BucketQuotas = slices.DeleteFunc(out.BucketQuotas, func(q *ringdv1.BucketQuota) bool {
		buckets := account.Range{Type: t.Name, Bucket: account.Bucket(q.Bucket), Prefix: q.Prefix}
		return !request.CallerOf(ctx).May(account.Need{Action: account.Read, Range: buckets, AnyPart: true})
	})
	return out
}
