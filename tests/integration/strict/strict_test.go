package strict_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Strict keys behave as one copy through any member, a gateway included.
func TestStrictKeys(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	front := membertest.StartWith(t, "front", func(c *member.Config) { c.Role = state.RoleGateway }, c.Members[0].Endpoints().GRPC)
	all := append(slices.Clone(c.Members), front)
	expect.NoError(t, membertest.CreateStrict(t, front, "three", 3))
	expect.NoError(t, membertest.CreateStrict(t, front, "one", 1))
	membertest.Connect(t, all...)
	for _, bucketType := range []string{"three", "one"} {
		for name, test := range map[string]func(*testing.T, []membertest.StrictClient){
			"increments": strictIncrements, "conditions": strictConditions, "retries": strictRetries,
			"large values": strictLargeValues, "expiry": strictExpiry, "batches": strictBatches,
		} {
			t.Run(bucketType+" "+name, func(t *testing.T) {
				var clients []membertest.StrictClient
				for _, m := range all {
					clients = append(clients, membertest.StrictClientOf(t, m, bucketType))
				}
				test(t, clients)
			})
		}
	}
	t.Run("no campaign", func(t *testing.T) {
		// The partition's first new key campaigns, and so does a write whose offer is overdue.
		wait.Until(t, "a new key is written through all members without a campaign", func() bool {
			k, leader := membertest.KeyIn(front, "three", 2), c.Owner(2, 0)
			before := leader.Metric(t, "strict_campaigns_total")
			for _, m := range all {
				membertest.StrictClientOf(t, m, "three").Write(k.Key, "v")
			}
			return leader.Metric(t, "strict_campaigns_total") == before
		})
	})
	t.Run("repair", func(t *testing.T) { strictRepair(t, c) })
	t.Run("no majority", func(t *testing.T) { strictWithoutMajority(t, c) })
}

func strictIncrements(t *testing.T, clients []membertest.StrictClient) {
	clients[0].Write("count", "0")
	incrementAtOnce(t, slices.Concat(clients, clients), "count", 5)
	expect.Equal(t, "count", clients[1].Value("count"), fmt.Sprint(2*len(clients)*5))
}

func strictConditions(t *testing.T, clients []membertest.StrictClient) {
	a, b, ctx, k := clients[0], clients[3], t.Context(), clients[0].Key("name")
	first, err := a.Put(ctx, &ringdv1.PutRequest{Key: k, Value: []byte("first"), IfAbsent: true})
	expect.NoError(t, err)
	expect.RefusedWith(t, expect.ErrOf(b.Put(ctx, &ringdv1.PutRequest{Key: k, IfAbsent: true})), codes.FailedPrecondition, "already has a value")
	expect.RefusedWith(t, expect.ErrOf(b.Delete(ctx, &ringdv1.DeleteRequest{Key: k, IfMatch: true})), codes.FailedPrecondition, "has a value now")
	expect.Equal(t, "the version that is read", b.Read("name").Siblings[0].Version, first.Version)

	second := b.Write("name", "second")
	expect.RefusedWith(t, expect.ErrOf(a.Delete(ctx, &ringdv1.DeleteRequest{Key: k, Context: first.Context, IfMatch: true})), codes.FailedPrecondition, "was written since")
	expect.Equal(t, "value", a.Value("name"), "second")
	expect.NoError(t, expect.ErrOf(a.Delete(ctx, &ringdv1.DeleteRequest{Key: k, Context: second.Context, IfMatch: true})))
	gone := b.Read("name")
	expect.Equal(t, "a deleted key has a value or a context", gone.Found || len(gone.Context) > 0, false)

	third, err := b.Put(ctx, &ringdv1.PutRequest{Key: k, Value: []byte("third"), IfMatch: true, Return: ringdv1.PutRequest_RETURN_BODY})
	expect.NoError(t, err)
	expect.Equal(t, "the returned value", string(third.Siblings[0].Value), "third")
	if !(0 < first.Version && first.Version < second.Version && second.Version < third.Version) {
		t.Errorf("the versions are %d, %d, %d", first.Version, second.Version, third.Version)
	}
	sloppy := &ringdv1.WriteOptions{Sloppy: new(true)}
	expect.RefusedWith(t, expect.ErrOf(a.Put(ctx, &ringdv1.PutRequest{Key: k, Options: sloppy})), codes.InvalidArgument, "is strict")
}

// strictRetries sends writes again after the key was written by others.
func strictRetries(t *testing.T, clients []membertest.StrictClient) {
	a, b, ctx, k := clients[1], clients[3], t.Context(), clients[0].Key("retried")
	newID := func(n byte) []byte {
		id := causal.NewRequestID(time.Now(), [10]byte{n})
		return id[:]
	}
	exactlyOnce := &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE}
	deletion := &ringdv1.DeleteRequest{Key: k, RequestId: newID(1), Options: exactlyOnce}
	expect.NoError(t, expect.ErrOf(a.Delete(ctx, deletion)))
	once := &ringdv1.PutRequest{Key: k, Value: []byte("once"), RequestId: newID(2), Options: exactlyOnce}
	wroteOnce, err := a.Put(ctx, once)
	expect.NoError(t, err)
	swap := &ringdv1.PutRequest{Key: k, Value: []byte("swapped"), RequestId: newID(3), Context: wroteOnce.Context, IfMatch: true}
	swapped, err := a.Put(ctx, swap)
	expect.NoError(t, err)

	swap.Options = &ringdv1.WriteOptions{Repeated: true}
	a.Write("retried", "later")
	again, err := b.Put(ctx, swap)
	expect.NoError(t, err)
	expect.Equal(t, "the version of a repeated put", again.Version, swapped.Version)
	for range 20 { // more than the key remembers
		a.Write("retried", "later")
	}
	expect.Equal(t, "a forgotten put may have been applied", errorDetail(t, expect.ErrOf(b.Put(ctx, swap))).MaybeApplied, true)
	again, err = b.Put(ctx, once)
	expect.NoError(t, err)
	expect.Equal(t, "the version of an exactly-once put", again.Version, wroteOnce.Version)
	expect.NoError(t, expect.ErrOf(b.Delete(ctx, deletion)))
	expect.Equal(t, "value", b.Value("retried"), "later")

	atMostOnce := &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_AT_MOST_ONCE}
	expect.NoError(t, expect.ErrOf(b.Put(ctx, &ringdv1.PutRequest{Key: k, Value: []byte("unawaited"), Options: atMostOnce})))
	wait.Until(t, "the unawaited put is applied", func() bool { return a.Value("retried") == "unawaited" })
}

// strictLargeValues has a value that is stored apart from its record, and one that is read in turn with other large ones.
func strictLargeValues(t *testing.T, clients []membertest.StrictClient) {
	for _, size := range []int{5 << 10, membertest.LargeReadBytes + 1} {
		value := strings.Repeat("v", size)
		clients[0].Write("large", value)
		for _, c := range clients {
			k := c.Key("large")
			expect.RefusedWith(t, expect.ErrOf(c.Put(t.Context(), &ringdv1.PutRequest{Key: k, IfAbsent: true})), codes.FailedPrecondition, "has a value")
			expect.Equal(t, "the value is read", c.Value("large") == value, true)
			head, err := c.Get(t.Context(), &ringdv1.GetRequest{Key: k, Head: true})
			expect.NoError(t, err)
			expect.Equal(t, "size and bytes of the head", []int{int(head.Siblings[0].ValueSize), len(head.Siblings[0].Value)}, []int{size, 0})
		}
		parts, err := clients[3].GetInParts(t.Context(), &ringdv1.GetRequest{Key: clients[3].Key("large")})
		expect.NoError(t, err)
		part, err := parts.Recv()
		expect.NoError(t, err)
		expect.Equal(t, "the value is read in parts", string(part.Siblings[0].Value) == value, true)
	}
	tooLarge := &ringdv1.PutRequest{Key: clients[0].Key("large"), Value: make([]byte, state.DefaultSettings().ValueBytesMax+1)}
	expect.RefusedWith(t, expect.ErrOf(clients[0].Put(t.Context(), tooLarge)), codes.InvalidArgument, "value_bytes_max")
}

func strictExpiry(t *testing.T, clients []membertest.StrictClient) {
	for i, c := range clients {
		name := fmt.Sprint("lease", i)
		lease, err := c.Put(t.Context(), &ringdv1.PutRequest{Key: c.Key(name), Value: []byte("v"), ExpiryUnixMs: new(int64(1))})
		expect.NoError(t, err)
		if i%2 == 0 {
			expect.Equal(t, "an expired value", c.Value(name), "")
		}
		renewal := &ringdv1.PutRequest{Key: c.Key(name), Context: lease.Context, IfMatch: true}
		expect.RefusedWith(t, expect.ErrOf(c.Put(t.Context(), renewal)), codes.FailedPrecondition, "no longer exists")
		expect.NoError(t, expect.ErrOf(c.Put(t.Context(), &ringdv1.PutRequest{Key: c.Key(name), IfAbsent: true})))
	}
}

// strictBatches claims one key several times in one batch, and in one frame of a pipeline.
func strictBatches(t *testing.T, clients []membertest.StrictClient) {
	c := clients[3]
	const claims = 4
	checkOneWon := func(name string, answers []*ringdv1.PutResponse) {
		won := slices.DeleteFunc(answers, func(r *ringdv1.PutResponse) bool { return r == nil })
		if len(won) != 1 || won[0].Version != c.Read(name).Siblings[0].Version {
			t.Errorf("%s: these claims succeeded: %v", name, won)
		}
	}
	batch, frame := new(ringdv1.BatchPutRequest), new(ringdv1.PipelineRequests)
	for i := range uint64(claims) {
		batch.Requests = append(batch.Requests, &ringdv1.PutRequest{Key: c.Key("batch"), IfAbsent: true})
		put := &ringdv1.PutRequest{Key: c.Key("pipeline"), IfAbsent: true}
		frame.Requests = append(frame.Requests, &ringdv1.PipelineRequest{Id: i, Request: &ringdv1.PipelineRequest_Put{Put: put}})
	}
	var answers []*ringdv1.PutResponse
	done, err := c.BatchPut(t.Context(), batch)
	expect.NoError(t, err)
	for _, r := range done.Results {
		answers = append(answers, r.Response)
	}
	checkOneWon("batch", answers)

	stream, err := c.Pipeline(t.Context())
	expect.NoError(t, err)
	expect.NoError(t, stream.Send(frame))
	for answers = nil; len(answers) < claims; {
		got, err := stream.Recv()
		expect.NoError(t, err)
		for _, r := range got.Responses {
			answers = append(answers, r.GetPut())
		}
	}
	checkOneWon("pipeline", answers)
}

// strictRepair has one owner miss a write. Verify finds the difference, and Repair removes it.
func strictRepair(t *testing.T, c *membertest.Cluster) {
	const p = 5
	leader, behind, k := c.Owner(p, 0), c.Owner(p, 2), membertest.KeyIn(c.Members[0], "three", p)
	scope := reports.RepairScope{Partition: new(ring.PartitionID(p))}
	differs := func() bool {
		return slices.ContainsFunc(membertest.Verify(t, leader, scope, true).Differences, func(d reports.Difference) bool { return d.Key == k })
	}
	missed := membertest.Refuse[replica.Accept](t, c.Filters[behind], replica.KindUnavailable, membertest.Always)
	membertest.StrictClientOf(t, leader, "three").Write(k.Key, "v")
	wait.Until(t, "the owner has missed the write", func() bool { return missed.Load() > 0 })
	expect.Equal(t, "the owners differ", differs(), true)
	expect.NoError(t, leader.Repair(t.Context(), scope, func(reports.RepairProgress) {}))
	expect.Equal(t, "the owners differ after the repair", differs(), false)
}

// strictWithoutMajority stops two of the three owners. Its requests have a minute, but must not wait for that.
func strictWithoutMajority(t *testing.T, c *membertest.Cluster) {
	left, others := c.Owner(1, 0), []*membertest.Member{c.Owner(1, 1), c.Owner(1, 2)}
	kv, name := membertest.StrictClientOf(t, left, "three"), membertest.KeyIn(left, "three", 1).Key
	kv.Write(name, "v")
	put := func() error { return expect.ErrOf(kv.Put(t.Context(), &ringdv1.PutRequest{Key: kv.Key(name)})) }
	for _, m := range others {
		membertest.Refuse[replica.Accept](t, c.Filters[m], replica.KindUnavailable, membertest.Always)
	}
	unknown := put()
	expect.Equal(t, "a write that one owner accepted may have been applied", errorDetail(t, unknown).MaybeApplied, true)
	expect.RefusedWith(t, unknown, codes.DeadlineExceeded, "") // stock clients would repeat it after UNAVAILABLE

	for _, m := range others {
		membertest.Stop(t, m)
		wait.Until(t, "the connection is lost", func() bool { return !left.Coordinator.Up(m.ID) })
	}
	err := put()
	expect.RefusedWith(t, err, codes.Unavailable, "")
	expect.Equal(t, "a write that was not begun may have been applied", errorDetail(t, err).MaybeApplied, false)
	expect.RefusedWith(t, expect.ErrOf(kv.Get(t.Context(), &ringdv1.GetRequest{Key: kv.Key(name)})), codes.Unavailable, "")
}

// increment adds one to the number in a key, by compare-and-set.
func increment(ctx context.Context, c membertest.StrictClient, name string) error {
	for {
		found, err := c.Get(ctx, &ringdv1.GetRequest{Key: c.Key(name)})
		if err != nil {
			return err
		}
		n, err := strconv.Atoi(string(found.Siblings[0].Value))
		if err != nil {
			return err
		}
		var random [10]byte
		rand.Read(random[:])
		id := causal.NewRequestID(time.Now(), random)
		put := &ringdv1.PutRequest{
			Key: c.Key(name), Value: fmt.Append(nil, n+1), Context: found.Context, IfMatch: true, RequestId: id[:],
			Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE},
		}
		// On a busy machine, a member may ask a second owner, and then not know the outcome. A retry finds it out.
		for range 100 {
			if _, err = c.Put(ctx, put); status.Code(err) != codes.DeadlineExceeded {
				break
			}
		}
		if status.Code(err) != codes.FailedPrecondition {
			return err
		}
	}
}

// incrementAtOnce has each client increment a key so many times, all clients at the same time.
func incrementAtOnce(t *testing.T, clients []membertest.StrictClient, name string, times int) {
	var all sync.WaitGroup
	for _, c := range clients {
		all.Go(func() {
			for range times {
				if err := increment(t.Context(), c, name); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

// errorDetail returns what the status of a failed call says about the failure.
func errorDetail(t *testing.T, err error) *ringdv1.ErrorDetail {
	t.Helper()
	for _, d := range status.Convert(err).Details() {
		if d, ok := d.(*ringdv1.ErrorDetail); ok {
			return d
		}
	}
	t.Fatalf("got %v, want an error with details", err)
	return nil
}
