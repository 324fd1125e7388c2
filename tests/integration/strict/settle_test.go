package strict_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
)

// stalledTxn is a transaction whose coordinator takes only the steps that a test asks for. It writes "new" to its keys.
type stalledTxn struct {
	replica.Transaction
	locks []replica.Lock
}

// stall locks keys. The first one is the primary.
func stall(t *testing.T, m *membertest.Member, lease time.Duration, keys ...replica.Key) *stalledTxn {
	t.Helper()
	s := &stalledTxn{Transaction: replica.Transaction{ID: rand.Uint64(), Began: time.Now().UnixMilli(), Lease: lease, Primary: keys[0]}}
	for _, k := range keys {
		s.locks = append(s.locks, replica.Lock{Key: k, Ticket: s.take(t, m, k, replica.Step{Kind: replica.StepLock, Stages: true}).Ticket})
	}
	return s
}

func (s *stalledTxn) take(t *testing.T, m *membertest.Member, k replica.Key, step replica.Step) *replica.StepAnswer {
	t.Helper()
	w := membertest.WriteOf(k, "new")
	step.Transaction, w.Step, w.Options = s.Transaction, &step, replica.Options{}
	var r quorum.Result
	wait.Until(t, "the key takes a step", func() bool {
		var err error
		r, err = m.Write(t.Context(), w)
		return err == nil
	})
	expect.Equal(t, "the step is done", r.Step.Outcome == replica.OutcomeDone, step.Kind != replica.StepDecide)
	return r.Step
}

// commit commits at the primary, and finishes no other key.
func (s *stalledTxn) commit(t *testing.T, m *membertest.Member) {
	t.Helper()
	s.take(t, m, s.Primary, replica.Step{Kind: replica.StepCommit, Ticket: s.locks[0].Ticket, Others: s.locks[1:]})
}

// awaitSettled waits until each owner that answers has a value at the keys, and nothing of a transaction. It makes no request that
// could settle them.
func awaitSettled(t *testing.T, m *membertest.Member, value string, keys ...replica.Key) {
	t.Helper()
	for _, k := range keys {
		wait.Until(t, "the key is settled", func() bool { return isSettled(t, m, value, k) })
	}
}

func isSettled(t *testing.T, m *membertest.Member, value string, k replica.Key) bool {
	differs := func(c reports.Copy) bool {
		var has []byte
		if s := c.Object.State(); s != nil {
			has = s.Value
		}
		return c.Err == nil && (c.Object.IsUnsettled() || string(has) != value)
	}
	copies, err := m.Inspect(t.Context(), k)
	return err == nil && !slices.ContainsFunc(copies, differs) && slices.ContainsFunc(copies, func(c reports.Copy) bool { return c.Err == nil })
}

// keysIn returns a new key in each of the first partitions.
func keysIn(m *membertest.Member, bucketType string, partitions int) (keys []replica.Key) {
	for p := range ring.PartitionID(partitions) {
		keys = append(keys, membertest.KeyIn(m, bucketType, p))
	}
	return keys
}

func TestStalledTransactions(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	a := c.Members[0]
	tests := map[string]func(*testing.T, *membertest.Cluster, string){
		"swept": stalledAreSwept, "unchosen": unchosenIntentIsSwept, "dropped": stalledInDroppedBucket, "deleted": stalledInDeletedType,
		"others": stalledAndOtherRequests,
	}
	for name := range tests {
		bucketType := replica.NewStrictBucketType(name, 3)
		bucketType.Time, bucketType.Feed = time.Minute, replica.Feed{ID: 1, Retention: time.Hour}
		c.Create(t, bucketType)
	}
	membertest.Share(t, c.Members...)
	var running []<-chan bool // the tests mostly wait, so they run side by side, whatever -parallel says
	for name, test := range tests {
		running = append(running, wait.Async(func() bool { return t.Run(name, func(t *testing.T) { test(t, c, name) }) }))
	}
	for _, ended := range running {
		<-ended
	}

	t.Run("the first owner is dead", func(t *testing.T) {
		keys := keysIn(a, "swept", 4)
		dead, alive := c.Owner(0, 0), c.Owner(0, 1)
		s := stall(t, dead, time.Hour, keys...)
		s.commit(t, dead)
		membertest.Stop(t, dead)
		awaitSettled(t, alive, "new", keys...)
	})
}

// A commit is finished and a dead transaction is aborted, but one that is alive stays. The feed has only the commit.
func stalledAreSwept(t *testing.T, c *membertest.Cluster, bucketType string) {
	a := c.Members[0]
	committed, aborted, alive := keysIn(a, bucketType, 3), keysIn(a, bucketType, 3), keysIn(a, bucketType, 3)
	slow := stall(t, a, time.Hour, alive...)
	stall(t, a, txn.Lease, aborted...)
	stall(t, a, time.Hour, committed...).commit(t, a)
	awaitSettled(t, a, "new", committed...)
	awaitSettled(t, a, "", aborted...)
	for p, k := range committed {
		page, err := a.Changes(t.Context(), ring.PartitionID(p), replica.Changes{Type: bucketType, Feed: 1})
		expect.NoError(t, err)
		if len(page.Changes) != 1 || page.Changes[0].Key != k {
			t.Errorf("the feed has %+v, want only %v", page.Changes, k)
		}
	}
	slow.commit(t, a)
	awaitSettled(t, a, "new", alive...)
}

// Only the last owner has an intent, which reads don't show.
func unchosenIntentIsSwept(t *testing.T, c *membertest.Cluster, bucketType string) {
	last, k := c.Owner(0, 2), membertest.KeyIn(c.Members[0], bucketType, 0)
	wait.Until(t, "all owners have the value", func() bool { // a write may pass a slow owner over
		expect.NoError(t, expect.ErrOf(last.Client().BucketType(bucketType).Bucket(k.Bucket).Put(t.Context(), k.Key, []byte("old"))))
		return wait.Limits{Within: time.Second}.Holds(func() bool { return isSettled(t, last, "old", k) })
	})
	copies, err := last.Inspect(t.Context(), k)
	expect.NoError(t, err)
	o := copies[2].Object
	ballots := o.Ballots()
	ballots.Accepted++
	o.Context, o.State().Dot = ballots.Vector(3), ballots.Accepted.Dot(3)
	o.State().State.Ledger = txn.Encode(&txn.Ledger{Intents: []txn.Intent[struct{}]{{Transaction: replica.Transaction{ID: 1, Primary: k}}}})
	expect.NoError(t, membertest.FailureOf(membertest.Ask(t, last, last, 0, replica.Accept{Key: k, Object: causal.AppendObject(nil, o)})))
	awaitSettled(t, last, "old", k)
}

// A get has shown the keys, so the drop has to remove them.
func stalledInDroppedBucket(t *testing.T, c *membertest.Cluster, bucketType string) {
	a := c.Members[0]
	keys, b := keysIn(a, bucketType, 3), a.Client().BucketType(bucketType).Bucket("b")
	stall(t, a, time.Hour, keys...).commit(t, a)
	expect.NoError(t, expect.ErrOf(b.Get(t.Context(), keys[1].Key)))
	expect.NoError(t, b.Drop(t.Context()))
	awaitSettled(t, a, "", keys...)
}

// A commit outlasts the bucket type of its primary.
func stalledInDeletedType(t *testing.T, c *membertest.Cluster, bucketType string) {
	a := c.Members[0]
	others := keysIn(a, "dropped", 2)
	for i := range others {
		others[i].Bucket = "kept"
	}
	stall(t, a, time.Hour, append(keysIn(a, bucketType, 1), others...)...).commit(t, a)
	drops := ringdv1.NewDropsClient(membertest.Dial(t, a, ""))
	wait.Until(t, "the type is deleted", func() bool {
		return expect.ErrOf(drops.DeleteBucketType(t.Context(), &ringdv1.DeleteBucketTypeRequest{BucketType: bucketType, WithKeys: true})) == nil
	})
	awaitSettled(t, a, "new", others...)
}

// Nothing shows a write before its commit. After it, ranges show it, and a change of the expiry builds on it.
func stalledAndOtherRequests(t *testing.T, c *membertest.Cluster, bucketType string) {
	a, ctx := c.Members[0], t.Context()
	keys, b := keysIn(a, bucketType, 3), a.Client().BucketType(bucketType).Bucket("b")
	expect.NoError(t, expect.ErrOf(b.Put(ctx, keys[1].Key, []byte("old"))))
	s := stall(t, a, time.Hour, keys...)
	expect.Equal(t, "the range", valuesInRange(t, b), []string{"old"})
	var listed []string
	for name, err := range b.Keys(ctx) {
		expect.NoError(t, err)
		listed = append(listed, name)
	}
	expect.Equal(t, "the listing", listed, []string{keys[1].Key})
	if _, err := b.Get(ctx, keys[2].Key); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("a get of a new key before the commit: got %v", err)
	}
	s.commit(t, a)
	expect.Equal(t, "the range after the commit", valuesInRange(t, b), []string{"new", "new", "new"})
	expect.NoError(t, expect.ErrOf(b.Expire(ctx, keys[1].Key, time.Hour)))
	awaitSettled(t, a, "new", keys...)
}

func valuesInRange(t *testing.T, b *client.Bucket) (all []string) {
	for e, err := range b.Range(t.Context(), client.Range{Values: true}) {
		expect.NoError(t, err)
		all = append(all, string(e.Siblings[0].Value))
	}
	return all
}

// The sweep finds intents that are older than the member's start, and those that a move has brought.
func TestSweepAfterRestartAndMove(t *testing.T) {
	t.Parallel()
	config := membertest.ConfigOf(t, "a")
	config.Replicas, config.BootstrapExpect, config.Bootstrap = 1, 1, false
	a := membertest.StartConfig(t, config)
	expect.NoError(t, membertest.CreateStrict(t, a, "strict", 1))
	restarted, moved := keysIn(a, "strict", 2), keysIn(a, "strict", config.Partitions)
	for _, k := range slices.Concat(restarted, moved) {
		membertest.StrictClientOf(t, a, "strict").Write(k.Key, "old") // the cleanup of tombstones would find keys without a value too
	}
	first, slow := stall(t, a, time.Hour, restarted...), stall(t, a, time.Hour, moved...)
	membertest.Stop(t, a)
	a = membertest.StartConfig(t, config)
	first.commit(t, a)
	awaitSettled(t, a, "new", restarted...)

	b := membertest.Start(t, "b", a.Endpoints().GRPC)
	membertest.Share(t, a, b)
	membertest.CommitAll(t, a, nil)
	wait.Until(t, "all slots have moved", func() bool { return len(a.State().Moves) == 0 })
	slow.take(t, a, slow.Primary, replica.Step{Kind: replica.StepDecide})
	awaitSettled(t, a, "old", moved...)
}
