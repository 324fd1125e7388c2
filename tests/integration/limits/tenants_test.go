package limits_test

import (
	"fmt"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestHeavyUserIsSeenAndLimited(t *testing.T) {
	t.Parallel()
	s, ctx := membertest.StartSecured(t), t.Context()
	batch := new(ringdv1.BatchPutRequest)
	for i := range 40 {
		key := &ringdv1.Key{Bucket: []byte("b"), Key: fmt.Append(nil, i)}
		batch.Requests = append(batch.Requests, &ringdv1.PutRequest{Key: key, Value: make([]byte, 32<<10)})
	}
	expect.NoError(t, expect.ErrOf(ringdv1.NewKVClient(s.Admin).BatchPut(ctx, batch)))
	conn := s.NewUser(t, "reports", &ringdv1.Range{}, ringdv1.Action_ACTION_READ, ringdv1.Action_ACTION_LIST)
	wait.Until(t, "top names the user that counts keys", func() bool {
		expect.NoError(t, expect.ErrOf(ringdv1.NewRangesClient(conn).CountKeys(ctx, &ringdv1.CountKeysRequest{Bucket: []byte("b")})))
		top, err := ringdv1.NewMonitorClient(s.Admin).Top(ctx, &ringdv1.TopRequest{By: ringdv1.TopRequest_WORK})
		return err == nil && len(top.Users) > 0 && top.Users[0].User == "reports"
	})
	wait.Until(t, "the metrics name it", func() bool { return s.Metric(t, "user_work_total", "reports") > 0 })

	limit := func(rate uint32) {
		expect.NoError(t, expect.ErrOf(ringdv1.NewUserLimitsClient(s.Admin).LimitUser(ctx, &ringdv1.LimitUserRequest{Name: "reports", WorkRate: rate})))
	}
	get := &ringdv1.GetRequest{Key: batch.Requests[0].Key}
	isRefused := func() bool {
		_, first := ringdv1.NewKVClient(conn).Get(ctx, get)
		_, second := ringdv1.NewKVClient(conn).Get(ctx, get)
		return strings.Contains(fmt.Sprint(first, second), "work_rate is used up")
	}
	limit(1)
	wait.Until(t, "the limit binds", isRefused)
	expect.NoError(t, expect.ErrOf(ringdv1.NewKVClient(s.Admin).Get(ctx, get)))
	backup, err := s.Accounts.ExportAccounts(ctx, &ringdv1.ExportAccountsRequest{})
	expect.NoError(t, err)
	limit(0)
	wait.Until(t, "the limit is gone", func() bool { return !isRefused() })
	expect.NoError(t, expect.ErrOf(s.Accounts.ImportAccounts(ctx, &ringdv1.ImportAccountsRequest{Accounts: backup.Accounts, Overwrite: true})))
	wait.Until(t, "the restored limit binds", isRefused)
}

// At this low load every request is sampled, so the metrics are exact.
func TestUsageIsTheWorkThatRatesCharge(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	m := membertest.StartAlone(t, func(*member.Config) {})
	conn := membertest.Dial(t, m, "")
	for _, name := range []string{"locks", "orders", "stock"} {
		created := &ringdv1.BucketType{Name: name, Strict: true}
		expect.NoError(t, expect.ErrOf(ringdv1.NewAdminClient(conn).CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: created})))
	}
	keyIn := func(bucketType, key string) *ringdv1.Key {
		return &ringdv1.Key{BucketType: bucketType, Bucket: []byte("b"), Key: []byte(key)}
	}
	put := func(key *ringdv1.Key, bytes int) *ringdv1.TransactRequest_Operation {
		r := &ringdv1.TransactRequest_Put{Key: key, Value: make([]byte, bytes)}
		return &ringdv1.TransactRequest_Operation{Kind: &ringdv1.TransactRequest_Operation_Put{Put: r}}
	}
	// Acquiring a lock is one request, although the member reads and writes its key.
	expect.NoError(t, expect.ErrOf(ringdv1.NewLocksClient(conn).Acquire(ctx, &ringdv1.AcquireLockRequest{Key: keyIn("locks", "l")})))
	expect.NoError(t, expect.ErrOf(ringdv1.NewTransactionsClient(conn).Transact(ctx, &ringdv1.TransactRequest{
		Operations: []*ringdv1.TransactRequest_Operation{
			put(keyIn("orders", "a"), 0), put(keyIn("orders", "b"), 0), put(keyIn("stock", "a"), 32<<10),
		},
	})))
	workOf := func(name string) int { return m.Metric(t, "bucket_type_work_total", name) }
	wait.Until(t, "the metrics have the work", func() bool { return workOf("stock") > 0 && workOf("orders") > 0 })
	expect.Equal(t, "the work of the lock", workOf("locks"), 1)
	expect.Equal(t, "the work of two small puts", workOf("orders"), 2)
	expect.Equal(t, "the work of a large put", workOf("stock"), 3)
}

func TestABatchOfExistingKeysIsChargedOnce(t *testing.T) {
	t.Parallel()
	const keys = 30
	s, ctx := membertest.StartSecured(t), t.Context()
	batch := new(ringdv1.BatchPutRequest)
	for i := range keys {
		key := membertest.ProtoKey(membertest.KeyIn(s.Member, "default", 1))
		batch.Requests = append(batch.Requests, &ringdv1.PutRequest{Key: key})
		if i%6 != 0 {
			expect.NoError(t, expect.ErrOf(ringdv1.NewKVClient(s.Admin).Put(ctx, batch.Requests[i])))
		}
	}
	conn := s.NewUser(t, "shop", &ringdv1.Range{}, membertest.ToWrite)
	expect.NoError(t, expect.ErrOf(ringdv1.NewUserLimitsClient(s.Admin).LimitUser(ctx, &ringdv1.LimitUserRequest{Name: "shop", WorkRate: keys + 1})))
	out, err := ringdv1.NewKVClient(conn).BatchPut(ctx, batch)
	expect.NoError(t, err)
	refused := 0
	for _, result := range out.Results {
		if result.Error != nil {
			refused++
		}
	}
	expect.Equal(t, "refused puts", refused, 0)
}
