package request

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// retrier sends attempts of writes to one strict key, and decides what happens between their steps.
type retrier struct {
	*owners
	core *Core
	// around is called in place of the next write of the key, and carries it out with write.
	around func(write func() error) error
	// receiptsErr fails all writes of receipts.
	receiptsErr error
	// isFull makes the key refuse exactly-once ids. Requests that can do without one then rely on its
	// recent writes.
	isFull bool
	// receiptKeys has the keys of all receipts and pointers whose write was tried.
	receiptKeys map[replica.Key]bool
	// writeTakes is how long each write takes. With a shorter timeout, it is applied and its outcome is unknown.
	writeTakes time.Duration
}

func newRetrier(t *testing.T) *retrier {
	r := &retrier{owners: newOwners(t, replica.DataType{},
		replica.NewStrictBucketType(replica.DefaultBucketType, 3), replica.NewStrictBucketType(state.FeedGroupsType, 3))}
	r.core = New(r, nil)
	t.Cleanup(r.core.Close)
	return r
}

// blockReceipts gives the name of the receipts' bucket type to a type that is not strict.
func (r *retrier) blockReceipts() {
	r.state.BucketTypes[state.FeedGroupsType] = replica.NewBucketType(state.FeedGroupsType, 3)
}

func (r *retrier) Write(ctx context.Context, w replica.Write) (result quorum.Result, err error) {
	write := func() error { result, err = r.owners.Write(ctx, w); return err }
	if w.Key.Type == state.FeedGroupsType {
		if r.receiptKeys == nil {
			r.receiptKeys = make(map[replica.Key]bool)
		}
		r.receiptKeys[w.Key] = true
	}
	switch around := r.around; {
	case w.Key.Type == state.FeedGroupsType && r.receiptsErr != nil:
		err = r.receiptsErr
	case w.Once && r.isFull:
		err = errFull
	case w.Options.Timeout > 0 && w.Options.Timeout < r.writeTakes:
		_, err = write(), errLost
	case w.Key.Type == state.FeedGroupsType || around == nil:
		err = write()
	default:
		r.around = nil
		err = around(write)
	}
	return result, err
}

// send carries out a request, and returns "ok", or the kind of its error.
func (r *retrier) send(request proto.Message) (outcome string) {
	_, err := (&call{core: r.core, caller: Program, op: must(operationOf(request)), ctx: r.t.Context(), request: request}).operate()
	switch {
	case err == nil:
		return "ok"
	case Detail(err).MaybeApplied:
		return "unknown"
	case strings.Contains(err.Error(), "clock"):
		return err.Error()
	}
	return replica.KindOf(err).String()
}

func (r *retrier) want(outcome string, request proto.Message) {
	r.t.Helper()
	if got := r.send(request); got != outcome {
		r.t.Fatalf("got %q, want %q for %v", got, outcome, request)
	}
}

func (r *retrier) read() *ringdv1.GetResponse {
	return must(r.core.get(r.t.Context(), &ringdv1.GetRequest{Key: writersKey}))
}

func (r *retrier) has(value string) {
	r.t.Helper()
	var got string
	if found := r.read(); found.Found {
		got = string(found.Siblings[0].Value)
	}
	equal(r.t, "the value", got, value)
}

func (r *retrier) othersWrite(n int) {
	for range n {
		r.want("ok", &ringdv1.PutRequest{Key: writersKey, Value: []byte("other")})
	}
}

func keyedPut(key, value string) *ringdv1.PutRequest {
	id, _ := IdempotencyKey(key)
	return &ringdv1.PutRequest{Key: writersKey, Value: []byte(value), RequestId: id, Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE}}
}

// swap returns a compare-and-set of the value that the key has now.
func (r *retrier) swap(key, value string) *ringdv1.PutRequest {
	put := keyedPut(key, value)
	put.Context, put.IfMatch = r.read().Context, true
	return put
}

// timedKey returns 32 hex digits that begin with a time. The version of a UUID follows it.
func timedKey(at time.Time, version byte) string {
	id := causal.NewRequestID(at, [10]byte{version << 4, 0, 0x80})
	return hex.EncodeToString(id[:])
}

// idInKey returns the request id that a result of timedKey encodes, with or without dashes.
func idInKey(key string) causal.RequestID {
	return causal.RequestID(must(hex.DecodeString(strings.ReplaceAll(key, "-", ""))))
}

func dashed(k string) string {
	return fmt.Sprint(k[:8], "-", k[8:12], "-", k[12:16], "-", k[16:20], "-", k[20:])
}

var (
	errLost = &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true}
	errFull = replica.ReasonKeyFull.Errorf("is full")
	errBusy = replica.Errorf(replica.KindOverloaded, "busy")
)

const (
	unmet   = "precondition failed"
	tooMany = register.RecentMax + 4
)

func TestAttemptsOfOneRequest(t *testing.T) {
	applyAndLose := func(write func() error) error { _ = write(); return errLost }
	for name, story := range map[string]func(*retrier, *ringdv1.PutRequest){
		"the answer is remembered, and a new request with an old context is refused": func(r *retrier, swap *ringdv1.PutRequest) {
			late := r.swap("late", "late")
			r.want("ok", swap)
			r.othersWrite(tooMany)
			r.want("ok", swap)
			r.want(unmet, late)
			r.want(unmet, late)
			r.want("invalid", r.swap("order-17", "again"))
			r.has("other")
		},
		"at least once is no different": func(r *retrier, swap *ringdv1.PutRequest) {
			swap.Options = nil
			r.want("ok", swap)
			r.othersWrite(tooMany)
			r.want("ok", swap)
		},
		"a busy key takes any number": func(r *retrier, _ *ringdv1.PutRequest) {
			for i := range r.state.Settings.OnceIDsMax + 1 {
				r.want("ok", r.swap(fmt.Sprint(i), "v"))
			}
		},
		"the key remembers an attempt that has stored no outcome": func(r *retrier, swap *ringdv1.PutRequest) {
			r.around = applyAndLose
			r.want("unknown", swap)
			r.want("invalid", r.swap("order-17", "again"))
			r.othersWrite(3)
			r.want("ok", swap)
			r.has("other")
		},
		"a full key has forgotten such an attempt": func(r *retrier, swap *ringdv1.PutRequest) {
			r.isFull = true
			r.around = applyAndLose
			r.want("unknown", swap)
			r.othersWrite(tooMany)
			r.want("unknown", swap)
		},
		"a slow first attempt arrives after the second was applied": func(r *retrier, swap *ringdv1.PutRequest) {
			r.around = func(write func() error) error {
				r.want("ok", swap)
				r.othersWrite(tooMany)
				return write()
			}
			r.want("ok", swap)
			r.has("other")
		},
		"a slow first attempt arrives at a full key after the second has stored no outcome": func(r *retrier, swap *ringdv1.PutRequest) {
			r.isFull = true
			r.around = func(write func() error) error {
				r.around = applyAndLose
				r.want("unknown", swap)
				r.othersWrite(tooMany)
				return write()
			}
			r.want("unknown", swap)
		},
		"a retry rules out a first attempt that is still on its way": func(r *retrier, swap *ringdv1.PutRequest) {
			r.around = func(write func() error) error {
				r.othersWrite(1)
				r.want(unmet, swap)
				return write()
			}
			r.want(unmet, swap)
		},
		"an attempt without an effect leaves no doubt": func(r *retrier, swap *ringdv1.PutRequest) {
			late := r.swap("late", "late")
			for _, put := range []*ringdv1.PutRequest{swap, late} {
				r.around = func(func() error) error { return errBusy }
				r.want("overloaded", put)
			}
			r.want("ok", swap)
			r.othersWrite(tooMany)
			r.want(unmet, late)
		},
		"a refused retry does not speak for the first attempt": func(r *retrier, swap *ringdv1.PutRequest) {
			r.around = applyAndLose
			r.want("unknown", swap)
			r.around = func(func() error) error { return errBusy }
			r.want("unknown", swap)
			r.want("ok", swap)
		},
		"a key whose condition has failed serves the next try": func(r *retrier, swap *ringdv1.PutRequest) {
			r.othersWrite(1)
			r.want(unmet, swap)
			r.want("ok", r.swap("order-17", "again"))
			r.want("invalid", swap)
		},
		"at a full key, a failed if_absent is final, unless another attempt is on its way": func(r *retrier, _ *ringdv1.PutRequest) {
			r.isFull = true
			claim := keyedPut("claim", "mine")
			claim.Options = nil
			claim.IfAbsent = true
			r.around = func(write func() error) error {
				r.want("unknown", claim)
				return write()
			}
			r.want(unmet, claim)
			r.want("ok", &ringdv1.DeleteRequest{Key: writersKey})
			r.want(unmet, claim)
			r.has("")
		},
		"a short timeout leaves no doubt": func(r *retrier, _ *ringdv1.PutRequest) {
			r.writeTakes = 500 * time.Millisecond
			for _, timeout := range []time.Duration{1, r.writeTakes / 2} {
				swap := r.swap(timeout.String(), "mine")
				swap.Options.Timeout = durationpb.New(timeout)
				if first := r.send(swap); timeout == 1 {
					equal(r.t, "the first attempt", first, "unknown")
				}
				outcome := map[string]string{"mine": "ok", "other": unmet}[string(r.read().Siblings[0].Value)]
				r.othersWrite(tooMany)
				swap.Options.Timeout = nil
				r.want(outcome, swap)
			}
		},
		"nothing is written without a receipt": func(r *retrier, swap *ringdv1.PutRequest) {
			r.receiptsErr = errLost
			r.want("unknown", swap)
			r.receiptsErr = &replica.Error{Kind: replica.KindUnavailable, MaybeApplied: true}
			r.want("unavailable", swap)
			r.has("other")
		},
		"without the receipt, a success is told and a refusal is not": func(r *retrier, swap *ringdv1.PutRequest) {
			late := r.swap("late", "late")
			loseReceipts := func(write func() error) error { r.receiptsErr = errLost; return write() }
			r.around = loseReceipts
			r.want("ok", swap)
			r.around, r.receiptsErr = loseReceipts, nil
			r.want("unknown", late)
		},
		"a key is remembered for the window, and a UUID of version 7 never counts again": func(r *retrier, _ *ringdv1.PutRequest) {
			window := r.state.Settings.OnceWindow
			random, timed := keyedPut("order-18", "random"), keyedPut(dashed(timedKey(r.now.Add(-window/2), 7)), "timed")
			r.want("ok", random)
			r.want("ok", timed)
			r.othersWrite(1)
			r.now = r.now.Add(window - time.Minute)
			r.want("ok", random)
			r.want("ok", timed)
			r.has("other")
			r.now = r.now.Add(2 * time.Minute)
			r.want("invalid", timed)
			r.want("ok", random)
			r.has("random")
		},
		"digits that spell a time by chance are no time": func(r *retrier, _ *ringdv1.PutRequest) {
			const day = 24 * time.Hour
			ago := func(d time.Duration, version byte) string { return timedKey(r.now.Add(-d), version) }
			for _, key := range []string{ago(day, 4), dashed(ago(2*day, 5)), ago(30*day, 1), ago(-day, 7), strings.Repeat("0", 32)} {
				r.want("ok", keyedPut(key, key))
				r.has(key)
			}
			for _, key := range []string{ago(day, 1), ago(30*day, 7), dashed(ago(1000*day, 7))} {
				r.want("invalid", keyedPut(key, key))
			}
		},
		"without receipts, only a key with a time is taken": func(r *retrier, _ *ringdv1.PutRequest) {
			r.blockReceipts()
			r.want("invalid", keyedPut("order-18", "v"))
			r.want("invalid", keyedPut(timedKey(r.now.Add(time.Hour), 4), "v"))
			swap := r.swap(timedKey(r.now, 1), "timed")
			r.want("ok", swap)
			r.othersWrite(tooMany)
			r.want("ok", swap)
			r.has("other")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRetrier(t)
			r.othersWrite(1)
			story(r, r.swap("order-17", "mine"))
		})
	}
}

func TestAWriteWithTheIdempotencyKeyOfAnInsertIsApplied(t *testing.T) {
	for _, hasReceipts := range []bool{false, true} {
		r := newRetrier(t)
		if !hasReceipts {
			r.blockReceipts()
		}
		put := keyedPut(dashed(timedKey(r.now, 7)), "paid")
		put.Key = &ringdv1.Key{Bucket: []byte("b"), Key: checks.InsertKey([]byte("order-"), idInKey(string(put.RequestId)))}
		has := func(want string) {
			t.Helper()
			found := must(r.core.get(t.Context(), &ringdv1.GetRequest{Key: put.Key}))
			equal(t, fmt.Sprint("the value, with receipts: ", hasReceipts), string(found.Siblings[0].Value), want)
		}
		r.want("ok", &ringdv1.InsertRequest{Bucket: []byte("b"), Prefix: []byte("order-"), Value: []byte("new"), RequestId: put.RequestId, Options: put.Options})
		has("new")
		r.want("ok", put)
		has("paid")
		r.want("ok", &ringdv1.PutRequest{Key: put.Key, Value: []byte("sent")})
		r.want("ok", put)
		has("sent")
	}
}

// laggingMember is a member that learns of the receipts' type only when it asks for it. Another member has just created that type.
type laggingMember struct {
	*retrier
	created replica.BucketType
}

func (laggingMember) Change(context.Context, func(*state.State) (state.Command, error)) error {
	return replica.Errorf(replica.KindPrecondition, "exists already")
}

func (l laggingMember) BucketType(_ context.Context, name string) (replica.BucketType, error) {
	if name == l.created.Name {
		l.state.BucketTypes[name] = l.created
	}
	return l.state.BucketTypes[name], nil
}

func TestFirstIdempotencyKeysAtSeveralMembers(t *testing.T) {
	r := newRetrier(t)
	r.core = New(laggingMember{r, r.state.BucketTypes[state.FeedGroupsType]}, nil)
	t.Cleanup(r.core.Close)
	delete(r.state.BucketTypes, state.FeedGroupsType)
	r.want("ok", keyedPut("order-17", "v"))
}

// A retry may reach a member of a later release, which has to find the same receipt and the same fingerprint.
func TestGoldenReceipt(t *testing.T) {
	r := newRetrier(t)
	put := keyedPut("order-17", "v")
	put.Metadata = map[string]string{"b": "2", "a": "1"}
	r.want("ok", put)
	// The name and the fingerprint are stored, so they never change.
	k := replica.Key{Type: state.FeedGroupsType, Bucket: replica.ExpiringBucket, Key: "666efd4a527c09656a1ae80971ecf3f6.0"}
	equal(t, "the partition", r.state.Partition(k), r.state.Partition(checks.UncheckedKey(put.Key)))
	found := must(r.core.get(t.Context(), &ringdv1.GetRequest{Key: &ringdv1.Key{BucketType: k.Type, Bucket: []byte(k.Bucket), Key: []byte(k.Key)}}))
	if !found.Found || !strings.Contains(string(found.Siblings[0].Value), `"fingerprint":"6BNotTH1m5UP/U/j303oqQ=="`) {
		t.Errorf("the receipt is %v", found)
	}
}
