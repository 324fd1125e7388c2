package sim

import (
	"slices"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// removableCounters is the number of counters that all sites increment and remove. They come after
// those of counting.go, which only the home increments.
const removableCounters = 5

// contestedCounters is the number of further counters. Each is removed only once, because a second
// removal would hide that the first was undone.
const contestedCounters = 24

func siteCounters() []replica.Key {
	keys := make([]replica.Key, counters+removableCounters+contestedCounters)
	for i := range keys {
		keys[i] = counterKey(i)
	}
	return keys
}

// counterRemoval is the acknowledged removal of a counter that had the given sum.
type counterRemoval struct {
	key   replica.Key
	at    *world
	began time.Time
	sum   crdt.Sum
}

func (f *federation) runCounters() {
	f.home().runCounting()
	f.every(time.Second, func() {
		w, k := f.anySite(), counterKey(counters+f.rng.IntN(removableCounters))
		switch {
		case w.healed:
		case f.rng.IntN(3) == 0:
			f.removeCounter(w, k)
		default:
			w.incrementAnyhow(k)
		}
	})
	f.every(3*time.Second, f.countAwayFromHome)
	for i := range contestedCounters {
		k := counterKey(counters + removableCounters + i)
		adder := f.sites[i%len(f.sites)]
		remover := f.sites[(i+1)%len(f.sites)]
		f.after(time.Second, func() { adder.incrementAnyhow(k) })
		f.after(time.Duration(3+i)*time.Second, func() {
			f.removeCounter(remover, k)
			adder.incrementAnyhow(k)
		})
	}
}

// incrementAnyhow adds one to a counter, and does not care whether that succeeds.
func (w *world) incrementAnyhow(k replica.Key) {
	write := replica.Write{
		Key:     k,
		Change:  crdt.Increment,
		Value:   crdt.AppendDelta(nil, 1),
		Request: w.newRequestID(),
		Options: majority,
	}
	w.attemptWrite(write, func(quorum.Result) {})
}

func (f *federation) removeCounter(w *world, k replica.Key) {
	began := f.now
	w.get(k, func(read quorum.Result) {
		sum, err := crdt.SumOf(read.Object.Siblings)
		if read.Err != nil || err != nil || !read.Object.Live() {
			return
		}
		write := replica.Write{
			Key:     k,
			Delete:  true,
			Change:  crdt.Increment,
			Context: read.Context,
			Value:   sum.Append(nil),
			Request: w.newRequestID(),
			Options: majority,
		}
		w.attemptWrite(write, func(r quorum.Result) {
			if r.Err == nil {
				f.reach("sites: counter removed")
				f.removed = append(f.removed, counterRemoval{k, w, began, sum})
			}
		})
	})
}

// countAwayFromHome tries an exactly-once increment at a site that is not the home. If it is
// acknowledged, it has to count.
func (f *federation) countAwayFromHome() {
	w := f.sites[1]
	k := counterKey(0)
	counts := &f.home().counted[0]
	if w.healed {
		return
	}
	id := w.newRequestID()
	k.Key += string(crdt.Record(id).Append(nil))
	write := replica.Write{
		Key:     k,
		Change:  crdt.Assign,
		Value:   crdt.AppendDelta(nil, 1),
		Request: id,
		Once:    true,
		Options: majority,
	}
	w.attemptWrite(write, func(r quorum.Result) {
		if r.Err == nil {
			counts.begun++
			counts.acknowledged++
		}
	})
}

// finalCounters checks that every site has the home's counts, and that no removed increment is counted.
func (f *federation) finalCounters() {
	for _, w := range f.sites {
		w.counted = f.home().counted
		w.finalCounts()
		for _, r := range f.removed {
			w.get(r.key, func(read quorum.Result) {
				if f.isLasting(r.at, r.began) && r.isUndoneIn(read.Object) {
					w.check.violate("site %s counts increments of %q again that site %s had removed",
						w.site, r.key.Key, r.at.site)
				}
			})
		}
		w.drain()
	}
}

func (r counterRemoval) isUndoneIn(o causal.Object) bool {
	sum, _ := crdt.SumOf(o.Siblings) // the vnodes have encoded it
	return slices.ContainsFunc(sum, func(now crdt.Tally) bool {
		return slices.ContainsFunc(r.sum, func(then crdt.Tally) bool {
			return now.Actor == then.Actor && now.From == then.From && now.RemovedAt < then.At
		})
	})
}
