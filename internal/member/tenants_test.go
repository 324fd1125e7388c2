package member

import (
	"fmt"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestHeavyUserIsSeenAndLimited(t *testing.T) {
	t.Parallel()
	s, ctx := startSecured(t), t.Context()
	batch := new(ringdv1.BatchPutRequest)
	for i := range 40 {
		key := &ringdv1.Key{Bucket: []byte("b"), Key: fmt.Append(nil, i)}
		batch.Requests = append(batch.Requests, &ringdv1.PutRequest{Key: key, Value: make([]byte, 32<<10)})
	}
	must(t, errOf(ringdv1.NewKVClient(s.admin).BatchPut(ctx, batch)))
	conn := s.newUser(t, "reports", &ringdv1.Range{}, ringdv1.Action_ACTION_READ, ringdv1.Action_ACTION_LIST)
	wait.Until(t, "top names the user that counts keys", func() bool {
		must(t, errOf(ringdv1.NewRangesClient(conn).CountKeys(ctx, &ringdv1.CountKeysRequest{Bucket: []byte("b")})))
		top, err := ringdv1.NewMonitorClient(s.admin).Top(ctx, &ringdv1.TopRequest{By: ringdv1.TopRequest_WORK})
		return err == nil && len(top.Users) > 0 && top.Users[0].User == "reports"
	})
	wait.Until(t, "the metrics name it", func() bool { return metric(t, s.observer.Registry(), "user_work_total", "reports") > 0 })

	limit := func(rate uint32) {
		must(t, errOf(ringdv1.NewUserLimitsClient(s.admin).LimitUser(ctx, &ringdv1.LimitUserRequest{Name: "reports", WorkRate: rate})))
	}
	get := &ringdv1.GetRequest{Key: batch.Requests[0].Key}
	isRefused := func() bool {
		_, first := ringdv1.NewKVClient(conn).Get(ctx, get)
		_, second := ringdv1.NewKVClient(conn).Get(ctx, get)
		return strings.Contains(fmt.Sprint(first, second), "work_rate is used up")
	}
	limit(1)
	wait.Until(t, "the limit binds", isRefused)
	must(t, errOf(ringdv1.NewKVClient(s.admin).Get(ctx, get)))
	backup, err := s.accounts.ExportAccounts(ctx, &ringdv1.ExportAccountsRequest{})
	must(t, err)
	limit(0)
	wait.Until(t, "the limit is gone", func() bool { return !isRefused() })
	must(t, errOf(s.accounts.ImportAccounts(ctx, &ringdv1.ImportAccountsRequest{Accounts: backup.Accounts, Overwrite: true})))
	wait.Until(t, "the restored limit binds", isRefused)
}

// At this low load every request is sampled, so the metrics are exact.
func TestUsageIsTheWorkThatRatesCharge(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	m := startAlone(t, func(*Config) {})
	conn := connectWith(t, m, "")
	for _, name := range []string{"locks", "orders", "stock"} {
		created := &ringdv1.BucketType{Name: name, Strict: true}
		must(t, errOf(ringdv1.NewAdminClient(conn).CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: created})))
	}
	keyIn := func(bucketType, key string) *ringdv1.Key {
		return &ringdv1.Key{BucketType: bucketType, Bucket: []byte("b"), Key: []byte(key)}
	}
	put := func(key *ringdv1.Key, bytes int) *ringdv1.TransactRequest_Operation {
		r := &ringdv1.TransactRequest_Put{Key: key, Value: make([]byte, bytes)}
		return &ringdv1.TransactRequest_Operation{Kind: &ringdv1.TransactRequest_Operation_Put{Put: r}}
	}
	// Acquiring a lock is one request, although the member reads and writes its key.
	must(t, errOf(ringdv1.NewLocksClient(conn).Acquire(ctx, &ringdv1.AcquireLockRequest{Key: keyIn("locks", "l")})))
	must(t, errOf(ringdv1.NewTransactionsClient(conn).Transact(ctx, &ringdv1.TransactRequest{
		Operations: []*ringdv1.TransactRequest_Operation{
			put(keyIn("orders", "a"), 0), put(keyIn("orders", "b"), 0), put(keyIn("stock", "a"), 32<<10),
		},
	})))
	workOf := func(name string) int { return metric(t, m.observer.Registry(), "bucket_type_work_total", name) }
	wait.Until(t, "the metrics have the work", func() bool { return workOf("stock") > 0 && workOf("orders") > 0 })
	equal(t, "the work of the lock", workOf("locks"), 1)
	equal(t, "the work of two small puts", workOf("orders"), 2)
	equal(t, "the work of a large put", workOf("stock"), 3)
}

func TestABatchOfExistingKeysIsChargedOnce(t *testing.T) {
	t.Parallel()
	const keys = 30
	s, ctx := startSecured(t), t.Context()
	batch := new(ringdv1.BatchPutRequest)
	for i := range keys {
		key := protoKey(keyIn(s.Member, "default", 1))
		batch.Requests = append(batch.Requests, &ringdv1.PutRequest{Key: key})
		if i%6 != 0 {
			must(t, errOf(ringdv1.NewKVClient(s.admin).Put(ctx, batch.Requests[i])))
		}
	}
	conn := s.newUser(t, "shop", &ringdv1.Range{}, toWrite)
	must(t, errOf(ringdv1.NewUserLimitsClient(s.admin).LimitUser(ctx, &ringdv1.LimitUserRequest{Name: "shop", WorkRate: keys + 1})))
	out, err := ringdv1.NewKVClient(conn).BatchPut(ctx, batch)
	must(t, err)
	refused := 0
	for _, result := range out.Results {
		if result.Error != nil {
			refused++
		}
	}
	equal(t, "refused puts", refused, 0)
}
