package client_test

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// Even without a budget, an exactly-once write goes to three silent members, and a put or a delete to two. A write whose late
// attempt could do harm goes to one only.
func TestWhichWritesAreHedged(t *testing.T) {
	for name, write := range writes {
		for delivery, want := range map[client.Delivery]int{client.ExactlyOnce: 3, client.AtLeastOnce: 2, client.AtMostOnce: 1} {
			with(t, 4, func(t *testing.T, f *cluster) {
				c := f.client(t, func(c *client.Config) { c.HedgeShare = 0 })
				defer c.Close()
				f.setHook(after(time.Hour, ``))
				is(t, write(t.Context(), c.Bucket("b"), client.Deliver(delivery)), client.ErrUnknown)
				if name == "clear" || name == "increment" && delivery == client.AtLeastOnce {
					want = 1
				}
				if len(f.log()) != want {
					t.Errorf("%s with delivery %d was sent %d times, want %d", name, delivery, len(f.log()), want)
				}
			})
		}
	}
}

// A large request is sent to a second member only if the first one does not even answer a probe.
func TestLargeRequestIsProbedFirst(t *testing.T) {
	for paused, want := range map[bool]int{false: 1, true: 2} {
		with(t, 2, func(t *testing.T, f *cluster) {
			c := f.client(t, func(c *client.Config) { c.HedgeShare = 0 })
			defer c.Close()
			f.connect(t, c)
			f.members[0].setHook(after(4*time.Second, `put{}`))
			if paused {
				f.members[0].pause()
			}
			before := len(f.log())
			same(t, results(errOf(c.Bucket("b").Put(t.Context(), f.keyAt(0), make([]byte, 100<<10))), len(f.log())-before), nil, want)
		})
	}
}

// However an attempt ends, it no longer counts as in flight afterwards.
func TestAttemptsReleaseTheirRoom(t *testing.T) {
	for name, trouble := range map[string]func(*cluster){
		"answered":    func(*cluster) {},
		"refused":     func(f *cluster) { f.setHook(after(0, denied)) },
		"unanswered":  func(f *cluster) { f.setHook(after(time.Hour, ``)) },
		"overtaken":   func(f *cluster) { f.members[0].setHook(after(time.Hour, ``)) },
		"queued":      func(f *cluster) { f.members[0].pause() },
		"unreachable": func(f *cluster) { f.members[0].kill() },
		"broken": func(f *cluster) {
			f.members[0].setHook(after(time.Hour, ``))
			time.AfterFunc(time.Millisecond, f.members[0].kill)
		},
	} {
		for _, size := range []int{10, 300 << 10} {
			with(t, 2, func(t *testing.T, f *cluster) {
				c := f.client(t, func(c *client.Config) { c.InFlightMax, c.InFlightBytesMax = 1, 1 })
				defer c.Close()
				trouble(f)
				_, _ = c.Bucket("b").Put(t.Context(), f.keyAt(0), make([]byte, size))
				if n := c.BytesInFlight(); n != 0 {
					t.Errorf("%s, %d bytes: %d are still in flight", name, size, n)
				}
				f.setHook(nil)
				is(t, errOf(c.Bucket("b").Put(t.Context(), "k", nil)), nil)
			})
		}
	}
}

// Several frames of requests wait for a stream, and a third of them are canceled. Exactly the others are sent.
func TestCanceledRequestsLeaveTheQueue(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.members[0].pause()
		time.AfterFunc(time.Second, f.members[0].listen)
		short, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		is(t, together(900, func(i int) error {
			if i%3 == 0 {
				is(t, errOf(c.Bucket("b").Put(short, "canceled", nil)), client.ErrUnavailable)
				return nil
			}
			return errOf(c.Bucket("b").Put(t.Context(), fmt.Sprint(i), nil))
		}), nil)
		is(t, errOf(c.Bucket("b").Put(short, "canceled", make([]byte, 300<<10))), client.ErrUnavailable)
		synctest.Wait()
		same(t, results(len(f.log())), 600)
	})
}

// A member with too much in flight is skipped, even by a write that may be sent only once.
func TestFullMemberIsSkipped(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		c := f.client(t, func(c *client.Config) { c.InFlightMax = 1 })
		defer c.Close()
		f.setHook(after(100*time.Millisecond, `put{}`))
		is(t, together(3, func(int) error {
			return errOf(c.Bucket("b").Put(t.Context(), "k", nil, client.Deliver(client.AtMostOnce)))
		}), nil)
		same(t, results(len(f.log()), f.log()[0].member != f.log()[1].member), 3, true)
	})
}

// Retries back off, carry the remaining time, and don't see what the caller does with its buffers.
func TestLaterAttempts(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		deadline, _ := ctx.Deadline()
		value, metadata := []byte("v"), map[string]string{"a": "b"}
		f.setHook(func(_ context.Context, _ *member, r *request) *response {
			p, left := r.GetPut(), time.Until(deadline)
			if d := p.Options.Timeout.AsDuration(); d <= 0 || d > max(left, time.Millisecond) || d < left*9/10-time.Second {
				t.Errorf("a timeout of %v with %v left", d, left)
			}
			same(t, results(string(p.Value), p.Metadata["a"]), "v", "b")
			value[0], metadata["a"] = 'x', "x"
			return refuse(codes.Unavailable)
		})
		if e := details(t, errOf(c.Bucket("b").Put(ctx, "k", value, client.Metadata(metadata)))); e.Attempts < 120 || e.Attempts > 400 {
			t.Errorf("%d attempts in a minute, want about four a second", e.Attempts)
		}
	})
}

// Refusals for one bucket type don't stop retries for another.
func TestOverloadIsPerBucketType(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.setHook(after(0, `error{code:8}`))
		retried := func(b *client.Bucket) bool { return details(t, errOf(b.Get(t.Context(), "k"))).Attempts > 1 }
		for range 100 {
			retried(c.Bucket("b"))
		}
		same(t, results(retried(c.BucketType("").Bucket("other")), retried(c.BucketType("t").Bucket("b"))), false, true)
	})
}

// The calls of a batch stay within their limits. If a call is refused as a whole, its requests are sent
// individually. The batch may outlast Config.Timeout as long as answers arrive.
func TestCallsOfABatch(t *testing.T) {
	for _, test := range []struct{ items, size, perCall int }{{2500, 0, 250}, {6, 1 << 20, 3}} {
		with(t, 1, func(t *testing.T, f *cluster) {
			c := f.client(t, intercept(func(_ context.Context, _ string, args any) error {
				if b, ok := args.(*ringdv1.BatchPutRequest); ok {
					same(t, results(len(b.Requests)), test.perCall)
					return errTooLarge
				}
				return nil
			}))
			defer c.Close()
			f.setHook(after(200*time.Millisecond, `put{}`))
			items := slices.Repeat([]client.PutItem{{Key: "k", Value: make([]byte, test.size)}}, test.items)
			for _, r := range c.Bucket("b").BatchPut(t.Context(), items, client.Deliver(client.AtMostOnce)) {
				if r.Err != nil {
					t.Fatal(r.Err)
				}
			}
			same(t, results(len(f.log())), test.items)
		})
	}
}

// A batch that gets no answers ends after Config.Timeout, however many requests it has.
func TestUnansweredBatchEnds(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.setHook(after(time.Hour, ``))
		began := time.Now()
		for _, r := range c.Bucket("b").BatchPut(t.Context(), slices.Repeat([]client.PutItem{{Key: "k"}}, 200)) {
			is(t, r.Err, client.ErrUnknown)
		}
		same(t, results(time.Since(began)), 5*time.Second)
	})
}

// Validate names each numeric field that is too low.
func TestValidate(t *testing.T) {
	for _, field := range []string{"Timeout", "AttemptAfter", "RingRefresh", "InFlightMax", "InFlightBytesMax"} {
		c := client.DefaultConfig()
		reflect.ValueOf(&c).Elem().FieldByName(field).SetZero()
		same(t, results(details(t, c.Validate()).Field), field)
	}
}

// Close ends every kind of call at once, with ErrClosed.
func TestCloseEndsEveryCall(t *testing.T) {
	for name, call := range map[string]func(context.Context, *client.Client) error{
		"batch": func(ctx context.Context, c *client.Client) error {
			return c.Bucket("b").BatchGet(ctx, []string{"1", "2"})[0].Err
		},
		"in parts": func(ctx context.Context, c *client.Client) error { return errOf(c.Bucket("b").Get(ctx, "large")) },
		"admin": func(ctx context.Context, c *client.Client) error {
			return errOf(c.Admin().Commit(ctx, &ringdv1.CommitRequest{}))
		},
		"admin stream": func(ctx context.Context, c *client.Client) error {
			s, err := c.Admin().Verify(ctx, &ringdv1.VerifyRequest{})
			if err != nil {
				return err
			}
			return errOf(read(s))
		},
		"keys": func(ctx context.Context, c *client.Client) (err error) {
			for _, err = range c.Bucket("b").Keys(ctx) {
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			with(t, 1, func(t *testing.T, f *cluster) {
				c := f.client(t, nil)
				defer c.Close()
				f.connect(t, c)
				f.setHook(func(ctx context.Context, m *member, r *request) *response {
					if log := f.log(); log[len(log)-1].via == "pipeline" {
						return parse(new(response), tooLarge)
					}
					return after(time.Hour, denied)(ctx, m, r)
				})
				began := time.Now()
				time.AfterFunc(time.Second, func() { c.Close() })
				same(t, results(call(t.Context(), c), call(t.Context(), c), time.Since(began)), client.ErrClosed, client.ErrClosed, time.Second)
			})
		})
	}
}
