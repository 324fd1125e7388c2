package feed

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/clock"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// The tests in this file are about time, so they run on a fake clock and a fake store. Those in cluster_test.go have members.

var testSource = Source{Type: "t", Feed: replica.Feed{ID: 1, Retention: time.Hour}, Partitions: 64}

// store has the strict keys of groups, and a feed in which each change is of a new key. Position.Last counts the changes.
type store struct {
	mu      sync.Mutex
	values  map[replica.Key][]byte
	version map[replica.Key]uint64
	written [64]uint64 // by partition
	pages   int        // how many were asked for
}

func newStore() *store {
	return &store{values: make(map[replica.Key][]byte), version: make(map[replica.Key]uint64)}
}

// change makes n changes in each partition.
func (s *store) change(n uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range s.written {
		s.written[p] += n
	}
}

func (s *store) pagesAsked() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pages
}

// streamOf is a reader with a member of its own. It implements Backend and Sink.
type streamOf struct {
	*store
	perChange time.Duration // how long the reader takes
	stop      context.CancelFunc
	ended     chan error

	// The store's mutex guards these.
	isCut      bool                       // the member reaches no other
	failure    map[ring.PartitionID]error // of the requests for pages
	unreadable replica.Key                // can't be read, if it is set
	got        map[string]int
	largest    int // batch
	caughtUp   bool
}

// follow starts a reader. It is in a group unless group is empty. Prepare may change the reader first.
func (s *store) follow(t *testing.T, source Source, group string, prepare func(*streamOf)) *streamOf {
	r := &streamOf{store: s, ended: make(chan error, 1), got: make(map[string]int)}
	if prepare != nil {
		prepare(r)
	}
	ctx, stop := context.WithCancel(t.Context())
	r.stop = stop
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if group == "" {
			r.ended <- Follow(ctx, r, source, nil, r)
		} else {
			r.ended <- FollowInGroup(ctx, r, source, group, r)
		}
	})
	synctest.Wait()
	return r
}

var errCut = replica.Errorf(replica.KindUnavailable, "cut off")

func (r *streamOf) cut() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isCut = true
}

func (r *streamOf) FeedType(context.Context, string) (replica.BucketType, error) {
	return replica.BucketType{}, nil
}

func (r *streamOf) Changes(_ context.Context, p ring.PartitionID, ask replica.Changes) (page quorum.Changes, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pages++; r.isCut {
		return page, errCut
	}
	at := ask.From.Last.Counter
	if ask.Now {
		at = r.written[p]
	}
	for ; at < r.written[p] && len(page.Changes) < 64; at++ {
		page.Changes = append(page.Changes, replica.Change{Key: replica.Key{Key: fmt.Sprint(p, "/", at)}})
	}
	if page.Next.At, page.Next.Last.Counter = time.Now().UnixMilli(), at; at < r.written[p] {
		page.Next.Pass.Began = page.Next.At
	}
	return page, r.failure[p]
}

func (r *streamOf) Get(_ context.Context, g replica.Get) (result quorum.Result, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isCut || g.Key == r.unreadable {
		return result, errCut
	}
	if value := r.values[g.Key]; value != nil {
		result.Object.Siblings = []causal.Sibling{{Value: value}}
		result.Context.Seen = causal.Vector{{Actor: 1, Counter: r.version[g.Key]}}
	}
	return result, nil
}

func (r *streamOf) Write(_ context.Context, w replica.Write) (quorum.Result, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.isCut:
		return quorum.Result{}, errCut
	case w.IfAbsent && r.values[w.Key] != nil, w.IfMatch && w.Context.Seen.Get(1) != r.version[w.Key]:
		return quorum.Result{}, replica.Errorf(replica.KindPrecondition, "changed")
	}
	r.values[w.Key] = w.Value
	r.version[w.Key]++
	return quorum.Result{}, nil
}

func (r *streamOf) Check() error { return nil }

func (r *streamOf) Send(ctx context.Context, b Batch) error {
	if !clock.Sleep(ctx, time.Duration(len(b.Changes))*r.perChange) {
		return context.Cause(ctx)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range b.Changes {
		r.got[c.Key.Key]++
	}
	r.largest, r.caughtUp = max(r.largest, len(b.Changes)), b.CaughtUp
	return nil
}

func (r *streamOf) hasCaughtUp() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.caughtUp
}

// handled returns how many changes the readers have handled, and how many of them were repetitions.
func handled(readers ...*streamOf) (all, repeated int) {
	readers[0].mu.Lock()
	defer readers[0].mu.Unlock()
	distinct := make(map[string]bool)
	for _, r := range readers {
		for key, n := range r.got {
			all, distinct[key] = all+n, true
		}
	}
	return all, all - len(distinct)
}

func wantHandledOnce(t *testing.T, want int, readers ...*streamOf) {
	t.Helper()
	if all, repeated := handled(readers...); all != want || repeated > 0 {
		t.Errorf("%d changes were handled, %d of them again; want %d", all, repeated, want)
	}
}

func TestStuckReaderCostsABoundedNumberOfPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		s.change(10_000)
		s.follow(t, testSource, "", func(r *streamOf) { r.perChange = time.Hour })
		time.Sleep(time.Hour)
		if n := s.pagesAsked(); n > pagesAtOnce+batchChanges/64 {
			t.Errorf("%d pages were read", n)
		}
	})
}

func TestIdleReaderPollsSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		r := s.follow(t, testSource, "", nil)
		time.Sleep(10 * time.Second)
		if rounds := s.pagesAsked() / testSource.Partitions; rounds > 45 || !r.hasCaughtUp() {
			t.Errorf("%d rounds, caught up: %v", rounds, r.hasCaughtUp())
		}
		s.change(1)
		time.Sleep(idlePollEvery + time.Millisecond)
		wantHandledOnce(t, 64, r)
	})
}

func TestFailingPartitionEndsTheStream(t *testing.T) {
	for kind, after := range map[replica.Kind]time.Duration{replica.KindUnavailable: failingMax, replica.KindPrecondition: 0} {
		synctest.Test(t, func(t *testing.T) {
			s, began := newStore(), time.Now()
			s.change(100)
			r := s.follow(t, testSource, "", func(r *streamOf) { r.failure = map[ring.PartitionID]error{5: replica.Errorf(kind, "no")} })
			err := <-r.ended
			if took := time.Since(began); replica.KindOf(err) != kind || took < after || took > after+time.Second || r.hasCaughtUp() {
				t.Errorf("after %v: %v; caught up: %v", took, err, r.hasCaughtUp())
			}
			if after > 0 {
				wantHandledOnce(t, 63*100, r)
			}
		})
	}
}

func TestReadersJoinAndLeaveWithoutRepetitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		changeFor5s := func() {
			for range 10 {
				s.change(1)
				time.Sleep(510 * time.Millisecond)
			}
		}
		var readers []*streamOf
		for range 3 {
			readers = append(readers, s.follow(t, testSource, "g", nil))
			changeFor5s()
		}
		for _, r := range readers[:2] {
			r.stop()
			changeFor5s()
		}
		wantHandledOnce(t, 50*64, readers...)
		if all, _ := handled(readers[1]); all < 10*64/3 {
			t.Errorf("the second reader has handled %d changes", all)
		}
	})
}

func TestReaderTakesOverFromOneWhoseMemberIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		first := s.follow(t, testSource, "g", nil)
		s.change(1)
		time.Sleep(2 * storeEvery)
		first.cut()
		s.change(1)
		second := s.follow(t, testSource, "g", nil)
		time.Sleep(seatLease - time.Second)
		if len(first.ended) == 0 || second.hasCaughtUp() {
			t.Errorf("the first reader has ended: %v; the second has caught up without partitions: %v", len(first.ended) > 0, second.hasCaughtUp())
		}
		wantHandledOnce(t, 0, second)
		time.Sleep(4 * time.Second)
		wantHandledOnce(t, 2*64, first, second)
		if !second.hasCaughtUp() {
			t.Error("the second reader has not caught up")
		}
	})
}

// The new reader gets its share at once. But that share is too small, because it counts the dead reader.
func TestReaderHasNotCaughtUpWhileADeadOneHoldsPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		dead, leaving := s.follow(t, testSource, "g", nil), s.follow(t, testSource, "g", nil)
		time.Sleep(5 * beatEvery)
		dead.cut()
		leaving.stop()
		<-leaving.ended
		s.change(1)
		r := s.follow(t, testSource, "g", nil)
		for began := time.Now(); time.Since(began) < seatLease; time.Sleep(pollEvery / 4) {
			if r.hasCaughtUp() {
				t.Fatalf("the reader has caught up after %v", time.Since(began))
			}
		}
		wantHandledOnce(t, 32, r)
		time.Sleep(3 * beatEvery)
		wantHandledOnce(t, 64, r)
		if !r.hasCaughtUp() {
			t.Error("the reader has not caught up after the lease")
		}
	})
}

func TestGroupGoesOnWhileOnePositionCannotBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		s.change(1)
		first := s.follow(t, testSource, "g", nil)
		time.Sleep(time.Second)
		first.stop()
		<-first.ended
		s.change(1)
		second := s.follow(t, testSource, "g", func(r *streamOf) { r.unreadable = newGroupKeys(r, testSource, "g").key(5) })
		time.Sleep(failingMax / 2)
		wantHandledOnce(t, 63, second)
		if second.hasCaughtUp() {
			t.Error("the reader has caught up without one partition")
		}
		s.mu.Lock()
		second.unreadable = replica.Key{}
		s.mu.Unlock()
		time.Sleep(time.Second)
		wantHandledOnce(t, 2*64, first, second)
		if !second.hasCaughtUp() {
			t.Error("the reader has not caught up")
		}
	})
}

// A round of the slow reader takes more than an hour.
func TestSlowReaderSharesAndStoresWithinARound(t *testing.T) {
	const perBatch = batchChanges * time.Second
	begin := func(t *testing.T) (*store, *streamOf) {
		s := newStore()
		s.change(64)
		return s, s.follow(t, testSource, "g", func(r *streamOf) { r.perChange = time.Second })
	}
	synctest.Test(t, func(t *testing.T) {
		s, slow := begin(t)
		second := s.follow(t, testSource, "g", nil)
		time.Sleep(6 * perBatch)
		if all, _ := handled(second); all != 32*64 {
			t.Errorf("the second reader has handled %d changes", all)
		}
		slow.stop()
		if <-slow.ended; time.Duration(slow.largest)*time.Second > 5*time.Minute {
			t.Errorf("a batch has %d changes", slow.largest)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		s, slow := begin(t)
		time.Sleep(2*perBatch + time.Second)
		slow.cut()
		second := s.follow(t, testSource, "g", nil)
		time.Sleep(2 * seatLease)
		wantHandledOnce(t, 64*64, slow, second)
	})
}

func TestFirstReaderDecidesWhereAGroupBegins(t *testing.T) {
	for firstFromNow, want := range map[bool]int{true: 64, false: 2 * 64} {
		synctest.Test(t, func(t *testing.T) {
			s, source := newStore(), testSource
			s.change(1)
			source.FromNow = firstFromNow
			first := s.follow(t, source, "g", func(r *streamOf) { r.perChange = time.Hour })
			first.stop()
			<-first.ended
			s.change(1)
			source.FromNow = !firstFromNow
			second := s.follow(t, source, "g", nil)
			time.Sleep(time.Second)
			wantHandledOnce(t, want, second)
		})
	}
}

func TestDeleteGroupFindsOutWhetherAReaderLives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		r, admin := s.follow(t, testSource, "g", nil), &streamOf{store: s}
		if _, err := DeleteGroup(t.Context(), admin, testSource, "g"); replica.KindOf(err) != replica.KindPrecondition {
			t.Errorf("with a reader: %v", err)
		}
		r.cut()
		for _, want := range []bool{true, false} {
			if found, err := DeleteGroup(t.Context(), admin, testSource, "g"); found != want || err != nil {
				t.Errorf("got %v, %v; want %v", found, err, want)
			}
		}
		<-r.ended
		for k, value := range s.values {
			if value != nil {
				t.Errorf("%v is left", k)
			}
		}
	})
}
