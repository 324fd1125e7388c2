package entity

import (
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/exempt"
)

// ofTimer has the exemptions of a wake-up's writes.
const ofTimer = exempt.RequestRate

// hasExemptions checks the exemptions of each write of an entity's record so far.
func (w *world) hasExemptions(key string, want ...exempt.Limits) {
	w.t.Helper()
	var got []exempt.Limits
	w.locked(func() {
		for _, o := range w.ops {
			if o.name == "put" && o.place == at(key) {
				got = append(got, o.exemptions)
			}
		}
	})
	if !slices.Equal(got, want) {
		w.t.Errorf("the writes of entity %s have the exemptions %v, want %v", key, got, want)
	}
}

// In a backlog all timers are overdue, so each stores an attempt before it stores its outcome.
func TestBothWritesOfAnOverdueTimerAreExemptFromTheRate(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "in -1m t", "")
		w.pass(time.Second)
		w.hasNotes("k", "t")
		w.hasExemptions("k", 0, ofTimer, ofTimer) // the first write is that of the call
	})
}

// Timers can send messages faster than a request_rate lets them arrive. That must not get clients refused.
func TestMessagesHaveABalanceOfTheirOwn(t *testing.T) {
	withMessages(t, func(w *world) {
		senders := []string{"a", "b", "c"}
		w.setFaults(func(op) fault { return fault{delay: 10 * time.Millisecond} }) // so that deliveries share a write
		var calls sync.WaitGroup
		for _, key := range senders {
			calls.Go(func() { w.do(key, "send to "+key, "") })
		}
		calls.Wait()
		w.hasDrained("a", "b", "c", "to")
		w.locked(func() {
			shared := make(map[string]int)
			for _, o := range w.ops {
				if o.place == at(o.key) && !o.exemptions.Has(exempt.RequestRate) {
					shared[o.key]++
				}
			}
			if want := map[string]int{"a": 2, "b": 2, "c": 2}; !maps.Equal(shared, want) { // each call reads and writes
				t.Errorf("requests that use the balance of clients: %v, want %v", shared, want)
			}
		})
	})
}

// quotaForAll is a quota that covers every bucket.
type quotaForAll struct{}

func (quotaForAll) Covers(_, _ string) bool       { return true }
func (quotaForAll) MakesRoom(_, _, _ string) bool { return true }

func TestATimerThatAddsNoDataIsExemptFromQuotaAndRate(t *testing.T) {
	withMember(t, func(w *world) {
		w.members[0].Load().quotas = quotaForAll{}
		w.do("k", "in 1s t:delete", "")
		w.pass(2 * time.Second)
		w.hasExemptions("k", 0, exempt.Quotas|ofTimer)
	})
}
