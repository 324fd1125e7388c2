package request

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// partlyDown is a cluster with the service "s", in which all partitions but one may be down.
type partlyDown struct {
	*retrier
	onlyUp     *ring.PartitionID
	calls      []replica.Call
	written    []replica.Key
	unreadable map[replica.Key]bool
}

func newPartlyDown(t *testing.T) *partlyDown {
	c := &partlyDown{retrier: newRetrier(t)}
	m := c.state.Members[ownerIDs[0]]
	m.Capabilities = m.Capabilities.With(state.ServiceCapability("s", replica.DefaultBucketType))
	c.state.Members[ownerIDs[0]] = m
	c.core = New(c, nil)
	t.Cleanup(c.core.Close)
	return c
}

func (c *partlyDown) loseAllBut(k replica.Key) { c.onlyUp = new(c.state.ObjectPartition(k)) }

func (c *partlyDown) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	if c.onlyUp != nil && c.state.ObjectPartition(w.Key) != *c.onlyUp {
		return quorum.Result{}, replica.Errorf(replica.KindUnavailable, "down")
	}
	if w.Key.Type != state.FeedGroupsType {
		c.written = append(c.written, w.Key)
	}
	return c.retrier.Write(ctx, w)
}

func (c *partlyDown) Get(ctx context.Context, g replica.Get) (quorum.Result, error) {
	if c.unreadable[g.Key] {
		return quorum.Result{}, replica.Errorf(replica.KindUnavailable, "down")
	}
	return c.retrier.Get(ctx, g)
}

func (c *partlyDown) Call(_ context.Context, call replica.Call) (replica.CallAnswer, error) {
	c.calls = append(c.calls, call)
	return replica.CallAnswer{Body: []byte("1")}, nil
}

var calledEntity = replica.Key{Type: replica.DefaultBucketType, Bucket: "s", Key: "k"}

func keyedCall(n int) proto.Message {
	id, _ := IdempotencyKey(fmt.Sprint(n))
	return &ringdv1.CallRequest{
		Service: "s", Target: &ringdv1.CallRequest_Key{Key: []byte("k")}, RequestId: id, Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE,
	}
}

func keyedInsertOf(n int, prefix string) proto.Message {
	put := keyedPut(fmt.Sprint(n), "v")
	return &ringdv1.InsertRequest{Bucket: []byte("b"), Prefix: []byte(prefix), Value: put.Value, RequestId: put.RequestId, Options: put.Options}
}

func TestAKeyedCallNeedsOnlyItsEntitysPartition(t *testing.T) {
	c := newPartlyDown(t)
	c.loseAllBut(calledEntity)
	for range 2 {
		for n := range 10 {
			c.want("ok", keyedCall(n))
		}
		c.onlyUp = nil
	}
	equal(t, "the calls", len(c.calls), 10)
	equal(t, "the calls share a series", c.calls[9].Request.Supersedes(c.calls[0].Request), true)
}

func TestAKeyedInsertNeedsOnlyItsKeysPartition(t *testing.T) {
	c := newPartlyDown(t)
	for n := range 10 {
		c.onlyUp = nil
		c.want("ok", keyedInsertOf(n, "a"))
		c.want("invalid", keyedInsertOf(n, "another request, with another home"))
		c.loseAllBut(c.written[n])
		c.want("ok", keyedInsertOf(n, "a"))
	}
	equal(t, "the inserts", len(c.written), 10)
}

// storeReceiptsAsRelease05 moves each receipt to its bare name, in place of the pointer.
func (r *retrier) storeReceiptsAsRelease05() {
	for home := range r.receiptKeys {
		bare := home
		var isHome bool
		if bare.Key, _, isHome = strings.Cut(home.Key, "."); isHome {
			receipt := must(r.owners.Get(r.t.Context(), replica.Get{Key: home})).Object.Siblings[0]
			must(r.owners.Write(r.t.Context(), replica.Write{Key: bare, Value: receipt.Value, Request: checks.NewRequestID()}))
			must(r.owners.Write(r.t.Context(), replica.Write{Key: home, Delete: true, Request: checks.NewRequestID()}))
		}
	}
}

func TestAReceiptUnderItsBareNameIsFound(t *testing.T) {
	c := newPartlyDown(t)
	for n := range 10 {
		c.want("ok", keyedCall(n))
	}
	c.storeReceiptsAsRelease05()
	for n := range 10 {
		c.want("ok", keyedCall(n))
	}
	equal(t, "the calls", len(c.calls), 10)
}

type loggedInAsAlice struct{ Caller }

func (loggedInAsAlice) User() string { return "alice" }

func TestAKeyedCallKeepsItsUser(t *testing.T) {
	c, request := newPartlyDown(t), keyedCall(0)
	ctx := WithCaller(t.Context(), loggedInAsAlice{Program})
	must((&call{core: c.core, caller: Program, op: must(operationOf(request)), ctx: ctx, request: request}).operate())
	equal(t, "the user", c.calls[0].User, "alice")
}

func TestARetryWithAChangedUserIsNoDefiniteRefusal(t *testing.T) {
	anonymous := t.Context()
	asAlice := WithCaller(anonymous, loggedInAsAlice{Program})
	for name, attempts := range map[string]struct{ first, second context.Context }{
		"accounts were enabled":  {anonymous, asAlice},
		"accounts were disabled": {asAlice, anonymous},
	} {
		t.Run(name, func(t *testing.T) {
			c := newPartlyDown(t)
			c.state.Accounts = &account.Set{Enabled: attempts.second == asAlice, Users: map[string]account.User{"admin": {}, "alice": {}, "bob": {}}}
			send := func(ctx context.Context, request proto.Message) error {
				_, err := (&call{core: c.core, caller: Program, op: must(operationOf(request)), ctx: ctx, request: request}).operate()
				return err
			}
			equal(t, "the first attempt", send(attempts.first, keyedCall(0)), nil)
			retried := Detail(send(attempts.second, keyedCall(0)))
			equal(t, "the retry may have been applied", retried.MaybeApplied, true)
			equal(t, "further retries are useless", retried.Lasting, true)

			other := keyedCall(0)
			other.(*ringdv1.CallRequest).Body = []byte("another request")
			equal(t, "another request", errors.Is(send(attempts.second, other), ErrKeyReused), true)
			equal(t, "calls", len(c.calls), 1)
		})
	}
}
