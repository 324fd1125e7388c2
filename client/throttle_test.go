package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// TestRetryAfter: requests that were refused together come back no sooner than they were
// told, and not together.
func TestRetryAfter(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		var mu sync.Mutex
		var back []time.Duration
		refusedAt := make(map[string]time.Time)
		f.setHook(func(_ context.Context, _ *member, r *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
			mu.Lock()
			defer mu.Unlock()
			id := string(r.GetPut().GetRequestId())
			if at, ok := refusedAt[id]; ok {
				back = append(back, time.Since(at))
				return nil
			}
			refusedAt[id] = time.Now()
			return refuse(codes.ResourceExhausted, retryAfter(time.Second))
		})
		var wg sync.WaitGroup
		for range 50 {
			wg.Go(func() {
				if _, err := c.Bucket("b").Put(t.Context(), "k", nil); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if len(back) != 50 || slices.Min(back) < time.Second || slices.Max(back)-slices.Min(back) < 200*time.Millisecond {
			t.Errorf("%d came back, after %v to %v", len(back), slices.Min(back), slices.Max(back))
		}
	})
}

// TestOneIsOverloaded: what it refuses, another owner is asked for at once, for as long as
// it lasts.
func TestOneIsOverloaded(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		refused := 0
		f.setHook(func(_ context.Context, m *member, _ *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
			if m.index == 0 {
				refused++
				return refuse(codes.ResourceExhausted, retryAfter(time.Second))
			}
			return nil
		})
		began := time.Now()
		for i := range 3000 {
			if _, err := c.Bucket("b").Put(t.Context(), fmt.Sprint(i), nil); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); refused < 500 || took > time.Second {
			t.Errorf("with %d refused it took %v", refused, took)
		}
	})
}

// TestRetriesDontAddToOverload: while members refuse most requests, these are not tried
// again; once they answer, they are.
func TestRetriesDontAddToOverload(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		var mu sync.Mutex
		attempts, overloaded := 0, true
		f.setHook(func(context.Context, *member, *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
			mu.Lock()
			defer mu.Unlock()
			attempts++
			if overloaded {
				return refuse(codes.ResourceExhausted, retryAfter(100*time.Millisecond))
			}
			return nil
		})
		put := func(n int) (refused int) {
			for range n {
				_, err := c.Bucket("b").Put(t.Context(), "k", nil)
				var e *client.Error
				switch {
				case err == nil:
				case errors.Is(err, client.ErrOverloaded) && errors.As(err, &e) && e.RetryAfter > 0 && !e.MaybeApplied:
					refused++
				default:
					t.Fatal(err)
				}
			}
			return refused
		}
		const requests = 1000
		if refused := put(requests); refused != requests || attempts > requests*12/10 {
			t.Errorf("%d of %d were refused, in %d attempts", refused, requests, attempts)
		}
		overloaded = false
		time.Sleep(5 * time.Second)
		if refused := put(2 * requests); refused > 0 {
			t.Errorf("%d were refused when members answered again", refused)
		}
		attempts, overloaded = 0, true
		if put(1); attempts < 2 {
			t.Error("one that is refused for once is not tried again")
		}
	})
}

// takeEvery returns a hook that takes one request in each period d, and refuses the others.
func takeEvery(d time.Duration) hook {
	var mu sync.Mutex
	var next time.Time
	return func(context.Context, *member, *request) *response {
		mu.Lock()
		defer mu.Unlock()
		if time.Now().Before(next) {
			return refuse(codes.ResourceExhausted, retryAfter(100*time.Millisecond))
		}
		next = time.Now().Add(d)
		return nil
	}
}

// Callers that wait for their answers get them, although a member that still answers refuses most attempts.
func TestWaitingCallersAreSlowedDown(t *testing.T) {
	const n = 300
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.setHook(takeEvery(time.Millisecond))
		is(t, together(n, func(i int) error { return errOf(c.Bucket("b").Put(t.Context(), fmt.Sprint(i), nil)) }), nil)
		<-time.After(time.Second)
		for i, r := range c.Bucket("b").BatchPut(t.Context(), slices.Repeat([]client.PutItem{{Key: "k"}}, n)) {
			if r.Err != nil {
				t.Fatalf("item %d: %v", i, r.Err)
			}
		}
	})
}

// A member that works on some requests and refuses the rest is waited for, even before it has answered any.
func TestHeldUntilTheFirstAnswer(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		began := time.Now()
		f.setHook(func(ctx context.Context, m *member, r *request) *response {
			switch {
			case string(r.GetPut().GetKey().GetKey()) == "0":
				return after(time.Second, `put{}`)(ctx, m, r)
			case time.Since(began) < time.Second:
				return refuse(codes.ResourceExhausted, retryAfter(400*time.Millisecond))
			}
			return nil
		})
		is(t, together(150, func(i int) error { return errOf(c.Bucket("b").Put(t.Context(), fmt.Sprint(i), nil)) }), nil)
	})
}

// Once too many refused requests have piled up, further ones fail without a pause.
func TestFloodIsRefusedAtOnce(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.setHook(after(0, `error{code:8 retry_after{seconds:1}}`))
		pauses := func() bool {
			began := time.Now()
			is(t, errOf(c.Bucket("b").Put(t.Context(), "k", nil)), client.ErrOverloaded)
			return time.Since(began) > 0
		}
		c.Bucket("b").BatchPut(t.Context(), slices.Repeat([]client.PutItem{{Key: "k"}}, 2500))
		same(t, results(pauses()), false)
		<-time.After(10 * time.Second)
		same(t, results(pauses()), true)
	})
}
