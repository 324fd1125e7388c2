package pacing

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/replica"
)

func TestLargeWorkDelaysOnlyLargeWork(t *testing.T) {
	large := heavy
	large.Work = 15_000
	for name, c := range map[string]struct {
		work        func(*testing.T, *Pacer)
		delaysLarge bool
	}{
		"a request": {func(_ *testing.T, p *Pacer) { _ = p.Arrive(large) }, true},
		"an answer": {func(_ *testing.T, p *Pacer) { p.ChargeBytes(heavy, 1<<30) }, false},
		"a whole scan": {func(t *testing.T, p *Pacer) {
			ctx := p.WithScan(t.Context(), heavy, Whole)
			for range 150 {
				_ = read(ctx, fullPage, 0)
			}
		}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := New(2, Discard)
			p.SetRates(map[string]int{"heavy": 500}, nil)
			waitOf := func(ticket admission.Ticket) time.Duration {
				refusal := p.Arrive(ticket)
				if refusal == nil {
					return 0
				}
				time.Sleep(refusal.RetryAfter)
				if err := p.Arrive(ticket); err != nil {
					t.Errorf("after %s and a wait of %v: %v", name, refusal.RetryAfter, err)
				}
				return refusal.RetryAfter
			}
			c.work(t, p)
			if waited := waitOf(heavy) + timeOf(t, p, heavy, 1, 0); waited > 1100*time.Millisecond {
				t.Errorf("after %s, a small request and a page wait for %v", name, waited)
			}
			if waited := waitOf(large); (waited > 25*time.Second) != c.delaysLarge {
				t.Errorf("after %s, a large request waits for %v", name, waited)
			}
		})
	}
}

func TestARefusedRequestUsesNoRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(2, Discard)
		p.SetRates(map[string]int{"heavy": 1}, map[string]int{"t": 1, "u": 1})
		_ = p.Arrive(light)
		both := heavy
		both.OtherTypes = []string{"u"}
		if p.Arrive(both) == nil {
			t.Error("the rate of the second type has not refused the request")
		}
		if err := p.Arrive(heavy); err != nil {
			t.Error(err)
		}
	})
}

func TestBackgroundWorkHasABalanceOfItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(2, Discard)
		p.SetRates(nil, map[string]int{"slow": 10})
		for range 15 {
			if err := p.AwaitTurn(t.Context(), "slow", "s"); err != nil {
				t.Fatal(err)
			}
		}
		for _, c := range []struct {
			ticket admission.Ticket
			want   int
		}{{admission.Ticket{IsRateExempt: true}, 15}, {admission.Ticket{IsBackground: true}, 10}, {admission.Ticket{}, 10}} {
			c.ticket.BucketType = "slow"
			passed := 0
			for range 15 {
				if p.Arrive(c.ticket) == nil {
					passed++
				}
			}
			if passed != c.want {
				t.Errorf("%d requests have passed with %+v, want %d", passed, c.ticket, c.want)
			}
		}
	})
}

func TestLeasesDoNotShutOutOtherRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(2, Discard)
		p.SetRates(map[string]int{"heavy": 10}, map[string]int{"t": 10})
		renewal := heavy
		for i := range 100 {
			renewal.Lease = fmt.Sprint(i)
			if err := p.Arrive(renewal); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.Arrive(admission.Ticket{User: "other", BucketType: "t", Work: 1}); err != nil {
			t.Errorf("another user: %v", err)
		}
		time.Sleep(time.Second / 5)
		if err := p.Arrive(heavy); err != nil {
			t.Errorf("the same user: %v", err)
		}
	})
}

func TestRequestsForLeasesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(2, Discard)
		p.SetRates(nil, map[string]int{"t": 1})
		_ = p.Arrive(heavy)
		passed := func(user string, leases int) (n int) {
			for i := range 5000 {
				if p.Arrive(admission.Ticket{User: user, BucketType: "t", Work: 1, Lease: fmt.Sprint(i % leases)}) == nil {
					n++
				}
			}
			return n
		}
		if n := passed("a", 5000); n != 5000 {
			t.Errorf("only %d of 5,000 leases were renewed", n)
		}
		if n := passed("b", 1); n != leaseRequestsMax {
			t.Errorf("%d requests for another user's lease have passed", n)
		}
		time.Sleep(time.Second)
		if n := passed("a", 1); n != leaseRequestsMax+1 {
			t.Errorf("%d requests have passed in the next second", n)
		}
	})
}

func TestCountsOfRefusalsAreBounded(t *testing.T) {
	p := New(2, Discard)
	for i := range 1000 {
		p.CountFailure(admission.Ticket{User: fmt.Sprint(i)}, replica.Errorf(replica.KindOverloaded, "busy"))
	}
	all := p.Refusals()
	if rest := all[unnamed(admission.Overload)].Total; len(all) > 205 || rest != 800 {
		t.Errorf("%d counts, and %d refusals without a name", len(all), rest)
	}
}
