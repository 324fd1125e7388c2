package requests_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// protocol is a program in another language: it has only the generated code.
type protocol struct {
	membertest.Secured
	kv       ringdv1.KVClient
	values   ringdv1.ValuesClient
	counters ringdv1.CountersClient
	locks    ringdv1.LocksClient
}

// plainTypes are the kinds of bucket types with plain values.
var plainTypes = []string{"default", "newest", "strict"}

// TestOperationsThatReadAndWrite tests the services Values, Counters and Locks. Package coord tests locks on three members.
func TestOperationsThatReadAndWrite(t *testing.T) {
	t.Parallel()
	s := membertest.StartSecured(t)
	for _, bucketType := range []*ringdv1.BucketType{
		{Name: "newest", LastWriteWins: new(true)},
		{Name: "strict", Strict: true},
		{Name: "sessions", Strict: true, DefaultTtl: durationpb.New(time.Hour)},
		{Name: "counters", Data: ringdv1.DataKind_DATA_KIND_COUNTER},
		{Name: "maps", Data: ringdv1.DataKind_DATA_KIND_MAP},
	} {
		expect.NoError(t, expect.ErrOf(ringdv1.NewAdminClient(s.Admin).CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: bucketType})))
	}
	p := protocol{s, ringdv1.NewKVClient(s.Admin), ringdv1.NewValuesClient(s.Admin), ringdv1.NewCountersClient(s.Admin), ringdv1.NewLocksClient(s.Admin)}
	t.Run("overwrite replaces all values", p.testOverwrite)
	t.Run("a repeated overwrite keeps a later value", p.testRepeatedOverwrite)
	t.Run("overwrite reveals nothing without a grant to read", p.testOverwriteGrants)
	t.Run("expire keeps the value", p.testExpire)
	t.Run("expire with a condition", p.testExpireIfMatch)
	t.Run("expire loses no write", p.testExpireBesideWrites)
	t.Run("increment returns the count", p.testIncrement)
	t.Run("a transaction needs a grant for each key", p.testTransactionGrants)
	t.Run("wrong requests", p.testRefusals)
	t.Run("the Go client expires", func(t *testing.T) { p.testClientExpires(t, "get") })
	t.Run("the Go client increments", p.testClientIncrements)
}

// newKey returns a key that was never written.
func newKey(bucketType string) *ringdv1.Key {
	return &ringdv1.Key{BucketType: bucketType, Bucket: []byte("b"), Key: []byte(rand.Text())}
}

func (p protocol) put(t *testing.T, k *ringdv1.Key, value string) *ringdv1.PutResponse {
	t.Helper()
	return expect.Got(p.kv.Put(t.Context(), &ringdv1.PutRequest{Key: k, Value: []byte(value)}))(t)
}

// has checks the values of a key, which are sorted, and returns its siblings.
func (p protocol) has(t *testing.T, k *ringdv1.Key, want ...string) []*ringdv1.Sibling {
	t.Helper()
	siblings := expect.Got(p.kv.Get(t.Context(), &ringdv1.GetRequest{Key: k}))(t).Siblings
	var values []string
	for _, s := range siblings {
		values = append(values, string(s.Value))
	}
	slices.Sort(values)
	if !slices.Equal(values, want) {
		t.Fatalf("the key of type %s has %q, want %q", k.BucketType, values, want)
	}
	return siblings
}

func exactlyOnce() (*ringdv1.WriteOptions, []byte) {
	id := client.NewRequestID()
	return &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE}, id[:]
}

func (p protocol) testOverwrite(t *testing.T) {
	for _, bucketType := range plainTypes {
		k, at := newKey(bucketType), time.Now().Add(time.Hour).UnixMilli()
		p.put(t, k, "a")
		p.put(t, k, "b")
		written := expect.Got(p.values.Overwrite(t.Context(), &ringdv1.OverwriteRequest{
			Key: k, Value: []byte("c"), ContentType: "text/plain", Metadata: map[string]string{"by": "alice"}, ExpiryUnixMs: &at,
		}))(t)
		s := p.has(t, k, "c")[0]
		expect.Equal(t, "what is stored with the value", fmt.Sprint(s.ContentType, s.Metadata, s.ExpiryUnixMs), fmt.Sprint("text/plain", map[string]string{"by": "alice"}, at))
		expect.Equal(t, "the count of siblings", written.SiblingCount, 1)
		expect.NoError(t, expect.ErrOf(p.kv.Delete(t.Context(), &ringdv1.DeleteRequest{Key: k, Context: written.Context})))
		p.has(t, k)
	}
}

func (p protocol) testRepeatedOverwrite(t *testing.T) {
	for _, bucketType := range plainTypes {
		first := &ringdv1.OverwriteRequest{Key: newKey(bucketType), Value: []byte("first")}
		first.Options, first.RequestId = exactlyOnce()
		p.put(t, first.Key, "before")
		expect.NoError(t, expect.ErrOf(p.values.Overwrite(t.Context(), first)))
		expect.NoError(t, expect.ErrOf(p.values.Overwrite(t.Context(), first)))
		p.has(t, first.Key, "first")
		expect.NoError(t, expect.ErrOf(p.values.Overwrite(t.Context(), &ringdv1.OverwriteRequest{Key: first.Key, Value: []byte("later")})))
		expect.NoError(t, expect.ErrOf(p.values.Overwrite(t.Context(), first)))
		p.has(t, first.Key, "later")
	}
}

func (p protocol) testOverwriteGrants(t *testing.T) {
	writer := ringdv1.NewValuesClient(p.NewUser(t, "writer", membertest.OneBucket("b"), membertest.ToWrite))
	r := &ringdv1.OverwriteRequest{Key: newKey("default"), Value: []byte("new")}
	p.put(t, r.Key, "secret")
	expect.Equal(t, "the count of siblings", expect.Got(writer.Overwrite(t.Context(), r))(t).SiblingCount, 0)
	p.has(t, r.Key, "new")
	r.Return = ringdv1.PutRequest_RETURN_HEAD
	expect.RefusedWith(t, expect.ErrOf(writer.Overwrite(t.Context(), r)), codes.PermissionDenied, "returned values")
}

func (p protocol) testExpire(t *testing.T) {
	for _, bucketType := range []string{"strict", "sessions"} {
		k := newKey(bucketType)
		expire := func(r *ringdv1.ExpireRequest) *ringdv1.ExpireResponse {
			r.Key = k
			return expect.Got(p.values.Expire(t.Context(), r))(t)
		}
		expect.Equal(t, "whether a new key is found", expire(&ringdv1.ExpireRequest{Ttl: durationpb.New(time.Hour)}).Found, false)
		expect.NoError(t, expect.ErrOf(p.kv.Put(t.Context(), &ringdv1.PutRequest{Key: k, Value: []byte("v"), ContentType: "text/plain", Metadata: map[string]string{"by": "alice"}})))

		changes := map[time.Duration]*ringdv1.ExpireRequest{24 * time.Hour: {Ttl: durationpb.New(24 * time.Hour)}}
		if bucketType == "sessions" {
			changes[time.Hour] = &ringdv1.ExpireRequest{}
		}
		for ttl, r := range changes {
			answer := expire(r)
			s := p.has(t, k, "v")[0]
			expect.Equal(t, "what is stored with the value", s.ContentType+" "+s.Metadata["by"], "text/plain alice")
			expect.Equal(t, "the answer", fmt.Sprint(answer.Found, answer.ExpiryUnixMs, answer.Version), fmt.Sprint(true, s.ExpiryUnixMs, s.Version))
			expect.Equal(t, "the time left", time.Until(time.UnixMilli(s.ExpiryUnixMs)).Round(time.Hour), ttl)
		}

		expire(&ringdv1.ExpireRequest{ExpiryUnixMs: new(int64(0))})
		expect.Equal(t, "the expiry after its removal", p.has(t, k, "v")[0].ExpiryUnixMs, 0)
		expire(&ringdv1.ExpireRequest{ExpiryUnixMs: new(int64(1))})
		expect.Equal(t, "whether an expired value is found", expire(&ringdv1.ExpireRequest{ExpiryUnixMs: new(int64(0))}).Found, false)
		p.has(t, k)
	}

	// A change of the expiry writes the value again. In these types, that could undo a concurrent deletion.
	for _, bucketType := range []string{"default", "newest"} {
		k := newKey(bucketType)
		p.put(t, k, "a")
		_, err := p.values.Expire(t.Context(), &ringdv1.ExpireRequest{Key: k, ExpiryUnixMs: new(int64(1))})
		expect.RefusedWith(t, err, codes.InvalidArgument, "use a strict bucket type")
		p.has(t, k, "a")
	}
}

func (p protocol) testExpireIfMatch(t *testing.T) {
	k := newKey("strict")
	old := p.put(t, k, "old").Context
	present := expect.Got(p.values.Overwrite(t.Context(), &ringdv1.OverwriteRequest{Key: k, Value: []byte("new")}))(t).Context
	for _, stale := range [][]byte{old, {}} {
		_, err := p.values.Expire(t.Context(), &ringdv1.ExpireRequest{Key: k, ExpiryUnixMs: new(int64(1)), IfMatch: stale})
		expect.RefusedWith(t, err, codes.FailedPrecondition, "if_match")
	}
	p.has(t, k, "new")
	next := expect.Got(p.values.Expire(t.Context(), &ringdv1.ExpireRequest{Key: k, Ttl: durationpb.New(time.Hour), IfMatch: present}))(t).Context
	expect.NoError(t, expect.ErrOf(p.values.Expire(t.Context(), &ringdv1.ExpireRequest{Key: k, ExpiryUnixMs: new(int64(1)), IfMatch: next})))
	p.has(t, k)
}

func (p protocol) testExpireBesideWrites(t *testing.T) {
	patient := &ringdv1.WriteOptions{Timeout: durationpb.New(proctest.Within)}
	k := newKey("strict")
	for i := range 20 {
		var all sync.WaitGroup
		errs := make([]error, 3)
		for j := range errs {
			all.Go(func() {
				_, errs[j] = p.values.Expire(t.Context(), &ringdv1.ExpireRequest{Key: k, Ttl: durationpb.New(time.Hour), Options: patient})
			})
		}
		p.put(t, k, fmt.Sprint(i))
		all.Wait()
		expect.Equal(t, "the errors", errs, make([]error, 3))
		p.has(t, k, fmt.Sprint(i))
	}
}

func (p protocol) testIncrement(t *testing.T) {
	count := func(r *ringdv1.IncrementRequest) int64 {
		return expect.Got(p.counters.Increment(t.Context(), r))(t).Count
	}
	k := newKey("counters")
	expect.Equal(t, "the first count", count(&ringdv1.IncrementRequest{Key: k, By: 5}), 5)
	expect.Equal(t, "the count after a subtraction", count(&ringdv1.IncrementRequest{Key: k, By: -7}), -2)
	once := &ringdv1.IncrementRequest{Key: k, By: 10}
	once.Options, once.RequestId = exactlyOnce()
	expect.Equal(t, "the counts of two attempts", []int64{count(once), count(once)}, []int64{8, 8})

	inMap := func(k *ringdv1.Key, field string, by int64) int64 {
		return count(&ringdv1.IncrementRequest{Key: k, By: by, Fields: []*ringdv1.Field{{Kind: ringdv1.DataKind_DATA_KIND_COUNTER, Name: []byte(field)}}})
	}
	k = newKey("maps")
	expect.Equal(t, "the counts of fields", []int64{inMap(k, "ab", 1), inMap(k, "a", 10), inMap(k, "ab", 1)}, []int64{1, 10, 2})
}

func (p protocol) testRefusals(t *testing.T) {
	ctx, hour, id := t.Context(), durationpb.New(time.Hour), rand.Text()
	plain, strict, counter := newKey("default"), newKey("strict"), newKey("counters")
	p.put(t, plain, "v")
	p.put(t, strict, "v")
	once, _ := exactlyOnce()
	atMostOnce := &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_AT_MOST_ONCE}
	tooMany := &ringdv1.WriteOptions{W: &ringdv1.Count{Count: &ringdv1.Count_Number{Number: 9}}}
	waiters := &ringdv1.Key{BucketType: "strict", Bucket: []byte("b"), Key: []byte("l#waiters")}
	large := []byte(strings.Repeat("x", p.State().Settings.ValueBytesMax+1))
	for _, c := range []struct {
		words string
		err   error
	}{
		{"w is 9", expect.ErrOf(p.values.Overwrite(ctx, &ringdv1.OverwriteRequest{Key: plain, Options: tooMany}))},
		{"value_bytes_max", expect.ErrOf(p.values.Overwrite(ctx, &ringdv1.OverwriteRequest{Key: plain, Value: large}))},
		{"has the data type", expect.ErrOf(p.values.Overwrite(ctx, &ringdv1.OverwriteRequest{Key: counter}))},

		{"has no default", expect.ErrOf(p.values.Expire(ctx, &ringdv1.ExpireRequest{Key: strict}))},
		{"ttl: is -1h", expect.ErrOf(p.values.Expire(ctx, &ringdv1.ExpireRequest{Key: strict, Ttl: durationpb.New(-time.Hour)}))},
		{"together with ttl", expect.ErrOf(p.values.Expire(ctx, &ringdv1.ExpireRequest{Key: strict, Ttl: hour, ExpiryUnixMs: new(int64(0))}))},
		{"at least once", expect.ErrOf(p.values.Expire(ctx, &ringdv1.ExpireRequest{Key: strict, Ttl: hour, Options: once}))},
		{"sloppy", expect.ErrOf(p.values.Expire(ctx, &ringdv1.ExpireRequest{Key: strict, Ttl: hour, Options: &ringdv1.WriteOptions{Sloppy: new(true)}}))},
		{"has the data type", expect.ErrOf(p.values.Expire(ctx, &ringdv1.ExpireRequest{Key: counter, Ttl: hour}))},

		{"at most once", expect.ErrOf(p.counters.Increment(ctx, &ringdv1.IncrementRequest{Key: counter, By: 1, Options: atMostOnce}))},
		{"plain values", expect.ErrOf(p.counters.Increment(ctx, &ringdv1.IncrementRequest{Key: strict, By: 1}))},
		{"can't be applied to a map", expect.ErrOf(p.counters.Increment(ctx, &ringdv1.IncrementRequest{Key: newKey("maps"), By: 1}))},

		{"is not strict", expect.ErrOf(p.locks.Acquire(ctx, &ringdv1.AcquireLockRequest{Key: newKey("default")}))},
		{"is not a lock", expect.ErrOf(p.locks.Acquire(ctx, &ringdv1.AcquireLockRequest{Key: strict}))},
		{"is not a lock", expect.ErrOf(p.locks.Release(ctx, &ringdv1.ReleaseLockRequest{Key: strict, LeaseId: id}))},
		{"#waiters", expect.ErrOf(p.locks.Acquire(ctx, &ringdv1.AcquireLockRequest{Key: waiters}))},
		{"at least 1s", expect.ErrOf(p.locks.Acquire(ctx, &ringdv1.AcquireLockRequest{Key: newKey("strict"), Ttl: durationpb.New(0)}))},
		{"lease_id", expect.ErrOf(p.locks.Acquire(ctx, &ringdv1.AcquireLockRequest{Key: newKey("strict"), LeaseId: "worker-1"}))},
		{"value_bytes_max", expect.ErrOf(p.locks.Acquire(ctx, &ringdv1.AcquireLockRequest{Key: newKey("strict"), Value: large}))},
		{"lease_id", expect.ErrOf(p.locks.Release(ctx, &ringdv1.ReleaseLockRequest{Key: newKey("strict")}))},
		{"token", expect.ErrOf(p.locks.Renew(ctx, &ringdv1.RenewLockRequest{Key: newKey("strict"), LeaseId: id}))},
	} {
		expect.RefusedWith(t, c.err, codes.InvalidArgument, c.words)
	}
	expect.Equal(t, "the expiry", p.has(t, strict, "v")[0].ExpiryUnixMs, 0)
	p.has(t, plain, "v")
}
