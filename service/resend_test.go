package service_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/service"
)

// sendAttempt sends one attempt of a call through m1, without the Go client's retries.
func sendAttempt(t *testing.T, name, key, method, body string, id client.RequestID, isResent bool) {
	t.Helper()
	conn, err := grpc.NewClient(cluster.Member("m1").Endpoints().GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(err)
	defer conn.Close()
	if _, err := ringdv1.NewServicesClient(conn).Call(patient(t), &ringdv1.CallRequest{
		Service: name, Target: &ringdv1.CallRequest_Key{Key: []byte(key)}, Method: method, Body: []byte(body), RequestId: id[:], Resent: isResent,
	}); err != nil {
		t.Fatal(err)
	}
}

func TestAFirstAttemptThatArrivesLateIsDropped(t *testing.T) {
	key, id := newKey(), client.NewRequestID()
	sendAttempt(t, "forgetful", key, "do", `{"Delete": true}`, id, true)
	forgetful.call(t, remote, key, script{Add: 1})
	sendAttempt(t, "forgetful", key, "do", `{"Delete": true}`, id, false)
	wantN(t, forgetful.read(t, remote, key), 1)
}

// The first run has stored its change when the second attempt arrives at another copy of the entity.
func TestADefaultCallTakesEffectOnceIfItsAnswerIsLost(t *testing.T) {
	member := &lossyMember{}
	c := member.client(t)
	key := keysAt(t, "m2", 1)[0]
	member.afterLoss = func() { cut(t, "m2") }
	if r, err := accounts.do.Call(patient(t), c, key, script{Add: 1}); err != nil || r.N != 2 {
		t.Errorf("the call gets %d, %v", r.N, err)
	}
}

func TestACallOfAMergingEntityIsNotResent(t *testing.T) {
	member := &lossyMember{afterLoss: func() {}}
	c, key := member.client(t), newKey()
	_, err := editNote.Call(patient(t), c, key, "increment 1")
	wantError(t, err, client.ErrUnknown, "not sent again")
	_, err = editNote.Call(patient(t), c, key, "increment 1", client.WithRequestID(err.(*client.Error).RequestID))
	wantError(t, err, client.ErrInvalid, "its state merges")
	if v, err := remote.BucketType(notesType).Bucket("notes").Map(key).Value(patient(t)); err != nil || v.Counters["f"] != 1 {
		t.Errorf("the store has %+v, %v", v, err)
	}
}

// lossyMember passes a client's requests on to m1, and loses the first answer of a handler.
type lossyMember struct {
	conn      *grpc.ClientConn
	afterLoss func()
	hasLost   atomic.Bool
}

func (m *lossyMember) client(t *testing.T) *client.Client {
	var err error
	m.conn, err = grpc.NewClient(cluster.Member("m1").Endpoints().GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(err)
	c, err := client.DialLocal(patient(t), m)
	check(err)
	t.Cleanup(func() {
		c.Close()
		m.conn.Close()
	})
	return c
}

func (m *lossyMember) Invoke(ctx context.Context, method string, request, response any) error {
	err := m.conn.Invoke(ctx, method, request, response)
	if err != nil || method != ringdv1.Services_Call_FullMethodName || m.hasLost.Swap(true) {
		return err
	}
	m.afterLoss()
	return status.Error(codes.DeadlineExceeded, "the answer is lost")
}

func (m *lossyMember) Dial(ctx context.Context) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", m.conn.Target())
}

// The member still answers the client, so only the member itself can end the attempt.
func TestACallLeavesAMemberThatIsCutOff(t *testing.T) {
	keys, h := keysAt(t, "m1", 2), newHold(t)
	held := accounts.begin(t, remote, keys[0], script{Hold: h.name, Add: 10})
	h.awaitArrivals(t, 1)
	heal := cut(t, "m1")
	wantN(t, accounts.read(t, remote, keys[1]), 1)
	h.awaitArrivals(t, 2)
	h.release()
	if r, err := held(); err != nil || r.N != 11 {
		t.Errorf("the call gets %d, %v", r.N, err)
	}
	heal()
	wantN(t, accounts.read(t, clientOf("m1"), keys[0]), 11)
}

// A call at most once would end unknown if it were sent to the silent member.
func TestAMemberProbesBeforeItForwardsACall(t *testing.T) {
	key := keysAt(t, "m3", 1)[0]
	defer swallow(t, "m3")()
	soon, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, _ = accounts.do.Call(soon, clientOf(gateway), key, script{}) // m3 may have answered just before this one
	if r, err := accounts.do.Call(patient(t), clientOf(gateway), key, script{Add: 1}, client.Deliver(client.AtMostOnce)); err != nil || r.N != 2 {
		t.Errorf("the call gets %d, %v", r.N, err)
	}
}

var requestID = service.Handle(caches.Service, "id", func(_ context.Context, e *service.Entity[state], _ int) (client.RequestID, error) {
	return e.RequestID(), nil
})

func TestAHandlerReadsTheRequestID(t *testing.T) {
	key, id := newKey(), client.NewRequestID()
	read := func(key string) client.RequestID {
		got, err := requestID.Call(patient(t), clientOf("m1"), key, 0, atLeastOnce, client.WithRequestID(id))
		check(err)
		return got
	}
	if own, again, other := read(key), read(key), read(newKey()); own != again || own == other || own == id {
		t.Errorf("for the id %v, a handler reads %v and %v, and that of another entity %v", id, own, again, other)
	}
	// Ids that the client has chosen serve for further calls, in any order.
	first, err := requestID.Call(patient(t), remote, key, 0, once)
	check(err)
	second, err := requestID.Call(patient(t), remote, key, 0, once)
	check(err)
	for i, id := range []client.RequestID{second, first} {
		if r, err := accounts.do.Call(patient(t), remote, key, script{Add: 1}, once, client.WithRequestID(id)); err != nil || r.N != i+1 {
			t.Errorf("call %d gets %d, %v", i, r.N, err)
		}
	}
}

// twoSteps are pairs of different writes of one target. Each function makes the write with the given number.
var twoSteps = map[string]func(ctx context.Context, c *client.Client, key string, n int, id client.WriteOption) error{
	"calls": func(ctx context.Context, c *client.Client, key string, n int, id client.WriteOption) error {
		_, err := accounts.do.Call(ctx, c, key, script{Add: n}, once, id)
		return err
	},
	"puts": func(ctx context.Context, c *client.Client, key string, n int, id client.WriteOption) error {
		_, err := c.Bucket("steps").Put(ctx, key, []byte{byte(n)}, client.Overwrite(), id)
		return err
	},
	"a put and a deletion": func(ctx context.Context, c *client.Client, key string, n int, id client.WriteOption) (err error) {
		if n == 1 {
			_, err = c.Bucket("steps").Put(ctx, key, nil, id)
		} else {
			_, err = c.Bucket("steps").Delete(ctx, key, id)
		}
		return err
	},
	"inserts": func(ctx context.Context, c *client.Client, key string, n int, id client.WriteOption) error {
		_, _, err := c.Bucket("steps").Insert(ctx, key, []byte{byte(n)}, id)
		return err
	},
	"increments": func(ctx context.Context, c *client.Client, key string, n int, id client.WriteOption) error {
		change := client.In("f", client.Increment(int64(n)))
		return c.BucketType(notesType).Bucket("steps").Update(ctx, key, []client.Change{change}, id)
	},
	"an addition and a removal": func(ctx context.Context, c *client.Client, key string, n int, id client.WriteOption) error {
		change := client.Add("tea")
		if n == 2 {
			change = client.Remove("tea")
		}
		return c.BucketType(notesType).Bucket("steps").Update(ctx, key, []client.Change{client.In("f", change)}, id)
	},
	"patches": func(ctx context.Context, c *client.Client, key string, n int, id client.WriteOption) error {
		steps := c.BucketType("services").Bucket("steps")
		if _, err := steps.Put(ctx, key, []byte("{}"), client.Overwrite()); err != nil {
			return err
		}
		_, err := steps.Patch(ctx, key, fmt.Appendf(nil, `{"n":%d}`, n), id)
		return err
	},
	"transactions": func(ctx context.Context, c *client.Client, key string, n int, id client.WriteOption) error {
		put := c.BucketType("services").Bucket("steps").PutOp(key, []byte{byte(n)})
		_, err := c.Transact(ctx, client.Transaction{Then: []client.Operation{put}}, id)
		return err
	},
}

// takeSteps makes the first write twice, and then the second one, with the same id and with a derived one.
var takeSteps = service.Handle(caches.Service, "steps",
	func(ctx context.Context, e *service.Entity[state], name string) (outcomes []string, _ error) {
		id := e.RequestID()
		for _, step := range []struct {
			n  int
			id client.RequestID
		}{{1, id}, {1, id}, {2, id}, {2, id.Derive("second")}, {1, id.Derive("second")}} {
			err := twoSteps[name](ctx, e.Client(), e.Key(), step.n, client.WithRequestID(step.id))
			switch {
			case err == nil:
				outcomes = append(outcomes, "done")
			case errors.Is(err, client.ErrInvalid):
				outcomes = append(outcomes, "refused")
			default:
				return nil, err
			}
		}
		return outcomes, nil
	})

func TestAHandlerCannotUseAnIDForTwoWrites(t *testing.T) {
	want := []string{"done", "done", "refused", "done", "refused"}
	for name := range twoSteps {
		key, id := newKey(), client.WithRequestID(client.NewRequestID())
		for run := range 2 {
			if got, err := takeSteps.Call(patient(t), remote, key, name, atLeastOnce, id); !slices.Equal(got, want) {
				t.Errorf("%s, run %d: got %v, %v, want %v", name, run, got, err, want)
			}
		}
		if name == "calls" {
			wantN(t, accounts.read(t, remote, key), 3)
		}
	}
}
