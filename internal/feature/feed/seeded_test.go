package feed

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
)

var seeds = flag.Int("feed.seeds", 6, "how many seeds TestGroupsUnderFaults tries")

// TestGroupsUnderFaults runs two groups of the same name while requests fail, readers come and go, members are cut off,
// and the feed is switched off or restored. The seed decides all of that, and the delay of each request. To
// repeat a run, name it with -run.
func TestGroupsUnderFaults(t *testing.T) {
	for seed := range uint64(*seeds) {
		onBench(t, fmt.Sprint("seed ", seed), func(b bench) {
			w := &faultyWorld{bench: b, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), isFaulty: true}
			w.run()
		})
	}
}

type faultyWorld struct {
	bench
	seed     uint64
	random   *rand.Rand
	groups   []*ledger
	streams  int  // how many were begun
	isFaulty bool // guarded by the store's lock
}

// ledger is what a group has been told since it last began anew. The store's lock guards it.
type ledger struct {
	id      GroupID
	readers []*streamOf
	// next is, for each partition, the first change that the group has not handled.
	next [8]uint64
	// isLost says that the group has lost its positions.
	isLost bool
}

func (w *faultyWorld) run() {
	w.groups = []*ledger{{id: shop}, {id: inBucket("other")}}
	w.onWrite = w.checkWrite
	if w.seed%2 == 1 {
		w.leaveOldGroup()
	}
	for range 120 {
		w.act(w.groups[w.random.IntN(len(w.groups))])
		time.Sleep(time.Duration(w.random.Int64N(int64(2 * time.Second))))
		w.collect()
	}
	w.locked(func() { w.isFaulty = false })
	for _, l := range w.groups {
		w.stopAll(l)
		if l.isLost {
			w.isRefused(l.id, "may have missed changes")
			w.beginAnew(l)
		}
		w.must(w.start(l).finish(w.T))
		if !slices.Equal(l.next[:], w.written) {
			w.Errorf("group %v has handled %v of %v changes", l.id, l.next, w.written)
		}
	}
}

func (w *faultyWorld) act(l *ledger) {
	switch dice := w.random.IntN(100); {
	case dice < 25 && len(l.readers) < 3:
		w.start(l)
	case dice < 33 && len(l.readers) > 0:
		l.readers[w.random.IntN(len(l.readers))].stop()
	case dice < 38 && len(l.readers) > 0:
		l.readers[w.random.IntN(len(l.readers))].cut()
	case dice == 98:
		w.lose(w.switchOffAndOn, w.groups...)
	case dice == 99:
		w.lose(func() {
			_, _, err := w.store.groups().RefuseRestored(w.Context(), RestoreInfo{Type: "t", ClusterID: fmt.Sprint(w.random.Uint64()), Groups: []GroupID{l.id}})
			w.must(err)
		}, l)
	case dice > 85 && l.isLost:
		w.beginAnew(l)
	default:
		w.change(w.random.Uint64N(40))
	}
}

// lose calls cause, by which groups lose their positions.
func (w *faultyWorld) lose(cause func(), groups ...*ledger) {
	for _, l := range groups {
		w.stopAll(l)
		if !l.isLost {
			isFaulty := w.isFaulty
			w.locked(func() { w.isFaulty = false })
			w.must(w.start(l).finish(w.T)) // so the group exists
			w.locked(func() { w.isFaulty, l.readers, l.isLost = isFaulty, nil, true })
		}
	}
	cause()
}

func (w *faultyWorld) beginAnew(l *ledger) {
	w.stopAll(l)
	member := &streamOf{store: w.store, fate: w.newFate()}
	for attempt := 0; ; attempt++ {
		_, err := member.groups().Delete(w.Context(), l.id, admin)
		if err == nil {
			break
		}
		if attempt > 100 {
			w.Fatal(err)
		}
	}
	w.locked(func() { l.next, l.isLost = [8]uint64{}, false })
}

func (w *faultyWorld) stopAll(l *ledger) {
	for _, r := range l.readers {
		r.stop()
		w.checkEnd(l, <-r.ended)
	}
	l.readers = nil
}

func (w *faultyWorld) collect() {
	for _, l := range w.groups {
		l.readers = slices.DeleteFunc(l.readers, func(r *streamOf) bool {
			hasEnded := len(r.ended) > 0
			if hasEnded {
				w.checkEnd(l, <-r.ended)
			}
			return hasEnded
		})
	}
}

// newFate returns the fates of one member's requests. They don't depend on the order in which its goroutines run.
func (w *faultyWorld) newFate() func(string) injectedFault {
	w.streams++
	stream, counts := w.streams, make(map[string]int)
	return func(request string) injectedFault {
		counts[request]++
		dice := xxhash.Sum64String(fmt.Sprint(w.seed, stream, request, counts[request]))
		f := injectedFault{delay: time.Duration(1 + dice>>32%uint64(50*time.Millisecond))}
		switch {
		case !w.isFaulty:
		case dice%200 < 2:
			f.err = errCut
		case dice%200 < 4:
			f.err, f.isApplied = replica.Errorf(replica.KindUnknown, "no answer"), true
		case dice%200 < 5:
			f.delay *= 100
		}
		return f
	}
}

func (w *faultyWorld) start(l *ledger) *streamOf {
	r := w.join(l.id, false, func(r *streamOf) {
		r.fate, r.perChange = w.newFate(), time.Duration(w.random.Int64N(int64(10*time.Millisecond)))
		r.onBatch = func(b Batch) { w.checkBatch(l, b) }
	})
	l.readers = append(l.readers, r)
	return r
}

// checkBatch checks that a group gets the changes of its own bucket without a gap, and none once it has lost its positions.
func (w *faultyWorld) checkBatch(l *ledger, b Batch) {
	if l.isLost {
		w.Errorf("group %v gets a batch, although it has lost its positions", l.id)
	}
	for _, c := range b.Changes {
		var p int
		var n uint64
		_, _ = fmt.Sscanf(c.Key.Key, "%d/%d", &p, &n)
		if c.Key.Bucket != l.id.Bucket || n > l.next[p] {
			w.Errorf("group %v gets %v, and has handled %d changes of that partition", l.id, c.Key, l.next[p])
		}
		l.next[p] = max(l.next[p], n+1)
	}
}

// checkWrite checks that no stored position is ahead of its group, and that no partition has two holders.
func (w *faultyWorld) checkWrite(write replica.Write) {
	set, name, ok := parseKey(write.Key.Bucket, write.Key.Key)
	if !ok || write.Delete {
		return
	}
	l := w.groups[slices.IndexFunc(w.groups, func(l *ledger) bool { return set.isOf(l.id.Bucket) })]
	if p, err := strconv.Atoi(name); err == nil {
		if at, err := replica.DecodePosition(write.Value); err != nil || at.Last.Counter > l.next[p] {
			w.Errorf("group %v stores %v, %v for partition %d, and has handled %d changes", l.id, at, err, p, l.next[p])
		}
		return
	}
	var isHeld [8]bool
	for _, s := range decodeRoster(write.Value).Readers {
		for _, p := range s.Partitions {
			if isHeld[p] {
				w.Errorf("partition %d has two holders: %s", p, write.Value)
			}
			isHeld[p] = true
		}
	}
}

// checkEnd checks that only a group that has lost its positions is refused.
func (w *faultyWorld) checkEnd(l *ledger, err error) {
	if !l.isLost && replica.KindOf(err) == replica.KindPrecondition {
		w.Errorf("group %v is refused: %v", l.id, err)
	}
}
