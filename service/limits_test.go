package service_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

func TestAnIdleEntityIsUnloadedAndComesBack(t *testing.T) {
	key := newKey()
	forgetful.call(t, remote, key, script{Add: 3})
	patiently.Until(t, "the state is loaded anew", func() bool { return forgetful.read(t, remote, key).Runs == 1 })
	wantN(t, forgetful.read(t, remote, key), 3)
}

func TestTheEntityThatWasUsedLongestAgoMakesRoom(t *testing.T) {
	c, keys := clientOf(gateway), []string{newKey(), newKey(), newKey(), newKey()}
	for _, i := range []int{0, 1, 2, 0, 3} {
		narrow.call(t, c, keys[i], script{Add: 1})
	}
	wantN(t, narrow.read(t, c, keys[0]), 2)
	wantN(t, narrow.read(t, c, keys[2]), 1)
	wantN(t, narrow.read(t, c, keys[1]), 0)
}

func TestLimitsRefuseCalls(t *testing.T) {
	// The calls are made with plain gRPC, because a client would try them again.
	conn, err := grpc.NewClient(cluster.Member(gateway).Endpoints().GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	h, ctx := newHold(t), patient(t)
	body, _ := json.Marshal(script{Hold: h.name, Add: 1})
	outcomes := make(chan error, 16)
	begin := func(ctx context.Context, key string) {
		go func() {
			request := &ringdv1.CallRequest{Service: "narrow", Target: &ringdv1.CallRequest_Key{Key: []byte(key)}, Method: "do", Body: body}
			_, err := ringdv1.NewServicesClient(conn).Call(ctx, request)
			outcomes <- err
		}()
	}
	wantRefusal := func(limit string) {
		t.Helper()
		if err := <-outcomes; status.Code(err) != codes.ResourceExhausted || !strings.Contains(err.Error(), limit) {
			t.Fatalf("a call has ended with %v, want a refusal by %s", err, limit)
		}
	}

	a, b, c := newKey(), newKey(), newKey()
	begin(ctx, a) // one call runs, one waits, and one is refused
	begin(ctx, a)
	begin(ctx, a)
	wantRefusal("QueueMax")
	begin(ctx, b)
	h.awaitArrivals(t, 2)
	begin(ctx, c)
	h.awaitArrivals(t, 3)
	begin(ctx, b)
	wantRefusal("CallsMax")

	h.release()
	for range 4 {
		select {
		case err := <-outcomes:
			if err != nil {
				t.Errorf("a call that was let in has failed: %v", err)
			}
		case <-time.After(patience):
			t.Fatal("a call has not ended")
		}
	}
	for key, n := range map[string]int{a: 2, b: 1, c: 1} {
		wantN(t, narrow.read(t, remote, key), n)
	}
}
