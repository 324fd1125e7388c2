package member

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// awaitUsage waits until a quota of a bucket type has a usage in the given range.
func awaitUsage(t *testing.T, m *Member, bucketType string, least, most int64) {
	t.Helper()
	wait.For(t, "the usage of "+bucketType, func(context.Context) error {
		all := m.quotas.Read()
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
	c, ctx := startCluster(t, 3), t.Context()
	limited := replica.NewBucketType("limited", 3)
	limited.Quotas = limited.Quotas.With(replica.Quota{Bucket: "app-", Prefix: true, BytesMax: 100_000})
	c.create(t, limited)
	bucket := func(m *Member, name string) *client.Bucket { return m.Client().BucketType("limited").Bucket(name) }
	last := c.members[2]
	for i := range 10 {
		must(t, errOf(bucket(last, fmt.Sprint("app-", i%2)).Put(ctx, fmt.Sprint(i), make([]byte, 9_999), client.W(client.All))))
	}
	for _, m := range c.members {
		awaitUsage(t, m, "limited", 100_000, 100_000)
		err := errOf(bucket(m, "app-new").Put(ctx, "k", nil))
		refusedByQuota(t, err)
		says(t, err, `100.0 kB are stored in the buckets of type "limited" that begin with "app-", and the limit is 100.0 kB`)
		must(t, errOf(bucket(m, "app").Put(ctx, "k", nil)))
		must(t, errOf(bucket(m, "app-0").Get(ctx, "0")))
	}
	must(t, bucket(last, "app-0").Drop(ctx))
	awaitUsage(t, last, "limited", 50_000, 50_000)

	stop(t, c.members[1]) // the next owners measure its partitions
	for _, key := range []string{"1", "3", "5", "7", "9"} {
		wait.For(t, "a deletion", func(ctx context.Context) error { return errOf(bucket(last, "app-1").Delete(ctx, key)) })
	}
	awaitUsage(t, last, "limited", 0, 0)
	must(t, errOf(bucket(last, "app-new").Put(ctx, "k", nil)))
}

func TestWhatAQuotaRefuses(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	m := startAlone(t, func(c *Config) { c.Redis, c.Alarms.Patience = "127.0.0.1:0", 0.01 })
	conn := connectWith(t, m, "")
	admin := ringdv1.NewAdminClient(conn)
	// create makes a bucket type whose bucket "b" is full after its first write.
	create := func(t *testing.T, of *ringdv1.BucketType) *client.Bucket {
		of.BucketQuotas = []*ringdv1.BucketQuota{{Bucket: []byte("b"), BytesMax: 1}}
		must(t, errOf(admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: of})))
		return m.Client().BucketType(of.Name).Bucket("b")
	}
	t.Run("values", func(t *testing.T) {
		b := create(t, &ringdv1.BucketType{Name: "plain"})
		must(t, errOf(b.Put(ctx, "k", []byte("{}"))))
		awaitUsage(t, m, "plain", 3, 3)
		refusedByQuota(t, errOf(b.Put(ctx, "k", nil, client.Overwrite())))
		refusedByQuota(t, errOf(b.Patch(ctx, "k", []byte(`{"a":1}`))))
		refusedByQuota(t, b.BatchPut(ctx, []client.PutItem{{Key: "x"}})[0].Err)
		_, _, err := b.Insert(ctx, "", nil)
		refusedByQuota(t, err)
		wait.Until(t, "the monitor shows the type", func() bool {
			top, _ := ringdv1.NewMonitorClient(conn).Top(ctx, new(ringdv1.TopRequest))
			health, _ := ringdv1.NewMonitorClient(conn).Health(ctx, new(ringdv1.HealthRequest))
			return strings.Contains(fmt.Sprint(top.GetStoredTypes()), "plain") &&
				strings.Contains(fmt.Sprint(health.GetAlarms()), "a part of bucket type plain") &&
				metric(t, m.observer.Registry(), "quota_used_ratio", "plain") == 3 &&
				metric(t, m.observer.Registry(), "bucket_type_stored_bytes", "plain") > 0
		})
	})
	t.Run("sets", func(t *testing.T) {
		set := create(t, &ringdv1.BucketType{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET}).Set("k")
		must(t, set.Add(ctx, []string{"a"}))
		awaitUsage(t, m, "sets", 1, 100)
		refusedByQuota(t, set.Add(ctx, []string{"b"}))
		must(t, set.Remove(ctx, []string{"a"}))
		awaitUsage(t, m, "sets", 0, 0)
	})
	t.Run("transactions", func(t *testing.T) {
		must(t, errOf(create(t, &ringdv1.BucketType{Name: "strict", Strict: true}).Put(ctx, "k", nil)))
		awaitUsage(t, m, "strict", 1, 1)
		type operation = ringdv1.TransactRequest_Operation
		in := func(bucket string) *ringdv1.Key {
			return &ringdv1.Key{BucketType: "strict", Bucket: []byte(bucket), Key: []byte("k")}
		}
		put := func(bucket string) *operation {
			return &operation{Kind: &ringdv1.TransactRequest_Operation_Put{Put: &ringdv1.TransactRequest_Put{Key: in(bucket)}}}
		}
		transact := func(all ...*operation) error {
			return errOf(ringdv1.NewTransactionsClient(conn).Transact(ctx, &ringdv1.TransactRequest{Operations: all}))
		}
		says(t, transact(put("free"), put("b")), "quota")
		got, err := ringdv1.NewKVClient(conn).Get(ctx, &ringdv1.GetRequest{Key: in("free")})
		must(t, err)
		equal(t, "values of a refused transaction", len(got.Siblings), 0)
		must(t, transact(put("free"), &operation{Kind: &ringdv1.TransactRequest_Operation_Delete{Delete: in("b")}}))
		awaitUsage(t, m, "strict", 0, 0)
	})
	t.Run("Redis", func(t *testing.T) {
		awaitRedisType(t, m)
		redis := redistest.Dial(t, m.Endpoints().Redis)
		redis.Talk("SET small v => OK \n RPUSH jobs a b => 2")
		for range 40 { // enough for pages
			redis.Do("RPUSH large " + strings.Repeat("x", 10_000))
		}
		limit := &ringdv1.BucketType{Name: "redis", BucketQuotas: []*ringdv1.BucketQuota{{Bucket: []byte("0"), BytesMax: 300_000}}}
		must(t, errOf(admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: limit})))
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
	s := startSecured(t)
	quotas := []*ringdv1.BucketQuota{{Bucket: []byte("mine"), BytesMax: 1}, {Bucket: []byte("theirs"), BytesMax: 1}}
	update := &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "default", BucketQuotas: quotas}}
	must(t, errOf(ringdv1.NewAdminClient(s.admin).UpdateBucketType(t.Context(), update)))
	user := s.newUser(t, "user", &ringdv1.Range{BucketType: "default", Bucket: []byte("mine")}, toRead)
	for conn, want := range map[*grpc.ClientConn]int{user: 1, s.admin: 2} {
		got, err := ringdv1.NewAdminClient(conn).ListBucketTypes(t.Context(), new(ringdv1.ListBucketTypesRequest))
		must(t, err)
		equal(t, "visible quotas", len(got.BucketTypes[0].BucketQuotas), want)
	}
}

func TestUsersShareConnections(t *testing.T) {
	t.Parallel()
	s := securedMember{ca: proctest.NewCA(t)}
	config := securedConfig(t, s.ca, "a")
	config.ClientsMax = 9
	s.Member = startConfig(t, config)
	commitAll(t, s.Member, nil)
	s.accounts = ringdv1.NewAccountsClient(s.as(t, "admin"))
	call := func(conn *grpc.ClientConn) error {
		return errOf(ringdv1.NewAccountsClient(conn).WhoAmI(t.Context(), new(ringdv1.WhoAmIRequest)))
	}
	leaked := s.newUser(t, "leaky", nil)
	must(t, call(leaked))
	for range 6 {
		must(t, call(s.as(t, "leaky")))
	}
	equal(t, "the reserve", status.Code(call(s.as(t, "leaky"))), codes.ResourceExhausted)
	other := s.newUser(t, "other", nil)
	must(t, call(other))
	for range config.ClientsMax {
		must(t, call(s.as(t, "admin")))
	}
	equal(t, "beyond the limit", status.Code(call(s.as(t, "other"))), codes.ResourceExhausted)

	var redis *redistest.Conn
	for range 8 {
		redis = s.dialRedis(t, s.Endpoints().Redis, "leaky")
		redis.Talk("PING => PONG")
	}
	s.dialRedis(t, s.Endpoints().Redis, "leaky").Talk("PING => -ERR max number...")
	s.dialRedis(t, s.Endpoints().Redis, "other").Talk("PING => PONG")

	must(t, errOf(s.accounts.RemoveUser(t.Context(), &ringdv1.RemoveUserRequest{Name: "leaky"})))
	wait.Until(t, "the removed user is disconnected", func() bool { return leaked.GetState() != connectivity.Ready })
	redis.Expect(redistest.Closed)
	equal(t, "another user's connection", other.GetState(), connectivity.Ready)
}
