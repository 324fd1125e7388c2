package client_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
)

const stall = 100 * time.Millisecond

// stallFor makes the member hold all requests until d has passed.
func (m *member) stallFor(d time.Duration) {
	end := time.Now().Add(d)
	m.setHook(func(context.Context, *member, *request) *response {
		time.Sleep(time.Until(end))
		return nil
	})
}

// coordinatorOf calls do for the key "k", and returns the member that got the last attempt.
func (c *cluster) coordinatorOf(do func(key string)) *member {
	do("k")
	log := c.log()
	return c.members[log[len(log)-1].member]
}

func TestReadsGoAroundAStalledMember(t *testing.T) {
	for _, properties := range []string{`n:3`, `n:3 last_write_wins:true`, `n:3 strict:true`} {
		with(t, 3, func(t *testing.T, f *cluster) {
			c := f.informed(t, properties, nil)
			defer c.Close()
			get := getter(t, c)
			usual := f.coordinatorOf(get)
			usual.stallFor(stall)
			began, before := time.Now(), len(f.log())
			for range 50 {
				get("k")
			}
			if took, sent := time.Since(began), len(f.log())-before; took > stall/10 || sent != 51 {
				t.Errorf("%s: 50 reads took %v and %d attempts", properties, took, sent)
			}
			time.Sleep(stall)
			same(t, results(f.coordinatorOf(get).index), usual.index)
		})
	}
}

func TestWritesDuringAStall(t *testing.T) {
	for properties, wantStalled := range map[string]int{`n:3`: 1, `n:3 last_write_wins:true`: 10} {
		with(t, 3, func(t *testing.T, f *cluster) {
			c := f.informed(t, properties, nil)
			defer c.Close()
			put := putter(t, c, 1)
			f.preferredBy(t, c)
			preferred := f.coordinatorOf(put)
			preferred.stallFor(stall)
			getter(t, c)("hedged")
			time.Sleep(stall)

			preferred.stallFor(stall)
			var puts sync.WaitGroup
			byMember, _ := f.spread(10, func(key string) {
				puts.Go(func() { put(key) })
				time.Sleep(5 * time.Millisecond)
			})
			puts.Wait()
			same(t, results(byMember[preferred.index], byMember[0]+byMember[1]+byMember[2]), wantStalled, 10)
		})
	}
}

func TestLastWriteWinsStaysWithAStalledMember(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.informed(t, `n:3 last_write_wins:true`, nil)
		defer c.Close()
		preferred := f.preferredBy(t, c)
		preferred.stallFor(stall)
		getter(t, c)("hedged")
		same(t, results(f.coordinatorOf(putter(t, c, 1)).index), preferred.index)
	})
}

func TestEarlyHedgesNeedABudget(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.informed(t, `n:3`, func(c *client.Config) { c.HedgeShare = 0 })
		defer c.Close()
		preferred := f.preferredBy(t, c)
		preferred.stallFor(stall)
		same(t, results(f.coordinatorOf(getter(t, c)).index), preferred.index)
	})
}

func TestHedgesStopWhenAllMembersAreSlow(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.informed(t, `n:3`, nil)
		defer c.Close()
		f.preferredBy(t, c)
		f.setHook(after(stall/2, `get{}`))
		f.spread(150, getter(t, c))
		byMember, _ := f.spread(50, getter(t, c))
		slices.Sort(byMember)
		same(t, results(byMember), []int{0, 0, 50})
	})
}

func TestStallEndsAlthoughTheAnswerNeverComes(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.informed(t, `n:3`, nil)
		defer c.Close()
		preferred := f.preferredBy(t, c)
		preferred.setHook(after(time.Hour, `get{}`))
		getter(t, c)("unanswered")
		preferred.setHook(nil)
		time.Sleep(time.Second)
		getter(t, c)("starts a probe")
		time.Sleep(time.Millisecond)
		same(t, results(f.preferredBy(t, c).index), preferred.index)
	})
}
