package limits_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestLeasesUnderARate(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	m := membertest.StartAlone(t, func(*member.Config) {})
	conn := membertest.Dial(t, m, "")
	admin := ringdv1.NewAdminClient(conn)
	locks := &ringdv1.BucketType{Name: "locks", Strict: true}
	expect.NoError(t, expect.ErrOf(admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: locks})))
	b := m.Client().BucketType("locks").Bucket("b")
	expect.NoError(t, expect.ErrOf(b.Put(ctx, "plain", []byte("value"))))
	lock, err := coord.NewLock(ctx, b, "leader", time.Hour)
	expect.NoError(t, err)
	lease, err := lock.TryLock(ctx)
	expect.NoError(t, err)
	token, err := lease.Detach()
	expect.NoError(t, err)
	locks.RequestRate = new(uint32(1))
	expect.NoError(t, expect.ErrOf(admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: locks})))

	keyOf := func(name string) *ringdv1.Key {
		return &ringdv1.Key{BucketType: "locks", Bucket: []byte("b"), Key: []byte(name)}
	}
	isRefusal := func(err error) bool { return strings.Contains(fmt.Sprint(err), "request_rate is used up") }
	useUpRate := func(t *testing.T) {
		wait.Until(t, "the rate is used up", func() bool {
			return isRefusal(expect.ErrOf(ringdv1.NewKVClient(conn).Get(ctx, &ringdv1.GetRequest{Key: keyOf("plain")})))
		})
	}
	refusals := func() (n uint64) {
		for _, count := range m.Admitter.Pacer().Refusals() {
			n += count.Total
		}
		return n
	}

	t.Run("Lock.Renew is not refused", func(t *testing.T) {
		useUpRate(t)
		before := refusals()
		expect.NoError(t, lock.Renew(ctx, token))
		expect.Equal(t, "refusals", refusals()-before, 0)
	})
	t.Run("the read of a lock gets no other value past the rate", func(t *testing.T) {
		useUpRate(t)
		served := 0
		began := time.Now()
		for range 5 {
			read := &ringdv1.GetRequest{Key: keyOf("plain"), RepairBlocking: new(false)}
			if expect.ErrOf(ringdv1.NewKVClient(conn).Get(ctx, read)) == nil {
				served++
			}
		}
		if took := time.Since(began); served > 1+int(took.Seconds()) {
			t.Errorf("%d reads were served in %v", served, took)
		}
	})
	for name, send := range map[string]func(context.Context) error{
		"renewals": func(ctx context.Context) error {
			r := &ringdv1.RenewLockRequest{Key: keyOf("other"), LeaseId: strings.Repeat("x", 16), Token: 1}
			return expect.ErrOf(ringdv1.NewLocksClient(conn).Renew(ctx, r))
		},
		"polls": func(ctx context.Context) error {
			r := &ringdv1.PollGroupRequest{BucketType: "locks", Group: "g", Reader: "r", Wait: durationpb.New(0)}
			return expect.ErrOf(ringdv1.NewPollsClient(conn).PollGroup(ctx, r))
		},
	} {
		t.Run("a flood of "+name+" is refused, and costs no other lease", func(t *testing.T) {
			isRefused := false
			for i := 0; i < 2000 && !isRefused; i++ {
				isRefused = isRefusal(send(ctx))
			}
			expect.Equal(t, "refused", isRefused, true)
			before := refusals()
			expect.NoError(t, lock.Renew(ctx, token))
			expect.Equal(t, "refusals of the other lease", refusals()-before, 0)
		})
	}
}
