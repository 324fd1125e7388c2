package feed

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestStuckReaderCostsABoundedNumberOfPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		s.change(10_000)
		s.follow(t, testSource, "", func(r *streamOf) { r.perChange = time.Hour })
		time.Sleep(time.Hour)
		if n := s.pagesAsked(); n > readerPagesMax+batchChanges/64 {
			t.Errorf("%d pages were read", n)
		}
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
		time.Sleep(leaseTTL - time.Second)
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
		time.Sleep(5 * heartbeatEvery)
		dead.cut()
		leaving.stop()
		<-leaving.ended
		s.change(1)
		r := s.follow(t, testSource, "g", nil)
		for began := time.Now(); time.Since(began) < leaseTTL; time.Sleep(lookEvery / 4) {
			if r.hasCaughtUp() {
				t.Fatalf("the reader has caught up after %v", time.Since(began))
			}
		}
		wantHandledOnce(t, 32, r)
		time.Sleep(3 * heartbeatEvery)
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
		second := s.follow(t, testSource, "g", func(r *streamOf) { r.unreadable = s.keysOf(t, "g").key(5).name() })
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
	begin := func(t *testing.T) (*store, *streamOf) {
		s := newStore()
		s.change(64)
		return s, s.follow(t, testSource, "g", func(r *streamOf) { r.perChange = time.Second })
	}
	synctest.Test(t, func(t *testing.T) {
		s, _ := begin(t)
		second := s.follow(t, testSource, "g", nil)
		time.Sleep((readerPagesMax + 2) * 64 * time.Second)
		if all, _ := handled(second); all != 32*64 {
			t.Errorf("the second reader has handled %d changes", all)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		s, slow := begin(t)
		time.Sleep(10 * time.Minute)
		slow.cut()
		second := s.follow(t, testSource, "g", nil)
		time.Sleep(2 * leaseTTL)
		if all, repeated := handled(slow, second); all-repeated != 64*64 || repeated >= 64 {
			t.Errorf("%d changes were handled, %d of them again", all, repeated)
		}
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
