package limits_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// awaitUsage waits until a quota of a bucket type has a usage in the given range.
func awaitUsage(t *testing.T, m *membertest.Member, bucketType string, least, most int64) {
	t.Helper()
	wait.For(t, "the usage of "+bucketType, func(context.Context) error {
		all := m.Quotas.Read()
		for _, q := range all {
			if q.Buckets.Type == bucketType && q.UsedBytes >= least && q.UsedBytes <= most {
				return nil
			}
		}
		return fmt.Errorf("want %d to %d bytes, got %v", least, most, all)
	})
}

func refusedByQuota(t *testing.T, err error) {
	t.Helper()
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodeInvalid || e.Field != "quota" {
		t.Errorf("got %v, want the refusal of a quota", err)
	}
}

func TestQuotaHoldsAtEveryMember(t *testing.T) {
	t.Parallel()
	c, ctx := membertest.StartCluster(t, 3), t.Context()
	limited := replica.NewBucketType("limited", 3)
	limited.Quotas = limited.Quotas.With(replica.Quota{Bucket: "app-", Prefix: true, BytesMax: 100_000})
	c.Create(t, limited)
	bucket := func(m *membertest.Member, name string) *client.Bucket {
		return m.Client().BucketType("limited").Bucket(name)
	}
	last := c.Members[2]
	for i := range 10 {
		expect.NoError(t, expect.ErrOf(bucket(last, fmt.Sprint("app-", i%2)).Put(ctx, fmt.Sprint(i), make([]byte, 9_999), client.W(client.All))))
	}
	for _, m := range c.Members {
		awaitUsage(t, m, "limited", 100_000, 100_000)
		err := expect.ErrOf(bucket(m, "app-new").Put(ctx, "k", nil))
		refusedByQuota(t, err)
		expect.Says(t, err, `100.0 kB are stored in the buckets of type "limited" that begin with "app-", and the limit is 100.0 kB`)
		expect.NoError(t, expect.ErrOf(bucket(m, "app").Put(ctx, "k", nil)))
		expect.NoError(t, expect.ErrOf(bucket(m, "app-0").Get(ctx, "0")))
	}
	expect.NoError(t, bucket(last, "app-0").Drop(ctx))
	awaitUsage(t, last, "limited", 50_000, 50_000)

	membertest.Stop(t, c.Members[1]) // the next owners measure its partitions
	for _, key := range []string{"1", "3", "5", "7", "9"} {
		wait.For(t, "a deletion", func(ctx context.Context) error { return expect.ErrOf(bucket(last, "app-1").Delete(ctx, key)) })
	}
	awaitUsage(t, last, "limited", 0, 0)
	expect.NoError(t, expect.ErrOf(bucket(last, "app-new").Put(ctx, "k", nil)))
}

func TestWhatAQuotaRefuses(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	m := membertest.StartAlone(t, func(c *member.Config) { c.Redis, c.Alarms.Patience = "127.0.0.1:0", 0.01 })
	conn := membertest.Dial(t, m, "")
	admin := ringdv1.NewAdminClient(conn)
	// create makes a bucket type whose bucket "b" is full after its first write.
	create := func(t *testing.T, of *ringdv1.BucketType) *client.Bucket {
		of.BucketQuotas = []*ringdv1.BucketQuota{{Bucket: []byte("b"), BytesMax: 1}}
		expect.NoError(t, expect.ErrOf(admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: of})))
		return m.Client().BucketType(of.Name).Bucket("b")
	}
	t.Run("values", func(t *testing.T) {
		b := create(t, &ringdv1.BucketType{Name: "plain"})
		expect.NoError(t, expect.ErrOf(b.Put(ctx, "k", []byte("{}"))))
		awaitUsage(t, m, "plain", 3, 3)
		refusedByQuota(t, expect.ErrOf(b.Put(ctx, "k", nil, client.Overwrite())))
		refusedByQuota(t, expect.ErrOf(b.Patch(ctx, "k", []byte(`{"a":1}`))))
		refusedByQuota(t, b.BatchPut(ctx, []client.PutItem{{Key: "x"}})[0].Err)
		_, _, err := b.Insert(ctx, "", nil)
		refusedByQuota(t, err)
		wait.Until(t, "the monitor shows the type", func() bool {
			top, _ := ringdv1.NewMonitorClient(conn).Top(ctx, new(ringdv1.TopRequest))
			health, _ := ringdv1.NewMonitorClient(conn).Health(ctx, new(ringdv1.HealthRequest))
			return strings.Contains(fmt.Sprint(top.GetStoredTypes()), "plain") &&
				strings.Contains(fmt.Sprint(health.GetAlarms()), "a part of bucket type plain") &&
				slices.ContainsFunc(health.GetAlarms(), func(a *ringdv1.Alarm) bool { return strings.Contains(a.Detail, `: bucket "b"`) }) &&
				m.Metric(t, "quota_used_ratio", "plain") == 3 &&
				m.Metric(t, "bucket_type_stored_bytes", "plain") > 0
		})
	})
	t.Run("a deleted prefix", func(t *testing.T) {
		b := create(t, &ringdv1.BucketType{Name: "prefixed"})
		expect.NoError(t, expect.ErrOf(b.Put(ctx, "k", []byte("{}"))))
		awaitUsage(t, m, "prefixed", 3, 3)
		expect.NoError(t, expect.ErrOf(b.DeletePrefix(ctx, "k")))
		awaitUsage(t, m, "prefixed", 0, 0)
	})
	t.Run("sets", func(t *testing.T) {
		set := create(t, &ringdv1.BucketType{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET}).Set("k")
		expect.NoError(t, set.Add(ctx, []string{"a"}))
		awaitUsage(t, m, "sets", 1, 100)
		refusedByQuota(t, set.Add(ctx, []string{"b"}))
		expect.NoError(t, set.Remove(ctx, []string{"a"}))
		awaitUsage(t, m, "sets", 0, 0)
	})
	t.Run("transactions", func(t *testing.T) {
		expect.NoError(t, expect.ErrOf(create(t, &ringdv1.BucketType{Name: "strict", Strict: true}).Put(ctx, "k", nil)))
		awaitUsage(t, m, "strict", 1, 1)
		type operation = ringdv1.TransactRequest_Operation
		in := func(bucket string) *ringdv1.Key {
			return &ringdv1.Key{BucketType: "strict", Bucket: []byte(bucket), Key: []byte("k")}
		}
		put := func(bucket string) *operation {
			return &operation{Kind: &ringdv1.TransactRequest_Operation_Put{Put: &ringdv1.TransactRequest_Put{Key: in(bucket)}}}
		}
		transact := func(all ...*operation) error {
			return expect.ErrOf(ringdv1.NewTransactionsClient(conn).Transact(ctx, &ringdv1.TransactRequest{Operations: all}))
		}
		expect.Says(t, transact(put("free"), put("b")), "quota")
		got, err := ringdv1.NewKVClient(conn).Get(ctx, &ringdv1.GetRequest{Key: in("free")})
		expect.NoError(t, err)
		expect.Equal(t, "values of a refused transaction", len(got.Siblings), 0)
		expect.NoError(t, transact(put("free"), &operation{Kind: &ringdv1.TransactRequest_Operation_Delete{Delete: in("b")}}))
		awaitUsage(t, m, "strict", 0, 0)
	})
	t.Run("Redis", func(t *testing.T) {
		membertest.AwaitRedisType(t, m)
		redis := redistest.Dial(t, m.Endpoints().Redis)
		redis.Talk("SET small v => OK \n RPUSH jobs a b => 2")
		for range 40 { // enough for pages
			redis.Do("RPUSH large " + strings.Repeat("x", 10_000))
		}
		limit := &ringdv1.BucketType{Name: "redis", BucketQuotas: []*ringdv1.BucketQuota{{Bucket: []byte("0"), BytesMax: 300_000}}}
		expect.NoError(t, expect.ErrOf(admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: limit})))
		awaitUsage(t, m, "redis", 400_000, 1<<30)
		redis.Talk(`
			SET k v => -OOM...
			MSET k v l v => -OOM...
			MULTI => OK
			DEL small => QUEUED
			SET k v => QUEUED
			EXEC => -OOM...
			GET small => v
			WATCH k => OK
			LPOP jobs => a
			DEL small => 1
			SELECT 1 => OK
			SET k v => OK
			SELECT 0 => OK
			DEL large => 1`)
		awaitUsage(t, m, "redis", 0, 200_000)
		redis.Talk("SET k v => OK")
	})
}

func TestQuotasHideOtherUsersBuckets(t *testing.T) {
	t.Parallel()
	s := membertest.StartSecured(t)
	quotas := []*ringdv1.BucketQuota{{Bucket: []byte("mine"), BytesMax: 1}, {Bucket: []byte("theirs"), BytesMax: 1}}
	update := &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "default", BucketQuotas: quotas}}
	expect.NoError(t, expect.ErrOf(ringdv1.NewAdminClient(s.Admin).UpdateBucketType(t.Context(), update)))
	user := s.NewUser(t, "user", &ringdv1.Range{BucketType: "default", Bucket: []byte("mine")}, membertest.ToRead)
	for conn, want := range map[*grpc.ClientConn]int{user: 1, s.Admin: 2} {
		got, err := ringdv1.NewAdminClient(conn).ListBucketTypes(t.Context(), new(ringdv1.ListBucketTypesRequest))
		expect.NoError(t, err)
		expect.Equal(t, "visible quotas", len(got.BucketTypes[0].BucketQuotas), want)
	}
}

func TestUsersShareConnections(t *testing.T) {
	t.Parallel()
	s := membertest.Secured{CA: proctest.NewCA(t)}
	config := membertest.SecuredConfig(t, s.CA, "a")
	config.ClientsMax = 9
	s.Member = membertest.StartConfig(t, config)
	membertest.CommitAll(t, s.Member, nil)
	s.Accounts = ringdv1.NewAccountsClient(s.As(t, "admin"))
	call := func(conn *grpc.ClientConn) error {
		return expect.ErrOf(ringdv1.NewAccountsClient(conn).WhoAmI(t.Context(), new(ringdv1.WhoAmIRequest)))
	}
	leaked := s.NewUser(t, "leaky", nil)
	expect.NoError(t, call(leaked))
	for range 6 {
		expect.NoError(t, call(s.As(t, "leaky")))
	}
	expect.Equal(t, "the reserve", status.Code(call(s.As(t, "leaky"))), codes.ResourceExhausted)
	other := s.NewUser(t, "other", nil)
	expect.NoError(t, call(other))
	for range config.ClientsMax {
		expect.NoError(t, call(s.As(t, "admin")))
	}
	expect.Equal(t, "beyond the limit", status.Code(call(s.As(t, "other"))), codes.ResourceExhausted)

	var redis *redistest.Conn
	for range 8 {
		redis = s.DialRedis(t, s.Endpoints().Redis, "leaky")
		redis.Talk("PING => PONG")
	}
	s.DialRedis(t, s.Endpoints().Redis, "leaky").Talk("PING => -ERR max number...")
	s.DialRedis(t, s.Endpoints().Redis, "other").Talk("PING => PONG")

	expect.NoError(t, expect.ErrOf(s.Accounts.RemoveUser(t.Context(), &ringdv1.RemoveUserRequest{Name: "leaky"})))
	wait.Until(t, "the removed user is disconnected", func() bool { return leaked.GetState() != connectivity.Ready })
	redis.Expect(redistest.Closed)
	expect.Equal(t, "another user's connection", other.GetState(), connectivity.Ready)
}
