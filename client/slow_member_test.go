package client_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// byAttempt returns a hook with one answer for the first attempt, one for repeated attempts, and one for all others.
func byAttempt(first, repeated, other hook) hook {
	var attempts atomic.Int32
	return func(ctx context.Context, m *member, r *request) *response {
		switch {
		case attempts.Add(1) == 1:
			return first(ctx, m, r)
		case r.GetPut().GetOptions().GetRepeated(), r.GetTransact().GetOptions().GetRepeated():
			return repeated(ctx, m, r)
		}
		return other(ctx, m, r)
	}
}

func TestHedgeWithAStaleVersionAddsNoDoubt(t *testing.T) {
	for refusal, call := range map[string]func(context.Context, *client.Bucket, *client.Client) error{
		precondition: func(ctx context.Context, b *client.Bucket, _ *client.Client) error {
			return errOf(b.Put(ctx, "k", nil, client.IfMatch(client.Context("c"))))
		},
		`transact{failed_conditions:0}`: func(ctx context.Context, b *client.Bucket, c *client.Client) error {
			return errOf(c.Transact(ctx, client.Transaction{If: []client.Condition{b.HasVersion("k", 1)}, Then: []client.Operation{b.DeleteOp("k")}}))
		},
	} {
		for first, want := range map[string]error{refusal: client.ErrPrecondition, unavailable: client.ErrPrecondition, lostAnswer: client.ErrUnknown} {
			for _, delay := range []time.Duration{0, 600 * time.Millisecond} {
				t.Run(fmt.Sprint(refusal, first, delay), func(t *testing.T) {
					withStrict(t, func(t *testing.T, f *cluster, _ *client.Bucket) {
						c := f.client(t, nil)
						defer c.Close()
						f.setHook(byAttempt(after(600*time.Millisecond, first), after(delay, forgotten), after(delay, refusal)))
						is(t, call(t.Context(), c.BucketType("t").Bucket("b"), c), want)
					})
				})
			}
		}
	}
}

func TestExactlyOnceClaimIsRefusedPastASilentMember(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		f.setHook(byAttempt(after(time.Hour, timedOut), after(0, refusedForGood), after(0, precondition)))
		is(t, errOf(b.Put(t.Context(), "k", nil, client.IfAbsent(), client.Deliver(client.ExactlyOnce))), client.ErrPrecondition)
	})
}

func TestSlowMemberKeepsItsConnection(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		f.setHook(after(20*time.Second, "put{}"))
		is(t, errOf(b.Put(ctx, "k", nil)), nil)
	})
}

func TestStrictBatchWaitsForASlowMember(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		const slow = 3 * time.Second
		end := time.Now().Add(slow)
		f.setHook(func(ctx context.Context, m *member, r *request) *response {
			if r.GetPut().Options.Timeout.AsDuration() < slow {
				return parse(new(response), timedOut)
			}
			return after(time.Until(end), "put{}")(ctx, m, r)
		})
		for _, r := range b.BatchPut(t.Context(), []client.PutItem{{Key: "k"}, {Key: "k"}}) {
			is(t, r.Err, nil)
		}
	})
}

func TestMemberThatHasLeftStillAnswers(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		other := f.members[(firstOwner(t, f, b).index+1)%len(f.members)]
		c := f.client(t, nil, other.address)
		defer c.Close()
		onlyOther := func(r *ringdv1.RingResponse) {
			r.Members = r.Members[other.index:][:1]
			for _, row := range r.Rows {
				row.Owners = []uint32{0}
			}
		}
		f.setHook(func(ctx context.Context, m *member, r *request) *response {
			f.editRing.Store(&onlyOther)
			return after(3*time.Second, "put{}")(ctx, m, r)
		})
		is(t, errOf(c.BucketType("t").Bucket("b").Put(t.Context(), "k", nil)), nil)
	})
}

func TestStoppingMemberGetsNoFurtherWrite(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		same(t, results(b.Strict(t.Context())), true, nil)
		time.Sleep(time.Second) // an answer at the time 0 is no sign of life
		stopping := firstOwner(t, f, b)
		stopping.setHook(after(0, lostAnswer))
		go stopping.mu.server.GracefulStop()
		time.Sleep(time.Microsecond) // of the fake clock: the GOAWAY has arrived, and the client needs no probe yet
		is(t, errOf(b.Put(t.Context(), "k", nil)), nil)
	})
}

func TestGoAwayCutsOffNoLongWrite(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		same(t, results(b.Strict(t.Context())), true, nil)
		time.Sleep(time.Second) // an answer at the time 0 is no sign of life
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		owner := firstOwner(t, f, b)
		f.setHook(byAttempt(after(20*time.Second, "put{}"), after(time.Hour, timedOut), after(0, "put{}")))
		long := make(chan error)
		go func() { long <- errOf(b.Put(ctx, "k", nil)) }()
		synctest.Wait()

		// As at the reload of a proxy, a new server takes the address while the old one finishes its calls.
		go owner.mu.server.GracefulStop()
		synctest.Wait()
		owner.start(false)
		is(t, errOf(b.Put(t.Context(), "k", nil)), nil)
		is(t, <-long, nil)
	})
}

func TestFirstReadPassesOwnersThatCannotBeReached(t *testing.T) {
	with(t, 4, func(t *testing.T, f *cluster) {
		gateway := f.members[3]
		edit := func(r *ringdv1.RingResponse) {
			for _, row := range r.Rows {
				row.Owners = []uint32{0, 1, 2}
			}
		}
		f.editRing.Store(&edit)
		for _, m := range f.members[:3] {
			m.pause()
		}
		c := f.client(t, nil, gateway.address)
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		is(t, errOf(c.Bucket("b").Get(ctx, "k")), client.ErrNotFound)
	})
}
