package feed

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// alone starts a reader outside a group. The map has the last position that it has got for each partition.
func (b bench) alone(fromNow bool, from map[ring.PartitionID]replica.Position, prepare ...func(*streamOf)) (*streamOf, map[ring.PartitionID]replica.Position) {
	positions := make(map[ring.PartitionID]replica.Position)
	return b.join(named(""), fromNow, append(prepare, func(r *streamOf) {
		r.from, r.onBatch = maps.Clone(from), func(batch Batch) { maps.Copy(positions, batch.Positions) }
	})...), positions
}

func TestReaderBeginsWhereItIsTold(t *testing.T) {
	onBench(t, "", func(b bench) {
		gets := func(fromNow bool, from map[ring.PartitionID]replica.Position, want int) map[ring.PartitionID]replica.Position {
			b.Helper()
			r, positions := b.alone(fromNow, from)
			b.must(r.finish(b.T))
			wantHandledOnce(b.T, want, r)
			return positions
		}
		b.change(1)
		now := gets(true, nil, 0)
		b.change(2)
		gets(false, now, 8*2)
		gets(true, now, 8*2)
		delete(now, 5)
		gets(false, now, 7*2+3)
		gets(true, now, 7*2)

		r, positions := b.alone(true, nil, func(r *streamOf) { r.failure = map[ring.PartitionID]error{5: errCut} })
		if err := r.finish(b.T); replica.KindOf(err) != replica.KindUnavailable || len(positions) > 0 {
			b.Errorf("without the present position of one partition, the reader gets %v, %v", positions, err)
		}
	})
}

// A pass that was in progress ends at what the owner had when it began, perhaps long ago.
func TestReaderHasNotCaughtUpWhenAnOldPassEnds(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.change(1)
		var caughtUp []bool
		r := b.join(named(""), false, func(r *streamOf) {
			r.from = map[ring.PartitionID]replica.Position{3: {Pass: replica.Pass{Began: 1}}}
			r.onBatch = func(batch Batch) { caughtUp = append(caughtUp, batch.CaughtUp) }
		})
		if caughtUp[0] {
			b.Error("the reader has caught up after one round")
		}
		b.must(r.finish(b.T))
	})
}

func TestReaderHasNotCaughtUpDuringAPass(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.change(3 * 64)
		began := time.Now()
		r, _ := b.alone(false, nil)
		if !r.hasCaughtUp() || time.Since(began) > 0 {
			b.Error("the reader pauses although changes wait")
		}
		wantHandledOnce(b.T, 8*3*64, r)
	})
}

func TestBatchesAreBoundedInBytes(t *testing.T) {
	third := strings.Repeat("x", batchBytes/3-1000)
	ofSize := func(n int) causal.Sibling { return causal.Sibling{Value: make([]byte, n), ValueSize: n} }
	for name, c := range map[string]struct {
		sibling causal.Sibling
		want    []int
	}{
		"small values":        {ofSize(100), []int{8}},
		"large values":        {ofSize(len(third)), []int{3, 3, 2}},
		"large metadata":      {causal.Sibling{Meta: []causal.Meta{{Key: "k", Value: third}}}, []int{3, 3, 2}},
		"larger than a batch": {ofSize(2 * batchBytes), slices.Repeat([]int{1}, 8)},
	} {
		onBench(t, name, func(b bench) {
			b.object.Siblings = []causal.Sibling{c.sibling}
			b.change(1)
			r, _ := b.alone(false, nil)
			if b.must(r.finish(b.T)); !slices.Equal(r.batches, c.want) {
				b.Errorf("the batches have %v changes, want %v", r.batches, c.want)
			}
		})
	}
}

func TestIdleReaderGetsYoungerPositionsNowAndThen(t *testing.T) {
	for retention, every := range map[time.Duration]time.Duration{24 * time.Hour: 4 * time.Minute, 64 * time.Second: 4 * time.Second} {
		onBench(t, retention.String(), func(b bench) {
			b.setFeed("t", replica.Feed{ID: 1, Retention: retention})
			r, positions := b.alone(false, nil)
			time.Sleep(3*every + time.Second)
			b.must(r.finish(b.T))
			if age := time.Since(time.UnixMilli(positions[7].At)); len(r.batches) != 4 || age > every {
				b.Errorf("%d batches; the last position is %v old", len(r.batches), age)
			}
		})
	}
}

func TestNothingIsSentWithoutAGrant(t *testing.T) {
	denial := replica.Errorf(replica.KindDenied, "no grant")
	for _, group := range []string{"", "g"} {
		onBench(t, "within a round, group "+group, func(b bench) {
			b.change(64)
			r := b.join(named(group), false, func(r *streamOf) { r.onBatch = func(Batch) { r.denial = denial } })
			if err := r.finish(b.T); err != error(denial) || len(r.batches) != 1 {
				b.Errorf("after %d batches: %v", len(r.batches), err)
			}
		})
		onBench(t, "idle, group "+group, func(b bench) {
			r, began := b.join(named(group), false), time.Now()
			b.locked(func() { r.denial = denial })
			if err := <-r.ended; err != error(denial) || time.Since(began) > time.Second {
				b.Errorf("after %v: %v", time.Since(began), err)
			}
		})
	}
}

// An attempt that fails now and then must not add up to the time after which a stream ends.
func TestFailuresAreForgottenAfterASuccess(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.gets(shop, 0)
		isFailing := false
		r := b.join(shop, true, func(r *streamOf) {
			r.fate = func(request string) (f injectedFault) {
				if isFailing && (request == "get g/7" || request == "changes 0") {
					f.err = errCut
				}
				return f
			}
		})
		for range 2 {
			other := b.join(shop, true)
			time.Sleep(2 * failingMax)
			b.locked(func() { isFailing = true })
			b.change(1)
			other.stop()
			time.Sleep(failingMax / 2)
			b.locked(func() { isFailing = false })
			time.Sleep(time.Second)
		}
		if len(r.ended) > 0 {
			b.Error(<-r.ended)
		}
	})
}

func TestBusyGroupMakesFewRequests(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.gets(shop, 0)
		counts, ids := make(map[string]int), make(map[causal.RequestID]bool)
		b.onWrite = func(w replica.Write) {
			if ids[w.Request] {
				b.Errorf("two writes have the request id %v", w.Request)
			}
			ids[w.Request] = true
		}
		r := b.join(shop, true, func(r *streamOf) {
			r.fate = func(request string) injectedFault { counts[request]++; return injectedFault{} }
		})
		for range 40 {
			b.change(1)
			time.Sleep(500 * time.Millisecond)
		}
		time.Sleep(20 * time.Second)
		b.must(r.finish(b.T))
		if counts["write g/3"] > 5 || counts["get groups/t"] > 9 || counts["write g/readers"] > 42 {
			b.Errorf("within 40 s: %v", counts)
		}
	})
}

func TestReadersThatAreAliveCatchUpTogether(t *testing.T) {
	onBench(t, "", func(b bench) {
		first, second := b.join(shop, true), b.join(shop, true)
		time.Sleep(4 * heartbeatEvery)
		if !first.hasCaughtUp() || !second.hasCaughtUp() {
			b.Errorf("caught up: %v, %v", first.hasCaughtUp(), second.hasCaughtUp())
		}
	})
}
