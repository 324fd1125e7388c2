package strict_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

var addOne = []byte(`[{"op":"increment","path":"","value":1}]`)

// jointCluster is a cluster that allows joint writes.
type jointCluster struct{ *membertest.Cluster }

func startJointCluster(t *testing.T, size int) jointCluster {
	c := jointCluster{membertest.StartCluster(t, size)}
	b := c.create(t, &ringdv1.BucketType{Name: "first"})
	c.untilJoint(t, func() { c.transact(t, b.PutOp("k", nil)) })
	membertest.Share(t, c.Members...)
	return c
}

// create creates a strict bucket type with three replicas, and returns its bucket "b".
func (c jointCluster) create(t *testing.T, bucketType *ringdv1.BucketType) *client.Bucket {
	bucketType.Strict = true
	bucketType.N = 3
	bucketType.Timeout = membertest.Patient
	membertest.AgreeAsAdmin(t, func() error {
		return expect.ErrOf(c.Members[0].Client().Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: bucketType}))
	})
	membertest.Share(t, c.Members...)
	return c.Members[0].Client().BucketType(bucketType.Name).Bucket("b")
}

// patiently returns a context for requests that have to succeed on a busy machine too.
func patiently(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*wait.Within)
	t.Cleanup(cancel)
	return ctx
}

func (c jointCluster) transact(t *testing.T, operations ...client.Operation) {
	t.Helper()
	expect.NoError(t, expect.ErrOf(c.Members[0].Client().Transact(patiently(t), client.Transaction{Then: operations})))
}

func (c jointCluster) metric(t *testing.T, name string) (sum int) {
	for _, m := range c.Members {
		sum += m.Metric(t, name)
	}
	return sum
}

func (c jointCluster) joints(t *testing.T) int { return c.metric(t, "transaction_joint_total") }

// untilJoint calls f until a joint write has carried out a transaction during the call. On a busy machine, members may
// take the coordinator for slow, and use locks.
func (c jointCluster) untilJoint(t *testing.T, f func()) {
	t.Helper()
	wait.Until(t, "a joint write is used", func() bool {
		before := c.joints(t)
		f()
		return c.joints(t) > before
	})
}

func (c jointCluster) awaitNoHolds(t *testing.T) {
	t.Helper()
	wait.Until(t, "no key is held", func() bool { return c.metric(t, "vnode_holds") == 0 })
}

func valueAt(t *testing.T, b *client.Bucket, key string) string {
	t.Helper()
	return string(expect.Got(expect.Got(b.Get(patiently(t), key))(t).Value())(t))
}

func TestJointWrites(t *testing.T) {
	t.Parallel()
	c := startJointCluster(t, 3)
	for name, test := range map[string]func(*testing.T){
		"feeds, indexes and quotas": c.testDerivedData,
		"lost answers":              c.testLostAnswers,
		"idempotency keys":          c.testIdempotencyKeys,
		"plain writes":              c.testPlainWrites,
		"short-lived values":        c.testShortLivedValues,
	} {
		t.Run(name, func(t *testing.T) {
			test(t)
			c.awaitNoHolds(t)
		})
	}
}

func (c jointCluster) testDerivedData(t *testing.T) {
	const keys, bytesOfKey = 20, len("k00") + len(`{"round":"000"}`)
	b := c.create(t, &ringdv1.BucketType{
		Name: "derived", Indexes: []string{"round"}, FeedRetention: membertest.Patient, BytesMax: new(uint64(1 << 20)),
	})
	var names []string
	for i := range keys {
		names = append(names, fmt.Sprintf("k%02d", i))
	}
	round := 0
	var position client.Position
	// change puts the first keys and deletes the others, and checks what the feed, the index and the quota show.
	change := func(kept int) {
		var operations []client.Operation
		want := make(map[string]string)
		round++
		term := fmt.Sprintf("r%02d", round%100)
		for i, name := range names {
			want[name] = ""
			operation := b.DeleteOp(name)
			if i < kept {
				want[name] = fmt.Sprintf(`{"round":%q}`, term)
				operation = b.PutOp(name, []byte(want[name]))
			}
			operations = append(operations, operation)
		}
		c.transact(t, operations...)

		var found []string
		for match, err := range b.Query(patiently(t), client.Query{Index: "round", Terms: client.BeginsWith("r")}) {
			expect.NoError(t, err)
			expect.Equal(t, "the term of "+match.Key, match.Term, term)
			found = append(found, match.Key)
		}
		expect.Equal(t, "the keys in the index", found, names[:kept])

		for batch, err := range c.Members[1].Client().Changes(patiently(t), b, client.From(position)) {
			expect.NoError(t, err)
			position = batch.Position
			for _, e := range batch.Events {
				if value, _ := e.Value(); string(value) == want[e.Key] {
					delete(want, e.Key)
				}
			}
			if len(want) == 0 {
				break
			}
		}
		expect.Equal(t, "the changes that the feed lacks", len(want), 0)

		for _, m := range c.Members {
			wait.Until(t, "the quota counts the keys", func() bool {
				all := m.Quotas.Read()
				return len(all) == 1 && all[0].UsedBytes == int64(kept*bytesOfKey)
			})
		}
	}
	c.untilJoint(t, func() { change(keys) })
	change(keys / 2)
}

func (c jointCluster) testShortLivedValues(t *testing.T) {
	b := c.create(t, &ringdv1.BucketType{Name: "leases"})
	c.untilJoint(t, func() { c.transact(t, b.PutOp("long", nil, client.WithTTL(time.Hour))) })
	before := c.joints(t)
	c.transact(t, b.PutOp("short", nil, client.WithTTL(100*time.Millisecond)))
	expect.Equal(t, "joint writes of a short-lived value", c.joints(t)-before, 0)
}

// lossyAnswerer delivers an error in place of the answer, as if the coordinator had fallen silent.
type lossyAnswerer struct {
	peer.Answerer
	before func()
}

func (a lossyAnswerer) Answer(env replica.Envelope) {
	env.Message = replica.Failure{Err: &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true, Message: "the answer is lost"}}
	go func() {
		a.before()
		a.Answerer.Answer(env)
	}()
}

// loseAnswers has the members carry out the next messages of type M, and lose their answers after a call of before.
func loseAnswers[M replica.Message](t *testing.T, c jointCluster, count int32, before func()) (left *atomic.Int32) {
	left = new(atomic.Int32)
	left.Store(count)
	for _, f := range c.Filters {
		f.Set(t, func(env replica.Envelope, back peer.Answerer) bool {
			if _, ok := env.Message.(M); !ok || left.Add(-1) < 0 {
				return false
			}
			f.Handler.Receive(env, lossyAnswerer{back, before})
			return true
		})
	}
	return left
}

func (c jointCluster) testLostAnswers(t *testing.T) {
	b := c.create(t, &ringdv1.BucketType{Name: "once"})
	c.transact(t, b.PutOp("a", []byte("0")), b.PutOp("b", []byte("0")))
	increments := client.Transaction{Then: []client.Operation{b.JSONPatchOp("a", addOne), b.JSONPatchOp("b", addOne)}}
	var sent atomic.Int64
	increment := func(at *membertest.Member) client.Committed {
		sent.Add(1)
		done, err := at.Client().Transact(patiently(t), increments, client.Deliver(client.ExactlyOnce))
		if err != nil {
			t.Error(err)
		}
		return done
	}
	// Another transaction writes the keys before the retry. The members take turns, because the coordinator forwards nothing.
	turn := 0
	wait.Until(t, "a retry follows a joint write", func() bool {
		turn++
		before := c.joints(t)
		left := loseAnswers[replica.Transact](t, c, 1, func() { increment(c.Members[0]) })
		done := increment(c.Members[turn%len(c.Members)])
		return left.Load() <= 0 && done.Replayed && c.joints(t) == before+2
	})
	// Both other owners accept, and the coordinator learns that only by its recovery.
	c.untilJoint(t, func() {
		loseAnswers[replica.JointOffer](t, c, 2, func() {})
		increment(c.Members[0])
	})
	want := fmt.Sprint(sent.Load())
	expect.Equal(t, "the values", []string{valueAt(t, b, "a"), valueAt(t, b, "b")}, []string{want, want})
}

// The repetitions go to all members, and get the first answer.
func (c jointCluster) testIdempotencyKeys(t *testing.T) {
	b := c.create(t, &ringdv1.BucketType{Name: "keyed"})
	c.transact(t, b.PutOp("a", []byte("0")), b.PutOp("b", []byte("0")))
	body := fmt.Sprintf(`{"type":"keyed","bucket":"b","operations":[
		{"patch":{"key":"a","json_patch":%[1]s}},{"patch":{"key":"b","json_patch":%[1]s}}]}`, addOne)
	sent := 0
	post := func(at *membertest.Member) string {
		r := expect.Got(http.NewRequestWithContext(patiently(t), http.MethodPost,
			"http://"+at.Endpoints().HTTP+"/v1/transactions", strings.NewReader(body)))(t)
		r.Header.Set("Idempotency-Key", fmt.Sprint("transfer-", sent))
		r.Close = true
		response := expect.Got(http.DefaultClient.Do(r))(t)
		defer response.Body.Close()
		answer := string(expect.Got(io.ReadAll(response.Body))(t))
		expect.Equal(t, "the status of "+answer, response.StatusCode, http.StatusOK)
		return answer
	}
	for _, first := range c.Members {
		var answer string
		c.untilJoint(t, func() {
			sent++
			answer = post(first)
		})
		for _, m := range c.Members {
			expect.Equal(t, "the answer to a repetition", post(m), answer)
		}
	}
	want := fmt.Sprint(sent)
	expect.Equal(t, "the values", []string{valueAt(t, b, "a"), valueAt(t, b, "b")}, []string{want, want})
}

// The hot transactions write some keys, and check others. The keys have different first owners, which lead their plain writes.
func (c jointCluster) testPlainWrites(t *testing.T) {
	const hotWriters, rounds = 8, 10
	b, ctx := c.create(t, &ringdv1.BucketType{Name: "hot"}), patiently(t)
	c.transact(t, b.PutOp("count", []byte("0")))
	hot := client.Transaction{Then: []client.Operation{b.JSONPatchOp("count", addOne)}}
	var written, checked []string
	for p := range ring.PartitionID(len(c.Members)) {
		written = append(written, membertest.KeyIn(c.Members[0], "hot", p).Key)
		checked = append(checked, membertest.KeyIn(c.Members[0], "hot", p).Key)
		c.transact(t, b.PutOp(checked[p], []byte("0")))
		hot.If = append(hot.If, b.Exists(checked[p]))
		hot.Then = append(hot.Then, b.PutOp(written[p], []byte("joint")))
	}
	var committed atomic.Int64
	var isOver atomic.Bool
	var writers sync.WaitGroup
	stop := func() {
		isOver.Store(true)
		writers.Wait()
	}
	defer stop()
	for i := range hotWriters {
		writers.Go(func() {
			for !isOver.Load() {
				if _, err := c.Members[i%len(c.Members)].Client().Transact(ctx, hot); err != nil {
					t.Errorf("a transaction: %v", err)
					return
				}
				committed.Add(1)
			}
		})
	}
	var slowest time.Duration
	for round := range rounds {
		c.untilJoint(t, func() { expect.NoError(t, expect.ErrOf(b.Get(ctx, "count"))) })
		at := c.Members[round%len(c.Members)].Client().BucketType("hot").Bucket("b")
		for i := range written {
			began := time.Now()
			expect.NoError(t, expect.ErrOf(at.Put(ctx, written[i], []byte("plain"))))
			read := expect.Got(at.Get(ctx, checked[i]))(t)
			expect.Equal(t, "the checked key", string(read.Siblings[0].Value), strconv.Itoa(round))
			expect.NoError(t, expect.ErrOf(at.Put(ctx, checked[i], fmt.Append(nil, round+1), client.IfMatch(read.Context))))
			_, err := at.Put(ctx, checked[i], []byte("stale"), client.IfMatch(read.Context))
			expect.ErrorIs(t, err, client.ErrPrecondition)
			slowest = max(slowest, time.Since(began))
		}
	}
	stop()
	t.Logf("beside %d transactions, the slowest four plain requests took %v", committed.Load(), slowest)
	expect.Equal(t, "the count", valueAt(t, b, "count"), fmt.Sprint(committed.Load()))
}

// In a cluster of five, the keys of one collection have the same owners, and those of many collections don't.
func TestJointWritesInACollection(t *testing.T) {
	t.Parallel()
	c := startJointCluster(t, 5)
	b := c.create(t, &ringdv1.BucketType{Name: "orders", Separator: "/"})
	write := func(at *membertest.Member, format string) {
		var operations []client.Operation
		value := fmt.Sprint(membertest.Serial.Add(1))
		for i := range 20 {
			operations = append(operations, b.PutOp(fmt.Sprintf(format, i), []byte(value)))
		}
		expect.NoError(t, expect.ErrOf(at.Client().Transact(patiently(t), client.Transaction{Then: operations})))
		for i := range operations {
			expect.Equal(t, "the value", valueAt(t, b, fmt.Sprintf(format, i)), value)
		}
	}
	for _, m := range c.Members {
		c.untilJoint(t, func() { write(m, "alice/%d") })
	}
	before := c.joints(t)
	write(c.Members[0], "user%d/1")
	expect.Equal(t, "joint writes across collections", c.joints(t)-before, 0)
	c.awaitNoHolds(t)
}
