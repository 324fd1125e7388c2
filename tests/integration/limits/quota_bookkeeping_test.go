package limits_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

func TestBookkeepingAndLeasesUnderAQuota(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	m := membertest.StartAlone(t, func(*member.Config) {})
	conn := membertest.Dial(t, m, "")
	admin := ringdv1.NewAdminClient(conn)
	shop := &ringdv1.BucketType{Name: "shop", Strict: true, BytesMax: new(uint64(1 << 30))}
	expect.NoError(t, expect.ErrOf(admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: shop})))
	b := m.Client().BucketType("shop").Bucket("b")
	text := strings.Repeat("x", 20_000)
	expect.NoError(t, expect.ErrOf(b.Put(ctx, "k", fmt.Appendf(nil, `{"n":0,"text":%q}`, text))))

	t.Run("receipts are small", func(t *testing.T) {
		key := &ringdv1.Key{BucketType: "shop", Bucket: []byte("b"), Key: []byte("k")}
		once := &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE}
		keyed := func(name string) []byte { return fmt.Appendf(nil, "%-32s", name) }
		increment := func(name string) (value string) {
			r, err := ringdv1.NewWritesClient(conn).Patch(ctx, &ringdv1.PatchRequest{
				Key: key, JsonPatch: []byte(`[{"op":"increment","path":"/n","value":1}]`),
				Return: ringdv1.PutRequest_RETURN_BODY, RequestId: keyed(name), Options: once,
			})
			expect.NoError(t, err)
			for _, s := range r.Siblings {
				value += strings.Replace(string(s.Value), text, "x", 1)
			}
			return value
		}
		expect.Equal(t, "a patch", increment("first"), `{"n":1,"text":"x"}`)
		expect.Equal(t, "its retry", increment("first"), `{"n":1,"text":"x"}`)
		expect.Equal(t, "the next patch", increment("second"), `{"n":2,"text":"x"}`)
		expect.Equal(t, "a retry after that", increment("first"), "")

		take := &ringdv1.TransactRequest{RequestId: keyed("take"), Options: once, Operations: []*ringdv1.TransactRequest_Operation{
			{Kind: &ringdv1.TransactRequest_Operation_Get{Get: key}},
			{Kind: &ringdv1.TransactRequest_Operation_Delete{Delete: key}},
		}}
		for _, results := range []int{2, 0} {
			r, err := ringdv1.NewTransactionsClient(conn).Transact(ctx, take)
			expect.NoError(t, err)
			expect.Equal(t, "committed", r.Committed, true)
			expect.Equal(t, "results", len(r.Results), results)
		}
		receipts, err := ringdv1.NewRangesClient(conn).CountKeys(ctx,
			&ringdv1.CountKeysRequest{BucketType: replica.OwnType, Bucket: []byte(replica.ExpiringBucket)})
		expect.NoError(t, err)
		if *receipts.Total.ValueBytes > 2000 {
			t.Errorf("the receipts are large: %v", receipts)
		}

		shop.BytesMax = new(uint64(0))
		expect.NoError(t, expect.ErrOf(admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: shop})))
		wait.Until(t, "the quota is gone", func() bool { return !m.Quotas.Covers("shop", "b") })
		expect.NoError(t, expect.ErrOf(b.Put(ctx, "k", fmt.Appendf(nil, `{"n":0,"text":%q}`, text))))
		increment("third")
		increment("fourth")
		expect.Equal(t, "a late retry without a quota", increment("third"), `{"n":1,"text":"x"}`)
	})

	lock, err := coord.NewLock(ctx, b, "leader", time.Hour)
	expect.NoError(t, err)
	lease, err := lock.TryLock(ctx)
	expect.NoError(t, err)
	shop.BytesMax = new(uint64(1))
	expect.NoError(t, expect.ErrOf(admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: shop})))
	wait.Until(t, "the quota is used up", func() bool { return expect.ErrOf(b.Put(ctx, "more", nil)) != nil })

	t.Run("a lock is renewed", func(t *testing.T) {
		token, err := lease.Detach()
		expect.NoError(t, err)
		expect.NoError(t, lock.Renew(ctx, token))
	})
	t.Run("top names the limit, and no receipt", func(t *testing.T) {
		var top *ringdv1.TopResponse
		wait.Until(t, "top has the refusal", func() bool {
			top, _ = ringdv1.NewMonitorClient(conn).Top(ctx, new(ringdv1.TopRequest))
			return slices.ContainsFunc(top.GetRefusals(), func(r *ringdv1.RefusalCount) bool {
				return r.Limit == "quota" && r.BucketType == "shop"
			})
		})
		expect.Equal(t, "receipts among the busiest keys", strings.Contains(fmt.Sprint(top.Keys), replica.OwnType), false)
	})
}
