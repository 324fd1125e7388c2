package request

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

// Owner 2 brings back the first state of owner 0's tally. Only an expired sibling has the later state.
func TestClearedCountIsNotSubtractedTwice(t *testing.T) {
	w := newWriter(t, crdt.Counter, time.Minute)
	w.update(increment(1))
	w.update(clearAll())
	w.via(0, 2).update(increment(487))
	w.update(clearAll())
	w.update(increment(2))
	w.wait(2 * time.Minute)
	w.via(2, nobody).update(increment(501))
	w.wantEverywhere("=501")
	w.via(0, nobody).update(increment(503))
	w.wantEverywhere("=1004")
}

// Owner 0 forgets its increment of 487 when that expires. Owner 2 still has it, and records it in a later clear.
func TestExpiredCountIsNotSubtracted(t *testing.T) {
	for name, forget := range map[string]func(*writer){
		"by an increment": func(*writer) {},
		"by the sweep":    func(w *writer) { w.sweep() },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWriter(t, crdt.Counter, time.Minute)
			w.update(increment(1))
			w.update(clearAll())
			w.update(increment(487))
			w.wait(2 * time.Minute)
			forget(w.via(1, 2))
			w.update(increment(2))
			w.update(clearAll())
			w.via(2, 0).update(clearAll())
			w.via(0, nobody).update(increment(503))
			w.wantEverywhere("=503")
		})
	}
}

// The second increment prolongs the first without containing it, and owner 2 can't learn of that.
func TestFailedReadLosesNoProlongedCount(t *testing.T) {
	w := newWriter(t, crdt.Counter, time.Minute)
	w.via(2, 0).update(increment(487))
	w.wait(40 * time.Second)
	w.via(0, 2).update(increment(14))
	w.wait(40 * time.Second)
	w.losesReads = true
	w.via(2, nobody).update(increment(503))
	w.wantEverywhere("=1004")
}

func TestExpiringCounterStaysSmall(t *testing.T) {
	for name, between := range map[string]func(*writer){
		"clears":   func(w *writer) { w.update(clearAll()) },
		"expiries": func(w *writer) { w.wait(2 * time.Minute) },
		"expiries without a majority read": func(w *writer) {
			w.losesReads = true
			w.wait(2 * time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWriter(t, crdt.Counter, time.Minute)
			w.update(increment(1))
			w.update(clearAll())
			sizeAfter := func(rounds int) replica.Size {
				for i := range rounds {
					w.via(i%3, nobody).update(increment(1))
					between(w)
				}
				key := replica.Key{Type: replica.DefaultBucketType, Bucket: "b", Key: string(crdt.AppendObject(nil, "k"))}
				return replica.SizeOf(must(w.Get(t.Context(), replica.Get{Key: key, Options: replica.Options{R: 1}})).Object)
			}
			early := sizeAfter(15)
			equal(t, "the counter is stored", early.Siblings > 0, true)
			equal(t, "its size later", sizeAfter(30), early)
		})
	}
}
