package member

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Strict keys behave as one copy through any member, a gateway included.
func TestStrictKeys(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	front := startMemberWith(t, "front", func(c *Config) { c.Role = state.RoleGateway }, c.members[0].Endpoints().GRPC)
	all := append(slices.Clone(c.members), front)
	must(t, createStrict(t, front, "three", 3))
	must(t, createStrict(t, front, "one", 1))
	connect(t, all...)
	for _, bucketType := range []string{"three", "one"} {
		for name, test := range map[string]func(*testing.T, []strictClient){
			"increments": strictIncrements, "conditions": strictConditions, "retries": strictRetries,
			"large values": strictLargeValues, "expiry": strictExpiry, "batches": strictBatches,
		} {
			t.Run(bucketType+" "+name, func(t *testing.T) {
				var clients []strictClient
				for _, m := range all {
					clients = append(clients, strictClientOf(t, m, bucketType))
				}
				test(t, clients)
			})
		}
	}
	t.Run("no campaign", func(t *testing.T) {
		// The partition's first new key campaigns, and so does a write whose offer is overdue.
		wait.Until(t, "a new key is written through all members without a campaign", func() bool {
			k, leader := keyIn(front, "three", 2), c.owner(2, 0)
			before := metric(t, leader.observer.Registry(), "strict_campaigns_total")
			for _, m := range all {
				strictClientOf(t, m, "three").put(k.Key, "v")
			}
			return metric(t, leader.observer.Registry(), "strict_campaigns_total") == before
		})
	})
	t.Run("repair", func(t *testing.T) { strictRepair(t, c) })
	t.Run("no majority", func(t *testing.T) { strictWithoutMajority(t, c) })
}

func strictIncrements(t *testing.T, clients []strictClient) {
	clients[0].put("count", "0")
	incrementAtOnce(t, slices.Concat(clients, clients), "count", 5)
	equal(t, "count", clients[1].value("count"), fmt.Sprint(2*len(clients)*5))
}

func strictConditions(t *testing.T, clients []strictClient) {
	a, b, ctx, k := clients[0], clients[3], t.Context(), clients[0].key("name")
	first, err := a.Put(ctx, &ringdv1.PutRequest{Key: k, Value: []byte("first"), IfAbsent: true})
	must(t, err)
	refusedWith(t, errOf(b.Put(ctx, &ringdv1.PutRequest{Key: k, IfAbsent: true})), codes.FailedPrecondition, "already has a value")
	refusedWith(t, errOf(b.Delete(ctx, &ringdv1.DeleteRequest{Key: k, IfMatch: true})), codes.FailedPrecondition, "has a value now")
	equal(t, "the version that is read", b.get("name").Siblings[0].Version, first.Version)

	second := b.put("name", "second")
	refusedWith(t, errOf(a.Delete(ctx, &ringdv1.DeleteRequest{Key: k, Context: first.Context, IfMatch: true})), codes.FailedPrecondition, "was written since")
	equal(t, "value", a.value("name"), "second")
	must(t, errOf(a.Delete(ctx, &ringdv1.DeleteRequest{Key: k, Context: second.Context, IfMatch: true})))
	gone := b.get("name")
	equal(t, "a deleted key has a value or a context", gone.Found || len(gone.Context) > 0, false)

	third, err := b.Put(ctx, &ringdv1.PutRequest{Key: k, Value: []byte("third"), IfMatch: true, Return: ringdv1.PutRequest_RETURN_BODY})
	must(t, err)
	equal(t, "the returned value", string(third.Siblings[0].Value), "third")
	if !(0 < first.Version && first.Version < second.Version && second.Version < third.Version) {
		t.Errorf("the versions are %d, %d, %d", first.Version, second.Version, third.Version)
	}
	sloppy := &ringdv1.WriteOptions{Sloppy: new(true)}
	refusedWith(t, errOf(a.Put(ctx, &ringdv1.PutRequest{Key: k, Options: sloppy})), codes.InvalidArgument, "is strict")
}

// strictRetries sends writes again after the key was written by others.
func strictRetries(t *testing.T, clients []strictClient) {
	a, b, ctx, k := clients[1], clients[3], t.Context(), clients[0].key("retried")
	newID := func(n byte) []byte {
		id := causal.NewRequestID(time.Now(), [10]byte{n})
		return id[:]
	}
	exactlyOnce := &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE}
	deletion := &ringdv1.DeleteRequest{Key: k, RequestId: newID(1), Options: exactlyOnce}
	must(t, errOf(a.Delete(ctx, deletion)))
	once := &ringdv1.PutRequest{Key: k, Value: []byte("once"), RequestId: newID(2), Options: exactlyOnce}
	wroteOnce, err := a.Put(ctx, once)
	must(t, err)
	swap := &ringdv1.PutRequest{Key: k, Value: []byte("swapped"), RequestId: newID(3), Context: wroteOnce.Context, IfMatch: true}
	swapped, err := a.Put(ctx, swap)
	must(t, err)

	swap.Options = &ringdv1.WriteOptions{Repeated: true}
	a.put("retried", "later")
	again, err := b.Put(ctx, swap)
	must(t, err)
	equal(t, "the version of a repeated put", again.Version, swapped.Version)
	for range 20 { // more than the key remembers
		a.put("retried", "later")
	}
	equal(t, "a forgotten put may have been applied", errorDetail(t, errOf(b.Put(ctx, swap))).MaybeApplied, true)
	again, err = b.Put(ctx, once)
	must(t, err)
	equal(t, "the version of an exactly-once put", again.Version, wroteOnce.Version)
	must(t, errOf(b.Delete(ctx, deletion)))
	equal(t, "value", b.value("retried"), "later")

	atMostOnce := &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_AT_MOST_ONCE}
	must(t, errOf(b.Put(ctx, &ringdv1.PutRequest{Key: k, Value: []byte("unawaited"), Options: atMostOnce})))
	wait.Until(t, "the unawaited put is applied", func() bool { return a.value("retried") == "unawaited" })
}

// strictLargeValues has a value that is stored apart from its record, and one that is read in turn with other large ones.
func strictLargeValues(t *testing.T, clients []strictClient) {
	for _, size := range []int{5 << 10, largeReadBytes + 1} {
		value := strings.Repeat("v", size)
		clients[0].put("large", value)
		for _, c := range clients {
			k := c.key("large")
			refusedWith(t, errOf(c.Put(t.Context(), &ringdv1.PutRequest{Key: k, IfAbsent: true})), codes.FailedPrecondition, "has a value")
			equal(t, "the value is read", c.value("large") == value, true)
			head, err := c.Get(t.Context(), &ringdv1.GetRequest{Key: k, Head: true})
			must(t, err)
			equal(t, "size and bytes of the head", []int{int(head.Siblings[0].ValueSize), len(head.Siblings[0].Value)}, []int{size, 0})
		}
		parts, err := clients[3].GetInParts(t.Context(), &ringdv1.GetRequest{Key: clients[3].key("large")})
		must(t, err)
		part, err := parts.Recv()
		must(t, err)
		equal(t, "the value is read in parts", string(part.Siblings[0].Value) == value, true)
	}
	tooLarge := &ringdv1.PutRequest{Key: clients[0].key("large"), Value: make([]byte, state.DefaultSettings().ValueBytesMax+1)}
	refusedWith(t, errOf(clients[0].Put(t.Context(), tooLarge)), codes.InvalidArgument, "value_bytes_max")
}

func strictExpiry(t *testing.T, clients []strictClient) {
	for i, c := range clients {
		name := fmt.Sprint("lease", i)
		lease, err := c.Put(t.Context(), &ringdv1.PutRequest{Key: c.key(name), Value: []byte("v"), ExpiryUnixMs: new(int64(1))})
		must(t, err)
		if i%2 == 0 {
			equal(t, "an expired value", c.value(name), "")
		}
		renewal := &ringdv1.PutRequest{Key: c.key(name), Context: lease.Context, IfMatch: true}
		refusedWith(t, errOf(c.Put(t.Context(), renewal)), codes.FailedPrecondition, "no longer exists")
		must(t, errOf(c.Put(t.Context(), &ringdv1.PutRequest{Key: c.key(name), IfAbsent: true})))
	}
}

// strictBatches claims one key several times in one batch, and in one frame of a pipeline.
func strictBatches(t *testing.T, clients []strictClient) {
	c := clients[3]
	const claims = 4
	checkOneWon := func(name string, answers []*ringdv1.PutResponse) {
		won := slices.DeleteFunc(answers, func(r *ringdv1.PutResponse) bool { return r == nil })
		if len(won) != 1 || won[0].Version != c.get(name).Siblings[0].Version {
			t.Errorf("%s: these claims succeeded: %v", name, won)
		}
	}
	batch, frame := new(ringdv1.BatchPutRequest), new(ringdv1.PipelineRequests)
	for i := range uint64(claims) {
		batch.Requests = append(batch.Requests, &ringdv1.PutRequest{Key: c.key("batch"), IfAbsent: true})
		put := &ringdv1.PutRequest{Key: c.key("pipeline"), IfAbsent: true}
		frame.Requests = append(frame.Requests, &ringdv1.PipelineRequest{Id: i, Request: &ringdv1.PipelineRequest_Put{Put: put}})
	}
	var answers []*ringdv1.PutResponse
	done, err := c.BatchPut(t.Context(), batch)
	must(t, err)
	for _, r := range done.Results {
		answers = append(answers, r.Response)
	}
	checkOneWon("batch", answers)

	stream, err := c.Pipeline(t.Context())
	must(t, err)
	must(t, stream.Send(frame))
	for answers = nil; len(answers) < claims; {
		got, err := stream.Recv()
		must(t, err)
		for _, r := range got.Responses {
			answers = append(answers, r.GetPut())
		}
	}
	checkOneWon("pipeline", answers)
}

// strictRepair has one owner miss a write. Verify finds the difference, and Repair removes it.
func strictRepair(t *testing.T, c *testCluster) {
	const p = 5
	leader, behind, k := c.owner(p, 0), c.owner(p, 2), keyIn(c.members[0], "three", p)
	scope := admin.RepairScope{Partition: new(ring.PartitionID(p))}
	differs := func() bool {
		return slices.ContainsFunc(verify(t, leader, scope, true).Differences, func(d admin.Difference) bool { return d.Key == k })
	}
	missed := refuse[replica.Accept](t, c.filters[behind], replica.KindUnavailable, always)
	strictClientOf(t, leader, "three").put(k.Key, "v")
	wait.Until(t, "the owner has missed the write", func() bool { return missed.Load() > 0 })
	equal(t, "the owners differ", differs(), true)
	must(t, leader.Repair(t.Context(), scope, func(admin.RepairProgress) {}))
	equal(t, "the owners differ after the repair", differs(), false)
}

// strictWithoutMajority stops two of the three owners. Its requests have a minute, but must not wait for that.
func strictWithoutMajority(t *testing.T, c *testCluster) {
	left, others := c.owner(1, 0), []*Member{c.owner(1, 1), c.owner(1, 2)}
	kv, name := strictClientOf(t, left, "three"), keyIn(left, "three", 1).Key
	kv.put(name, "v")
	put := func() error { return errOf(kv.Put(t.Context(), &ringdv1.PutRequest{Key: kv.key(name)})) }
	for _, m := range others {
		refuse[replica.Accept](t, c.filters[m], replica.KindUnavailable, always)
	}
	unknown := put()
	equal(t, "a write that one owner accepted may have been applied", errorDetail(t, unknown).MaybeApplied, true)
	refusedWith(t, unknown, codes.DeadlineExceeded, "") // stock clients would repeat it after UNAVAILABLE

	for _, m := range others {
		stop(t, m)
		wait.Until(t, "the connection is lost", func() bool { return !left.coord.Up(m.dir.ID()) })
	}
	err := put()
	refusedWith(t, err, codes.Unavailable, "")
	equal(t, "a write that was not begun may have been applied", errorDetail(t, err).MaybeApplied, false)
	refusedWith(t, errOf(kv.Get(t.Context(), &ringdv1.GetRequest{Key: kv.key(name)})), codes.Unavailable, "")
}
