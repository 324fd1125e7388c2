package service_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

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

// The test removes the key that would stop the first attempt. That stands for a member that is paused
// just after it has looked for that key.
func TestAMapDropsTheLateWriteOfAFirstAttempt(t *testing.T) {
	const first = `"add tea, assign old, enable, increment 0"`
	key, id := newKey(), client.NewRequestID()
	sendAttempt(t, "notes", key, "edit", first, id, true)
	want := editAt(t, gateway, editNote, key, "remove tea, assign new, disable")
	recorded := remote.BucketType("service-calls").Bucket("notes")
	for name, err := range recorded.Keys(patient(t)) {
		check(err)
		_, err = recorded.Delete(patient(t), name)
		check(err)
	}
	sendAttempt(t, "notes", key, "edit", first, id, false)
	v, err := remote.BucketType(notesType).Bucket("notes").Map(key).Value(patient(t))
	if got := describe(v.Counters["f"], v.Sets["f"], string(v.Registers["f"]), v.Flags["f"]); got != want || err != nil {
		t.Errorf("the store has %s, %v, want %s", got, err, want)
	}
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
	if got, err := requestID.Call(patient(t), clientOf("m1"), key, 0, client.WithRequestID(id)); got != id {
		t.Errorf("the handler reads %v, %v, want %v", got, err, id)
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
			if got, err := takeSteps.Call(patient(t), remote, key, name, id); !slices.Equal(got, want) {
				t.Errorf("%s, run %d: got %v, %v, want %v", name, run, got, err, want)
			}
		}
		if name == "calls" {
			wantN(t, accounts.read(t, remote, key), 3)
		}
	}
}
