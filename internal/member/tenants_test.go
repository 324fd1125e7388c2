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
