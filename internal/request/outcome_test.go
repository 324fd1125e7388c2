package request

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

var busyWrites = flag.Int("busy.writes", 100, "how many writes with idempotency keys TestABusyKeyStaysSmall sends to each key")

// transactor is a retrier that carries out transactions too, each inside one call of around.
type transactor struct {
	*retrier
	// written is the last write of the default type. committed says how the last transaction has ended.
	written   replica.Write
	committed bool
	// losesReceipt says that the next write of a receipt is applied, and its answer is lost.
	losesReceipt bool
}

func newTransactor(t *testing.T, bucketType replica.BucketType) *transactor {
	r := &transactor{retrier: &retrier{owners: newOwners(t, replica.DataType{}, bucketType, replica.NewStrictBucketType(state.FeedGroupsType, 3))}}
	r.core = New(r, nil)
	t.Cleanup(r.core.Close)
	return r
}

func strictType() replica.BucketType {
	return replica.NewStrictBucketType(replica.DefaultBucketType, 3)
}

func ordinaryType(data replica.DataType) replica.BucketType {
	t := replica.NewBucketType(replica.DefaultBucketType, 3)
	t.Data = data
	return t
}

func (r *transactor) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	if w.Key.Type == replica.DefaultBucketType {
		r.written = w
	}
	result, err := r.retrier.Write(ctx, w)
	if w.Key.Type == state.FeedGroupsType && r.losesReceipt {
		r.losesReceipt = false
		return result, errLost
	}
	return result, err
}

// interrupt sends an attempt that ends once it has stored its receipt.
func (r *transactor) interrupt(request proto.Message) {
	r.losesReceipt = true
	r.send(request)
	r.losesReceipt = false
}

// values returns the values of the key, in order and with blanks between them.
func (r *transactor) values() string {
	var values []string
	for _, s := range r.read().Siblings {
		if !s.Tombstone {
			values = append(values, string(s.Value))
		}
	}
	slices.Sort(values)
	return strings.Join(values, " ")
}

func (r *transactor) Transact(_ context.Context, t *strict.Request) (result strict.Result, err error) {
	transact := func() (err error) {
		result, err = strict.Transact(stepTaker{r.owners}, t)
		r.committed = err == nil && len(result.Failed) == 0
		return err
	}
	if around := r.around; around != nil {
		r.around = nil
		err = around(transact)
	} else {
		err = transact()
	}
	return result, err
}

// stepTaker is the strict.Member of owners.
type stepTaker struct{ m *owners }

func (s stepTaker) Now() time.Time                       { return s.m.now }
func (s stepTaker) TimeReached() time.Time               { return s.m.now }
func (stepTaker) Pause(time.Duration) bool               { return false }
func (stepTaker) Random() uint64                         { return rand.Uint64() }
func (stepTaker) AwaitKeys([]replica.Key) (func(), bool) { return func() {}, true }
func (s stepTaker) Post(writes []replica.Write)          { s.Write(writes) }

func (stepTaker) Repeat(replica.Write, time.Duration) (stop func()) { return func() {} }

func (s stepTaker) Write(writes []replica.Write) (results []quorum.Result) {
	for _, w := range writes {
		result, _ := s.m.Write(s.m.t.Context(), w) // the result has the error
		results = append(results, result)
	}
	return results
}

func (s stepTaker) Read(keys []replica.Key, _ int) (results []quorum.Result) {
	for _, k := range keys {
		results = append(results, must(s.m.Get(s.m.t.Context(), replica.Get{Key: k})))
	}
	return results
}

// holdBack sends a request whose write stays in progress, and returns the function that lets it arrive.
func (r *transactor) holdBack(request proto.Message) (arrive func() error) {
	r.t.Helper()
	r.around = func(write func() error) error { arrive = write; return errLost }
	r.want("unknown", request)
	return arrive
}

// othersWriteWithKeys continues the member's series, and writes more often than the key lists recent writes.
func (r *transactor) othersWriteWithKeys(value string) {
	for range tooMany {
		r.want("ok", keyedOverwrite(fmt.Sprint(rand.Int()), value))
		r.want("ok", &ringdv1.OverwriteRequest{Key: writersKey, Value: []byte(value)})
	}
}

func keyedOverwrite(key, value string) *ringdv1.OverwriteRequest {
	put := keyedPut(key, value)
	return &ringdv1.OverwriteRequest{Key: put.Key, Value: put.Value, RequestId: put.RequestId, Options: put.Options}
}

func keyedPatch(key string) *ringdv1.PatchRequest {
	put := keyedPut(key, "")
	return &ringdv1.PatchRequest{Key: put.Key, Patch: []byte(`{"n":1}`), RequestId: put.RequestId, Options: put.Options}
}

func keyedIncrement() *ringdv1.PatchRequest {
	r := keyedPatch("key")
	r.Patch, r.JsonPatch = nil, []byte(`[{"op":"increment","path":"/n","value":1}]`)
	return r
}

func inTransaction(r *ringdv1.PatchRequest) *ringdv1.TransactRequest {
	kind := &ringdv1.TransactRequest_Operation_Patch{Patch: &ringdv1.PatchRequest{Key: r.Key, Patch: r.Patch, JsonPatch: r.JsonPatch}}
	return &ringdv1.TransactRequest{Operations: []*ringdv1.TransactRequest_Operation{{Kind: kind}}, RequestId: r.RequestId, Options: r.Options}
}

// A deletion has replaced the second attempt at two owners. The third owner has only a value
// that was written beside them, and it alone answers the read of the late first attempt.
func TestALateOverwriteKeepsLaterValues(t *testing.T) {
	r := newTransactor(t, ordinaryType(replica.DataType{}))
	id := causal.NewRequestID(r.now, [10]byte{1})
	attempt := func(o *ringdv1.WriteOptions) *ringdv1.OverwriteRequest {
		return &ringdv1.OverwriteRequest{Key: writersKey, Value: []byte("first"), RequestId: id[:], Options: o}
	}
	r.now = r.now.Add(time.Second)
	r.away = 2
	r.want("ok", attempt(&ringdv1.WriteOptions{Resent: true}))
	r.want("ok", &ringdv1.DeleteRequest{Key: writersKey})
	r.at = 2
	one := &ringdv1.Count{Count: &ringdv1.Count_Number{Number: 1}}
	alone := &ringdv1.WriteOptions{W: one, Dw: one}
	r.want("ok", &ringdv1.PutRequest{Key: writersKey, Value: []byte("later"), Options: alone})
	r.want("ok", attempt(alone))
	r.away = nobody
	equal(t, "the values", r.values(), "later")
}

// keyedTransaction puts a value if the key has the value "{}".
func keyedTransaction(key, value string) *ringdv1.TransactRequest {
	put := keyedPut(key, value)
	return &ringdv1.TransactRequest{
		Conditions: []*ringdv1.TransactRequest_Condition{{Key: put.Key, Requires: &ringdv1.TransactRequest_Condition_Value{Value: []byte("{}")}}},
		Operations: []*ringdv1.TransactRequest_Operation{{Kind: &ringdv1.TransactRequest_Operation_Put{Put: &ringdv1.TransactRequest_Put{Key: put.Key, Value: put.Value}}}},
		RequestId:  put.RequestId, Options: put.Options,
	}
}

func TestARetryLearnsTheOutcome(t *testing.T) {
	deletion := &ringdv1.DeleteRequest{Key: writersKey}
	empty := &ringdv1.PutRequest{Key: writersKey, Value: []byte("{}")}
	claim := func(*transactor) proto.Message {
		put := keyedPut("key", "mine")
		put.IfAbsent = true
		return put
	}
	for name, c := range map[string]struct {
		request func(*transactor) proto.Message
		// enabling is a write after which the request can be applied.
		enabling proto.Message
		// refusal is what send returns if the key has the value "other".
		refusal string
	}{
		"a claim":                  {claim, deletion, unmet},
		"a compare-and-set":        {func(r *transactor) proto.Message { return r.swap("key", "mine") }, empty, unmet},
		"a patch":                  {func(*transactor) proto.Message { return keyedPatch("key") }, empty, "invalid"},
		"a JSON Patch":             {func(*transactor) proto.Message { return keyedIncrement() }, empty, "invalid"},
		"a patch in a transaction": {func(*transactor) proto.Message { return inTransaction(keyedIncrement()) }, empty, "invalid"},
		"a transaction":            {func(*transactor) proto.Message { return keyedTransaction("key", "mine") }, empty, "ok"},
		"a transfer":               {func(r *transactor) proto.Message { return keyedDeletion(r.read().Siblings[0].Version) }, empty, "ok"},
	} {
		staysOut := func(r *transactor, arrive func() error) {
			r.want("ok", c.enabling)
			before := r.read()
			_ = arrive()
			equal(r.t, "the late attempt has left the key unchanged", proto.Equal(r.read(), before), true)
		}
		for story, tell := range map[string]func(*transactor, proto.Message){
			"applied long ago": func(r *transactor, request proto.Message) {
				equal(r.t, "the first attempt", r.holdBack(request)(), nil)
				r.othersWriteWithKeys("other")
				r.want("ok", request)
				_, isTransaction := request.(*ringdv1.TransactRequest)
				equal(r.t, "committed", r.committed, isTransaction)
				r.has("other")
			},
			"refused while an attempt is under way": func(r *transactor, request proto.Message) {
				arrive := r.holdBack(request)
				r.othersWriteWithKeys("other")
				r.want(c.refusal, request)
				equal(r.t, "committed", r.committed, false)
				r.othersWriteWithKeys("other")
				staysOut(r, arrive)
				r.want(c.refusal, request)
			},
			"refused while a later attempt is under way": func(r *transactor, request proto.Message) {
				var arrive func() error
				r.othersWrite(1)
				r.around = func(write func() error) error { arrive = r.holdBack(request); return write() }
				r.want(c.refusal, request)
				staysOut(r, arrive)
			},
			"forgotten before a copy arrives": func(r *transactor, request proto.Message) {
				var arrive func() error
				r.around = func(write func() error) error { arrive = write; return write() }
				r.want("ok", request)
				r.othersWriteWithKeys("other")
				staysOut(r, arrive)
			},
		} {
			t.Run(name+" "+story, func(t *testing.T) {
				r := newTransactor(t, strictType())
				r.want("ok", c.enabling)
				tell(r, c.request(r))
			})
		}
	}
}

func TestARetryOfAHopelessRequestIsRefused(t *testing.T) {
	put := keyedPut("key", "mine")
	id, options := put.RequestId, put.Options
	unnamed := map[string]string{"": "v"}
	claim := &ringdv1.PutRequest{Key: writersKey, IfAbsent: true, RequestId: id, Options: options}
	for _, c := range []struct {
		refusal string
		request proto.Message
	}{
		{unmet, claim},
		{unmet, &ringdv1.DeleteRequest{Key: writersKey, IfMatch: true, RequestId: id, Options: options}},
		{"invalid", &ringdv1.DeleteRequest{Key: writersKey, Context: []byte("wrong"), RequestId: id, Options: options}},
		{"invalid", &ringdv1.PutRequest{Key: writersKey, Metadata: unnamed, RequestId: id, Options: options}},
		{"invalid", &ringdv1.OverwriteRequest{Key: writersKey, Metadata: unnamed, RequestId: id, Options: options}},
		{"invalid", &ringdv1.InsertRequest{Bucket: writersKey.Bucket, Metadata: unnamed, RequestId: id, Options: options}},
		{"invalid", &ringdv1.PatchRequest{Key: writersKey, Patch: []byte("{"), RequestId: id, Options: options}},
		{"invalid", &ringdv1.UpdateRequest{Key: writersKey, RequestId: id, Options: options}},
	} {
		for _, bucketType := range []replica.BucketType{strictType(), ordinaryType(replica.DataType{})} {
			if c.request == claim && !bucketType.Linearizable {
				c.refusal = "invalid"
			}
			t.Run(fmt.Sprintf("%s %T, strict %v", c.refusal, c.request, bucketType.Linearizable), func(t *testing.T) {
				r := newTransactor(t, bucketType)
				r.othersWrite(1)
				r.interrupt(c.request)
				r.want(c.refusal, c.request)
				equal(t, "the values", r.values(), "other")
				r.want("ok", put)
			})
		}
	}
}

func TestALowerLimitDoesNotRefuseAnEarlierAttempt(t *testing.T) {
	r := newTransactor(t, strictType())
	applied, open := keyedPut("applied", "mine"), keyedPut("open", "mine")
	r.want("ok", applied)
	r.holdBack(open)
	r.state.Settings.ValueBytesMax = 1
	r.want("ok", applied)
	r.want("unknown", open)
}

func TestTheRefusalOfAPatchIsItsOutcome(t *testing.T) {
	r := newTransactor(t, strictType())
	patch := keyedPatch("key")
	arrive := r.holdBack(patch)
	r.want("not found", patch)
	r.want("ok", keyedPut("other", "{}"))
	r.want("not found", patch)
	r.want("ok", keyedPut("key", `{"n":2}`))
	_ = arrive()
	r.has(`{"n":2}`)
}

// A member of release 0.8 may have begun the request, and its attempt may still be applied.
func TestARefusedConditionDoesNotSpeakForAnEarlierAttempt(t *testing.T) {
	r := newTransactor(t, strictType())
	claim := keyedPut("key", "mine")
	claim.IfAbsent = true
	r.interrupt(claim)
	r.state.BucketTypes[replica.DefaultBucketType] = ordinaryType(replica.DataType{})
	r.want("unknown", claim)
	equal(t, "the values", r.values(), "")
}

func TestAllOwnersForgetExpiredIDs(t *testing.T) {
	r := newTransactor(t, ordinaryType(replica.DataType{}))
	overwrite := &ringdv1.OverwriteRequest{Key: writersKey}
	r.want("ok", keyedPut("key", "mine"))
	r.want("ok", overwrite)
	r.now = r.now.Add(2 * r.state.Settings.OnceWindow)
	for i := range 2 * len(ownerIDs) {
		r.at = i % len(ownerIDs)
		r.compare()
	}
	r.want("ok", overwrite)
	for i := range ownerIDs {
		stored := r.ask(i, replica.Read{Key: r.written.Key, Full: true})[0].(replica.ReadAnswer).Object
		equal(t, fmt.Sprint("the ids at owner ", i), len(must(causal.DecodeObject(stored)).Spent), 0)
	}
}

func TestAnOrdinaryKeyRemembersARequestWithAnOpenAttempt(t *testing.T) {
	r := newTransactor(t, ordinaryType(replica.DataType{}))
	put := keyedPut("key", "mine")
	var arrive func() error
	r.around = func(write func() error) error { arrive = r.holdBack(put); return write() }
	r.want("ok", put)
	r.othersWriteWithKeys("other")
	_ = arrive()
	equal(t, "the values", len(r.read().Siblings), 1)
	r.has("other")
}

func TestAFullKeyTakesACompareAndSet(t *testing.T) {
	r := newTransactor(t, strictType())
	unkeyed := keyedPut("", "other")
	unkeyed.RequestId = nil
	for range r.state.Settings.OnceIDsMax {
		r.want("ok", unkeyed)
	}
	r.want("overloaded", keyedPut("put", "mine"))
	r.want("ok", r.swap("swap", "mine"))
	r.has("mine")

	// Retries find room, for an effect as for a refusal.
	claim := keyedPut("claim", "mine")
	claim.IfAbsent = true
	r.holdBack(claim)
	r.want(unmet, claim)
	for _, request := range []proto.Message{r.swap("interrupted", "{}"), keyedTransaction("transaction", "last")} {
		r.holdBack(request)
		r.want("ok", request)
	}
	r.has("last")
}

func TestABusyKeyStaysSmall(t *testing.T) {
	overwrite := func(key string) proto.Message { return keyedOverwrite(key, "{}") }
	update := func(change *ringdv1.Change) func(string) proto.Message {
		return func(key string) proto.Message {
			put := keyedPut(key, "")
			return &ringdv1.UpdateRequest{Key: put.Key, Changes: []*ringdv1.Change{change}, RequestId: put.RequestId, Options: put.Options}
		}
	}
	for name, c := range map[string]struct {
		bucketType replica.BucketType
		request    func(key string) proto.Message
	}{
		"strict":      {strictType(), overwrite},
		"patch":       {strictType(), func(key string) proto.Message { return keyedPatch(key) }},
		"transaction": {strictType(), func(key string) proto.Message { return keyedTransaction(key, "{}") }},
		"ordinary":    {ordinaryType(replica.DataType{}), overwrite},
		"register":    {ordinaryType(replica.DataType{Kind: crdt.Register}), update(&ringdv1.Change{Change: &ringdv1.Change_Assign{Assign: []byte("v")}})},
		"hyperloglog": {ordinaryType(replica.DataType{Kind: crdt.HyperLogLog, Precision: 10}), update(&ringdv1.Change{Change: &ringdv1.Change_Observe{Observe: []byte("v")}})},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTransactor(t, c.bucketType)
			if c.bucketType.Linearizable {
				r.want("ok", overwrite("first"))
			}
			// bytesAfter writes under both kinds of idempotency key, and returns what the three owners store of the key.
			bytesAfter := func(writes int) (bytes int) {
				for range writes / 2 {
					r.want("ok", c.request(timedKey(r.now, 7)))
					r.want("ok", c.request(fmt.Sprint(rand.Int())))
				}
				for i := range ownerIDs {
					stored := r.ask(i, replica.Read{Key: r.written.Key, Full: true})[0].(replica.ReadAnswer).Object
					bytes += causal.SizeBound(must(causal.DecodeObject(stored)))
				}
				return bytes
			}
			first := bytesAfter(8)
			if last := bytesAfter(*busyWrites); last > first {
				t.Errorf("the key has grown from %d to %d bytes", first, last)
			}
		})
	}
}
