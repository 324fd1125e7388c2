package coord_test

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/internal/testing/proctest"
)

var kill = flag.Bool("kill", false, "also count while ringd processes are killed")

// countTogether has each counter take numbers, and checks that they get 1, 2, 3, ... between them. It calls taken with each.
func countTogether(ctx context.Context, t *testing.T, counters []*coord.Counter, each int, taken func(uint64)) {
	numbers := make([]uint64, len(counters)*each)
	var all sync.WaitGroup
	for i, c := range counters {
		all.Go(func() {
			for j := range each {
				n, err := c.Next(ctx)
				is(t, err, nil)
				numbers[i*each+j] = n
				taken(n)
			}
		})
	}
	all.Wait()
	slices.Sort(numbers)
	for i, n := range numbers {
		if n != uint64(i+1) {
			t.Fatalf("number %d is %d", i+1, n)
		}
	}
	equal(t, "the last number", get(counters[0].Last(ctx))(t), uint64(len(numbers)))
}

func TestCounterWhenAnswersAreLost(t *testing.T) {
	s := newLoneSite(t)
	b, link := s.dial()
	link.loseAnswers(5)
	var counters []*coord.Counter
	for range 12 {
		c := get(coord.NewCounter(s.ctx, b, "c"))(t)
		counters = append(counters, c, c)
	}
	countTogether(s.ctx, t, counters, 4, func(uint64) {})
}

func TestCounterAfterAFailedCall(t *testing.T) {
	for name, c := range map[string]struct {
		others int
		want   error
	}{"255 others": {255, nil}, "256 others": {256, coord.ErrForgotten}} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			b, link := s.dial()
			counter := get(coord.NewCounter(s.ctx, b, "c"))(t)
			ctx, cancel := context.WithCancel(s.ctx)
			defer cancel()
			link.set(func(request any, send func() error) error {
				if err := send(); isRead(request) || err != nil {
					return err
				}
				link.heal()
				cancel()
				return errBroken
			})
			is(t, errOf(counter.Next(ctx)), client.ErrUnknown)
			// All others but the last are written directly, which is faster, and checks the stored format.
			stored := get(b.Get(s.ctx, "c"))(t).Siblings[0]
			takers := strings.TrimSuffix(strings.TrimPrefix(string(stored.Value), `{"last":1,"takers":[`), `],"forgotten":0}`)
			for n := 2; n <= c.others; n++ {
				takers += fmt.Sprintf(`,{"id":"%d","n":%[1]d}`, n)
			}
			value := fmt.Appendf(nil, `{"last":%d,"takers":[%s]}`, c.others, takers)
			s.settle(func() error {
				return errOf(b.Put(s.ctx, "c", value, client.ContentType("application/vnd.ringd.counter.v1+json")))
			})
			get(get(coord.NewCounter(s.ctx, b, "c"))(t).Next(s.ctx))(t)
			n, err := counter.Next(s.ctx)
			if is(t, err, c.want); err == nil {
				equal(t, "the number of the failed call", n, 1)
			}
			equal(t, "the number after that", get(counter.Next(s.ctx))(t), uint64(c.others+2))
		})
	}
}

func TestCounterWhileMembersAreKilled(t *testing.T) {
	if !*kill {
		t.Skip("it builds and starts ringd: run it with -kill")
	}
	cluster := proctest.Start(t, 3)
	ctx, cancel := context.WithTimeout(t.Context(), 5*proctest.Within)
	defer cancel()
	locks := cluster.Client().BucketType("locks")
	is(t, locks.CreateStrict(ctx), nil)
	var counters []*coord.Counter
	for range 32 {
		counters = append(counters, get(coord.NewCounter(ctx, locks.Bucket("b"), "c"))(t))
	}
	const each, killEvery = 100, 500
	var killing sync.Mutex
	countTogether(ctx, t, counters, each, func(n uint64) {
		if n%killEvery == 0 {
			killing.Lock()
			defer killing.Unlock()
			m := cluster.Members[n/killEvery%3]
			m.Kill()
			m.Start()
		}
	})
}
