package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// bank is a cluster of three members with the strict bucket type "bank", and a client of it.
type bank struct {
	*client.Client
	cluster *devcluster.Cluster
}

type (
	conditions = []client.Condition
	operations = []client.Operation
)

// onceMax is once_ids_max in the bank.
const onceMax = 4

// lastWireWithoutJoints is the version of the protocol between members that release 0.8 speaks.
const lastWireWithoutJoints = 11

var bankMembers = []string{"m1", "m2", "m3"}

func TestTransactionsWithLocks(t *testing.T) {
	b := startBank(t, func(c *ringd.Config) { c.WireMax = lastWireWithoutJoints })
	b.testAll(t)
	if joints := b.metric(t, "ringd_transaction_joint_total"); joints > 0 {
		t.Errorf("%d transactions have taken no locks", joints)
	}
}

func TestTransactionsInJointWrites(t *testing.T) {
	b := startBank(t, nil)
	joints := func() int { return b.metric(t, "ringd_transaction_joint_total") }
	wait.Until(t, "all members use joint writes", func() bool {
		before := joints()
		for _, name := range bankMembers {
			need(b.cluster.Member(name).Client().Transact(t.Context(), client.Transaction{Then: operations{b.bucket(t).PutOp("k", nil)}}))(t)
		}
		return joints() == before+len(bankMembers)
	})
	before := joints()
	b.testAll(t)
	if joints() == before {
		t.Error("all transactions have taken locks")
	}
	wait.Until(t, "no key is held", func() bool { return b.metric(t, "ringd_vnode_holds") == 0 })
}

func startBank(t *testing.T, configure func(*ringd.Config)) bank {
	t.Parallel()
	cluster := clustertest.Start(t, devcluster.Config{Members: devcluster.Alike(len(bankMembers)), Partitions: 8, Configure: configure})
	b := bank{cluster: cluster}
	b.Client = b.dial(t)
	need(b.Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "bank", Strict: true}}))(t)
	// On a busy machine, a large step outlasts the default of read_after. The next owners then compete with the first for the key.
	settings := map[string]string{"once_ids_max": strconv.Itoa(onceMax), "read_after": "4s"}
	need(b.Admin().UpdateSettings(t.Context(), &ringdv1.UpdateSettingsRequest{Values: settings}))(t)
	return b
}

func (b bank) metric(t *testing.T, name string) int {
	return clustertest.Metric(t, b.cluster, name, bankMembers...)
}

func (b bank) testAll(t *testing.T) {
	t.Run("conditions and results", b.testConditions)
	t.Run("expiry", b.testExpiry)
	t.Run("the limits are reached", b.testLargest)
	t.Run("wrong requests", b.testRefusals)
	t.Run("lost answers", b.testLostAnswers)
	t.Run("the function sees its writes", b.testFunction)
	t.Run("the function's error needs consistent reads", b.testFunctionFails)
	t.Run("the function fills no key", b.testFunctionAtBusyKeys)
	t.Run("the function keeps attributes", b.testFunctionUpdates)
	t.Run("the function patches", b.testFunctionPatches)
	t.Run("the function has an idempotency key", b.testFunctionOnce)
	t.Run("transfers beside plain writes", b.testTransfers)
	t.Run("the manual", b.testManual)
}

func need[T any](result T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		wantError(t, err, nil, "")
		return result
	}
}

func wantError(t *testing.T, err, want error, words string) {
	t.Helper()
	if !errors.Is(err, want) || !bytes.Contains(fmt.Append(nil, err), []byte(words)) {
		t.Fatalf("the error is %v, want %v with %q", err, want, words)
	}
}

func (b bank) dial(t *testing.T, options ...grpc.DialOption) *client.Client {
	config := client.DefaultConfig()
	config.DialOptions = options
	return b.dialConfig(t, config)
}

func (b bank) dialConfig(t *testing.T, config client.Config) *client.Client {
	config.Timeout = proctest.Within
	c := need(client.DialConfig(t.Context(), config, b.cluster.Addresses()...))(t)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (b bank) bucket(t *testing.T) *client.Bucket { return b.BucketType("bank").Bucket(t.Name()) }

func (b bank) do(t *testing.T, conditions conditions, operations ...client.Operation) (client.Committed, error) {
	return b.Transact(t.Context(), client.Transaction{If: conditions, Then: operations}, client.Deliver(client.ExactlyOnce))
}

// wantValue checks a key with a plain read. An empty value stands for none.
func wantValue(t *testing.T, in *client.Bucket, key, want string) {
	t.Helper()
	o, err := in.Get(t.Context(), key)
	if got, _ := o.Value(); string(got) != want || err != nil && !errors.Is(err, client.ErrNotFound) {
		t.Fatalf("%s has %.50q (%v), want %.50q", key, got, err, want)
	}
}

func wantFailed(t *testing.T, err error, want ...int) {
	t.Helper()
	wantError(t, err, client.ErrPrecondition, "requires that")
	if refusal, ok := errors.AsType[*client.ConditionsError](err); !ok || !slices.Equal(refusal.Failed, want) {
		t.Fatalf("the refusal is %#v, want the conditions %v", refusal, want)
	}
}

func (b bank) testConditions(t *testing.T) {
	in, other := b.bucket(t), b.BucketType("bank").Bucket("other")
	done := need(b.do(t, conditions{in.Absent("a")}, in.GetOp("a"), in.PutOp("a", []byte("1")), other.PutOp("a", nil), in.GetOp("a"), in.DeleteOp("none")))(t)
	r := done.Results
	if read := need(in.Get(t.Context(), "a"))(t); r[0].Version != 0 || r[1].Version != read.Version || string(need(r[3].Value())(t)) != "1" || r[4].Version != 0 {
		t.Fatalf("the results are %+v, and the key has version %d", r, read.Version)
	}
	all := conditions{
		in.HasVersion("a", r[1].Version), in.HasVersion("a", r[1].Version+1), in.HasValue("a", []byte("2")), other.HasValue("a", nil),
		in.HasValue("none", nil), in.Exists("none"), other.Exists("a"), other.Absent("a"),
	}
	for _, op := range (operations{in.DeleteOp("a"), in.PutOp("none", []byte("x")), in.GetOp("a")}) {
		_, err := b.do(t, all, op)
		wantFailed(t, err, 1, 2, 4, 5, 7)
	}
	wantValue(t, in, "none", "")
	need(in.Put(t.Context(), "a", []byte("2"), client.IfMatch(r[1].Context)))(t)

	local := b.cluster.Member("m2").Client()
	need(local.Transact(t.Context(), client.Transaction{If: conditions{in.HasValue("a", []byte("2"))}, Then: operations{in.DeleteOp("a")}}))(t)
	wantValue(t, in, "a", "")
}

func (b bank) testExpiry(t *testing.T) {
	in := b.bucket(t)
	var done client.Committed
	ttl := 25 * time.Millisecond
	wait.Until(t, "a value outlasts its transaction", func() bool { // otherwise its version is 0
		ttl *= 2
		done = need(b.do(t, nil, in.PutOp("short", []byte("v"), client.WithTTL(ttl)), in.PutOp("long", []byte("v"), client.WithTTL(time.Hour))))(t)
		return done.Results[0].Version != 0
	})
	wait.For(t, "the expiry", func(context.Context) error {
		_, err := b.do(t, conditions{in.Absent("short")}, in.PutOp("seen", nil))
		return err
	})
	_, err := b.do(t, conditions{in.HasVersion("short", done.Results[0].Version), in.Exists("long")}, in.PutOp("short", nil))
	wantFailed(t, err, 0)
	if r := need(b.do(t, nil, in.GetOp("short"), in.GetOp("long")))(t).Results; len(r[0].Siblings) > 0 || r[1].Siblings[0].Expiry.IsZero() {
		t.Errorf("the results are %+v", r)
	}
}

func (b bank) testLargest(t *testing.T) {
	// Under the race detector these transactions take seconds. Further attempts at other members would compete with the first one.
	config := client.DefaultConfig()
	config.AttemptAfter = proctest.Within
	b.Client = b.dialConfig(t, config)
	in, large := b.bucket(t), bytes.Repeat([]byte("x"), 1<<20)
	var puts, gets operations
	for i := range 100 {
		var value []byte
		if i < 4 {
			value = large
		}
		puts, gets = append(puts, in.PutOp(strconv.Itoa(i), value)), append(gets, in.GetOp(strconv.Itoa(i)))
	}
	need(b.do(t, nil, puts...))(t)
	for i, r := range need(b.do(t, nil, gets...))(t).Results {
		if value := need(r.Value())(t); i < 4 != bytes.Equal(value, large) {
			t.Fatalf("key %d has %d bytes", i, len(value))
		}
	}
	_, err := b.do(t, nil, append(puts[:4:4], in.PutOp("4", []byte("x")))...)
	wantError(t, err, client.ErrInvalid, "4194305 bytes of values")
	_, err = b.do(t, nil, append(gets, in.GetOp("100"))...)
	wantError(t, err, client.ErrInvalid, "101 keys")

	// Large values are stored apart from their keys.
	_, err = b.do(t, conditions{in.HasValue("0", large), in.HasValue("1", append([]byte("y"), large[1:]...))}, in.DeleteOp("0"))
	wantFailed(t, err, 1)
	need(b.do(t, conditions{in.HasValue("0", large), in.HasValue("1", large)}, in.GetOp("0"), in.PutOp("0", large), in.PutOp("4", []byte("x"))))(t)
	wantValue(t, in, "1", string(large))
	_, err = b.do(t, nil, append(gets[:5:5], in.DeleteOp("0"))...)
	wantError(t, err, client.ErrInvalid, "more than 4 MiB")
	wantValue(t, in, "0", string(large))
}

func (b bank) testRefusals(t *testing.T) {
	in := b.bucket(t)
	put := in.PutOp("a", []byte("v"))
	for words, wrong := range map[string]operations{
		"0 and 1 write the same key": {in.DeleteOp("a")},
		"above the limit of 300":     slices.Repeat(operations{in.GetOp("a")}, 300),
		"value_bytes_max":            {in.PutOp("b", make([]byte, 1<<20+1))},
		"operations[1]: key":         {in.GetOp("")},
		"is not strict":              {b.Bucket("b").GetOp("a")},
		"use MULTI":                  {b.BucketType("redis").Bucket("0").GetOp("a")},
		"own records":                {b.BucketType("feed-groups").Bucket("b").GetOp("a")},
		"takes only ContentType":     {in.PutOp("b", nil, client.IfAbsent())},
		"is missing":                 {{}},
	} {
		_, err := b.do(t, nil, append(operations{put}, wrong...)...)
		wantError(t, err, client.ErrInvalid, words)
	}
	_, err := b.do(t, nil)
	wantError(t, err, client.ErrInvalid, "at least one")
	for words, options := range map[string]*ringdv1.WriteOptions{
		"at most once": {Delivery: ringdv1.Delivery_DELIVERY_AT_MOST_ONCE}, "is only safe": {Repeated: true}, "neither w": {W: &ringdv1.Count{}},
	} {
		c := b.dial(t, tampering(func(r *ringdv1.PipelineRequest) { r.GetTransact().Options = options }, nil))
		_, err := c.Transact(t.Context(), client.Transaction{Then: operations{put}})
		wantError(t, err, client.ErrInvalid, words)
	}
	wantValue(t, in, "a", "")
}

// tampered is a pipeline whose transactions are changed on their way. Either function may be nil.
type tampered struct {
	grpc.ClientStream
	request  func(*ringdv1.PipelineRequest)
	response func(*ringdv1.PipelineResponse)
}

func tampering(request func(*ringdv1.PipelineRequest), response func(*ringdv1.PipelineResponse)) grpc.DialOption {
	return grpc.WithStreamInterceptor(
		func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			stream, err := open(ctx, desc, cc, method, opts...)
			return tampered{stream, request, response}, err
		})
}

func (s tampered) SendMsg(m any) error {
	if frame, ok := m.(*ringdv1.PipelineRequests); ok && s.request != nil {
		frame = proto.CloneOf(frame)
		for _, r := range frame.Requests {
			if r.GetTransact() != nil {
				s.request(r)
			}
		}
		m = frame
	}
	return s.ClientStream.SendMsg(m)
}

func (s tampered) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if frame, ok := m.(*ringdv1.PipelineResponses); ok && s.response != nil {
		for _, r := range frame.Responses {
			if r.GetTransact() != nil {
				s.response(r)
			}
		}
	}
	return err
}

func (b bank) testLostAnswers(t *testing.T) {
	in, ctx := b.bucket(t), t.Context()
	// The next answer is lost if loses is set. Another client then writes the key "a" before any retry.
	var loses atomic.Bool
	config := client.DefaultConfig()
	config.AttemptAfter = proctest.Within // a second attempt in flight could have its answer lost in place of the first's
	config.DialOptions = append(config.DialOptions, tampering(nil, func(r *ringdv1.PipelineResponse) {
		if loses.Swap(false) {
			if _, err := in.Put(ctx, "a", []byte("later")); err != nil {
				t.Error(err)
			}
			r.Response = &ringdv1.PipelineResponse_Error{Error: &ringdv1.ErrorDetail{Code: int32(codes.DeadlineExceeded), MaybeApplied: true}}
		}
	}))
	c := b.dialConfig(t, config)
	lose := func(conditions conditions, opts ...client.WriteOption) (client.Committed, error) {
		defer wantValue(t, in, "a", "later")
		loses.Store(true)
		return c.Transact(ctx, client.Transaction{If: conditions, Then: operations{in.PutOp("a", []byte("mine")), in.PutOp("b", nil)}}, opts...)
	}
	_, err := lose(nil)
	wantError(t, err, client.ErrUnknown, "may have been applied")
	decisive := conditions{in.HasVersion("a", need(in.Get(ctx, "a"))(t).Version)}
	if !need(lose(decisive))(t).Replayed || !need(lose(nil, client.Deliver(client.ExactlyOnce)))(t).Replayed {
		t.Error("a retry is not reported as a replay")
	}
	_, err = lose(decisive)
	wantFailed(t, err, 0)

	for _, key := range []string{"a", "new"} {
		calls := 0
		wantError(t, c.RunTransaction(ctx, func(tx *client.Tx) error {
			_, err := tx.GetAll(in, key)
			tx.Put(in, key, []byte("mine"))
			calls++
			loses.Store(true)
			return err
		}), nil, "")
		if wantValue(t, in, "a", "later"); calls != 1 {
			t.Errorf("the function was called %d times for %s", calls, key)
		}
	}
}

func (b bank) testFunction(t *testing.T) {
	in, calls := b.bucket(t), 0
	wantError(t, b.RunTransaction(t.Context(), func(tx *client.Tx) error {
		old, _ := need(tx.GetAll(in, "read", "read"))(t)[1].Value()
		if calls++; calls == 1 {
			need(in.Put(t.Context(), "read", []byte("news")))(t)
		}
		tx.Put(in, "a", []byte("first"))
		tx.Put(in, "a", old)
		tx.Put(in, "b", need(need(tx.Get(in, "a"))(t).Value())(t))
		tx.Delete(in, "a")
		_, err := tx.Get(in, "a")
		wantError(t, err, client.ErrNotFound, "")
		return nil
	}), nil, "")
	wantValue(t, in, "a", "")
	wantValue(t, in, "b", "news")
}

func (b bank) testFunctionFails(t *testing.T) {
	in := b.bucket(t)
	errTorn, errOwn := errors.New("the keys differ"), errors.New("no")
	wantError(t, b.RunTransaction(t.Context(), func(tx *client.Tx) error {
		_, errA := tx.Get(in, "a")
		if errA != nil {
			need(b.do(t, nil, in.PutOp("a", nil), in.PutOp("b", nil)))(t)
		}
		if _, errB := tx.Get(in, "b"); (errA == nil) != (errB == nil) {
			return errTorn
		}
		tx.Put(in, "c", []byte("v"))
		return errOwn
	}), errOwn, "")
	wantError(t, b.RunTransaction(t.Context(), func(tx *client.Tx) error {
		_, _ = tx.Get(b.Bucket("b"), "a")
		tx.Put(in, "c", []byte("v"))
		return nil
	}), client.ErrInvalid, "not strict")
	wantValue(t, in, "c", "")
}

func (b bank) testFunctionAtBusyKeys(t *testing.T) {
	in := b.bucket(t)
	for range 2 * onceMax {
		for _, f := range []func(*client.Tx){
			func(tx *client.Tx) { tx.Put(in, "overwritten", nil) },
			func(tx *client.Tx) { tx.Put(in, "created", nil) },
			func(tx *client.Tx) { tx.Delete(in, "created") },
		} {
			wantError(t, b.RunTransaction(t.Context(), func(tx *client.Tx) error { f(tx); return nil }), nil, "")
		}
	}
	need(b.do(t, nil, in.PutOp("overwritten", nil)))(t)
	_, err := b.do(t, nil, in.PutOp("created", nil))
	wantError(t, err, client.ErrOverloaded, "once_ids_max")
}

func (b bank) testTransfers(t *testing.T) {
	const accounts, each, rounds = 3, 100, 10
	in, ctx := b.bucket(t), t.Context()
	var all operations
	for i := range accounts {
		need(in.Put(ctx, strconv.Itoa(i), []byte(strconv.Itoa(each))))(t)
		all = append(all, in.GetOp(strconv.Itoa(i)))
	}
	var workers sync.WaitGroup
	repeat := func(f func() error) {
		workers.Go(func() {
			for range rounds {
				if err := f(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for i := range accounts {
		repeat(func() error { return transfer(ctx, b.Client, in, strconv.Itoa(i), strconv.Itoa((i+1)%accounts), i+1) })
	}
	repeat(func() error { // writes a balance again, which would undo a transfer if the condition missed it
		o, err := in.Get(ctx, "0")
		if err == nil {
			_, err = in.Put(ctx, "0", o.Siblings[0].Value, client.IfMatch(o.Context))
		}
		if errors.Is(err, client.ErrPrecondition) {
			return nil
		}
		return err
	})
	repeat(func() error {
		read, err := b.do(t, nil, all...)
		sum := 0
		for _, r := range read.Results {
			n, _ := strconv.Atoi(string(r.Siblings[0].Value))
			sum += n
		}
		if err == nil && sum != accounts*each {
			return fmt.Errorf("the accounts have %d together", sum)
		}
		return err
	})
	workers.Wait()
	for i, gain := range []int{2, -1, -1} {
		wantValue(t, in, strconv.Itoa(i), strconv.Itoa(each+gain*rounds))
	}
}
