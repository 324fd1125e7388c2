package feed

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// pollerOf is a program that polls. Each of its requests reaches another member.
type pollerOf struct {
	*streamOf
	t *testing.T
	PollRequest
}

func (s *store) poller(t *testing.T, name string) *pollerOf {
	p := PollRequest{Join: Join{Source: smallSource, Group: "g"}, Reader: name, Lease: time.Minute}
	return &pollerOf{&streamOf{store: s, got: make(map[string]int)}, t, p}
}

// ask polls, and handles nothing.
func (p *pollerOf) ask() (PollResult, error) {
	return p.groups().Poll(p.t.Context(), p.PollRequest, p.Check)
}

// handle polls, and handles the batch.
func (p *pollerOf) handle() PollResult {
	p.t.Helper()
	got, err := p.ask()
	if err != nil {
		p.t.Fatal(err)
	}
	_ = p.Send(p.t.Context(), Batch{Changes: got.Changes})
	p.Receipt = got.Receipt
	return got
}

func (p *pollerOf) catchUp() {
	p.t.Helper()
	for range 100 {
		if p.handle().CaughtUp {
			return
		}
	}
	p.t.Fatal("the reader does not catch up")
}

func (p *pollerOf) leave() {
	p.t.Helper()
	if found, err := p.groups().Leave(p.t.Context(), p.id(), p.User, p.Reader, p.Receipt); !found || err != nil {
		p.t.Fatalf("leaving: %v, %v", found, err)
	}
}

func TestPollsHandleEachChangeOnceWhileAnswersAreLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		s.change(200)
		p := s.poller(t, "a")
		var receipts [][]byte
		for got := (PollResult{}); !got.CaughtUp; receipts = append(receipts, got.Receipt) {
			if _, err := p.ask(); err != nil {
				t.Fatal(err)
			}
			if got = p.handle(); len(got.Changes) >= batchChanges+64 || got.HasLapsed {
				t.Fatalf("a batch has %d changes; lapsed: %v", len(got.Changes), got.HasLapsed)
			}
		}
		p.handle()
		p.Receipt = receipts[0] // a late copy of an early request
		p.handle()
		p.leave()
		next := s.poller(t, "b")
		next.catchUp()
		wantHandledOnce(t, 8*200, p.streamOf, next.streamOf)
	})
}

func TestAPollKeepsItsLeaseWhileItsBatchIsPrepared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		s.change(10)
		waiting, other := s.poller(t, "waiting"), s.poller(t, "other")
		waiting.Lease = LeaseMin
		waiting.Prepare = func(context.Context, []replica.Change) error {
			time.Sleep(2 * LeaseMin)
			return nil
		}
		waiting.handle()
		other.handle() // removes lapsed leases
		waiting.Prepare = nil
		if waiting.handle().HasLapsed {
			t.Error("the lease has lapsed, although the reader has polled again at once")
		}
	})
}

func TestSlowPollersFinishABacklog(t *testing.T) {
	// Readers that are too slow for their first batch repeat it. A hand-over repeats nothing.
	for perChange, repeatsMax := range map[time.Duration]int{600 * time.Millisecond: 0, 5 * time.Second: 2 * 60} {
		synctest.Test(t, func(t *testing.T) {
			const changes = 8 * 100
			s := newSmallStore()
			s.change(100)
			a, b := s.poller(t, "a"), s.poller(t, "b")
			end := time.Now().Add(changes * perChange)
			var readers sync.WaitGroup
			for _, p := range []*pollerOf{a, b} {
				p.Wait = 10 * time.Second
				readers.Go(func() {
					for time.Now().Before(end) {
						time.Sleep(time.Duration(len(p.handle().Changes)) * perChange)
					}
				})
			}
			readers.Wait()
			if all, repeated := handled(a.streamOf, b.streamOf); all-repeated != changes || repeated > repeatsMax {
				t.Errorf("at %v each, %d deliveries have reached %d of %d changes", perChange, all, all-repeated, changes)
			}
		})
	}
}

func TestPausesBetweenPollsDontShrinkBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		s.change(1000)
		p := s.poller(t, "a")
		for range 3 {
			p.handle()
		}
		time.Sleep(2 * p.Lease)
		if n := len(p.handle().Changes); n != batchChanges {
			t.Errorf("the batch has %d changes", n)
		}
	})
}

func TestBatchesGrowAgainForAReaderWithAFixedCostPerBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		s.change(1000)
		p := s.poller(t, "a")
		p.handle()
		if n := len(p.lapse().Changes); n != 1 {
			t.Fatalf("the batch has %d changes", n)
		}
		n := 0
		for range 12 {
			time.Sleep(p.Lease / 3)
			n = len(p.handle().Changes)
		}
		if n < 60 {
			t.Errorf("the batch has %d changes", n)
		}
	})
}

func TestBatchesOfLargeValuesFitTheReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		s.object = causal.Object{Siblings: []causal.Sibling{{Value: make([]byte, 30_000), ValueSize: 30_000}}}
		s.change(1000)
		p := s.poller(t, "a")
		p.Lease = 20 * time.Second
		if n := len(p.handle().Changes); n != 20 {
			t.Errorf("the first batch has %d changes", n)
		}
		time.Sleep(3 * time.Second)
		if n := len(p.handle().Changes); n != batchBytes/30_000+1 {
			t.Errorf("the second batch has %d changes", n)
		}
	})
}

// lapse makes the reader poll an hour late, after another has had its partitions.
func (p *pollerOf) lapse() PollResult {
	p.t.Helper()
	time.Sleep(time.Hour)
	other := p.poller(p.t, "other")
	other.handle()
	other.leave()
	got := p.handle()
	if !got.HasLapsed {
		p.t.Fatal("the lease has not lapsed")
	}
	return got
}

func TestBatchesGrowAgainForAReaderThatPausesForMostOfItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		s.change(1000)
		p := s.poller(t, "a")
		p.handle()
		n := len(p.lapse().Changes)
		for range 10 {
			time.Sleep(p.Lease * 2 / 3)
			before := n
			if n = len(p.handle().Changes); n <= before {
				t.Fatalf("after a batch of %d changes comes one of %d", before, n)
			}
		}
	})
}

func TestLapseAfterAShortBatchShrinksBatchesByOneStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		p := s.poller(t, "a")
		p.catchUp()
		s.change(1)
		if got := p.handle(); !got.CaughtUp || len(got.Changes) == 0 {
			t.Fatalf("the batch has %d changes, and CaughtUp is %v", len(got.Changes), got.CaughtUp)
		}
		s.change(1000)
		if n := len(p.lapse().Changes); n != 60/batchGrowth {
			t.Errorf("the batch has %d changes", n)
		}
	})
}

func TestNeitherAFullPageNorASmallOneStarves(t *testing.T) {
	pages := make([]pageResult, 2)
	pages[0].Changes.Changes = make([]replica.Change, 1)
	pages[1].Changes.Changes = make([]replica.Change, 10)
	pages[1].partition = 1
	var served [2]int
	for range 100 {
		p := poller{groupReader: &groupReader{reader: &reader{changesMax: 10}}, stored: new(PositionTable), reached: map[ring.PartitionID]replica.Position{}}
		p.reader.limits.bytes = 1 << 20
		for _, page := range pages {
			_ = p.take(t.Context(), page, true)
		}
		for partition := range p.reached {
			served[partition]++
			if len(p.changes) != len(pages[partition].Changes.Changes) {
				t.Fatalf("a batch of %d changes advances partition %d", len(p.changes), partition)
			}
		}
	}
	if served[0] == 0 || served[1] == 0 {
		t.Errorf("the partitions were served %v times", served)
	}
}

func TestPollWaitsForAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		p := s.poller(t, "a")
		p.Wait = 20 * time.Second
		if began, got := time.Now(), p.handle(); !got.CaughtUp || time.Since(began).Truncate(time.Second) != p.Wait {
			t.Errorf("after %v: %+v", time.Since(began), got)
		}
		time.AfterFunc(5*time.Second, func() { s.change(1) })
		if began, got := time.Now(), p.handle(); len(got.Changes) == 0 || time.Since(began) > 6*time.Second {
			t.Errorf("after %v: %+v", time.Since(began), got)
		}
	})
}

func TestPollsAndStreamsShareAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		p := s.poller(t, "a")
		stream := s.follow(t, smallSource, "g", nil)
		p.catchUp()
		s.change(10)
		if n := len(p.handle().Changes); n != 40 {
			t.Errorf("the poll has %d of 80 changes", n)
		}
		time.Sleep(p.Lease - time.Second) // far longer than a stream may be silent
		p.catchUp()
		wantHandledOnce(t, 80, p.streamOf, stream)

		s.change(10)
		p.handle()
		time.Sleep(p.Lease + 5*time.Second)
		if all, _ := handled(stream); all != 40+80 || !p.handle().HasLapsed {
			t.Errorf("after the lease, the stream has %d changes, or the poll has not lapsed", all)
		}
	})
}

func TestPollsTakeOverFromDeadReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		dead := s.poller(t, "dead")
		stream := s.follow(t, smallSource, "g", nil)
		dead.catchUp()
		stream.cut()
		s.change(3)
		p := s.poller(t, "a")
		p.catchUp()
		wantHandledOnce(t, 8*3, p.streamOf)
	})
}

func TestOnlyTheLastPollOfAReaderGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		first, second := s.poller(t, "a"), s.poller(t, "a")
		first.Wait = 30 * time.Second
		time.AfterFunc(1500*time.Millisecond, func() { second.handle() })
		if _, err := first.ask(); replica.KindOf(err) != replica.KindUnavailable || !strings.Contains(err.Error(), "same name") {
			t.Error(err)
		}
	})
}

func TestReadersWithOneNameAreToldThatTheirReceiptsDontCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		s.change(1)
		first, second := s.poller(t, "a"), s.poller(t, "a")
		first.handle()
		second.handle()
		if _, err := first.ask(); err != nil { // this answer is lost
			t.Fatal(err)
		}
		if got := first.handle(); len(got.Changes) != 8 || !got.HasLapsed {
			t.Errorf("%d changes have come again; lapsed: %v", len(got.Changes), got.HasLapsed)
		}
	})
}

func TestAPollThatLeavesChangesHasNotCaughtUp(t *testing.T) {
	for name, burst := range map[string][]uint64{"more than a page": {100}, "more than a batch": {60, 60, 60, 60, 60, 60}} {
		synctest.Test(t, func(t *testing.T) {
			s := newSmallStore()
			p := s.poller(t, "a")
			p.Wait = 20 * time.Second
			time.AfterFunc(5*time.Second, func() {
				s.locked(func() { copy(s.written, burst) })
				s.change(0)
			})
			if got := p.handle(); got.CaughtUp {
				t.Errorf("%s: caught up after %d changes", name, len(got.Changes))
			}
		})
	}
}

// Each poll has time to load only a quarter of the positions, and finds changes in those partitions.
func TestSlowPollsGetToAllPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := smallSource
		source.Partitions = 4 * keyRequestsMax
		s := newStoreFor(source)
		p := s.poller(t, "a")
		p.Source = source
		p.fate = func(request string) (f injectedFault) {
			if strings.HasPrefix(request, "get g/") && request != "get g/"+rosterName {
				f.delay = heartbeatEvery * 2 / 3
			}
			return f
		}
		for partition, polls := 0, 0; partition < source.Partitions; {
			if p.got[fmt.Sprint(partition, "/0")] > 0 {
				partition++
				continue
			}
			if polls++; polls > 200 {
				t.Fatalf("partition %d is never read", partition)
			}
			s.change(1)
			p.handle()
		}
	})
}

// A user who may only read must not make the cluster store bytes of its choice, or make a group skip changes to come.
func TestAReceiptCantBeMadeWithoutTheClustersSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		p := s.poller(t, "a")
		p.handle()
		s.changeState(func(agreed *state.State) { agreed.Secret = []byte("another") })
		if _, err := p.ask(); replica.KindOf(err) != replica.KindInvalid {
			t.Errorf("with a receipt that was made with a wrong secret: %v", err)
		}
	})
}

func TestPollsAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		want := func(err error, kind replica.Kind, text string) {
			t.Helper()
			if replica.KindOf(err) != kind || !strings.Contains(fmt.Sprint(err), text) {
				t.Errorf("got %v, want %q", err, text)
			}
		}
		p, other := s.poller(t, "a"), s.poller(t, "b")
		p.handle()
		other.Receipt = p.Receipt
		_, err := other.ask()
		want(err, replica.KindInvalid, "another reader")

		_, err = s.groups().Delete(t.Context(), p.id(), User{})
		want(err, replica.KindPrecondition, "has readers")
		time.Sleep(smallSource.Feed.Retention + time.Second)
		_, err = p.ask()
		want(err, replica.KindPrecondition, "expired")
		if _, err = s.groups().Delete(t.Context(), p.id(), User{}); err != nil {
			t.Fatal(err)
		}
		_, err = p.ask()
		want(err, replica.KindPrecondition, "deleted")
		other.Receipt = nil
		other.handle()
		_, err = p.ask()
		want(err, replica.KindPrecondition, "deleted")
	})
}

// work handles the last batch for the given time, and renews the lease meanwhile, as the libraries do.
func (p *pollerOf) work(took time.Duration) {
	p.t.Helper()
	for every := p.Lease / 3; took > every; took -= every {
		time.Sleep(every)
		if ok, err := p.groups().Renew(p.t.Context(), p.id(), p.User, p.Reader, p.Receipt, p.Lease); !ok || err != nil {
			p.t.Fatalf("renewing: %v, %v", ok, err)
		}
	}
	time.Sleep(min(took, p.Lease/3))
}

func TestBatchesAreBackWithinAFewPollsAfterALateOne(t *testing.T) {
	renews := (*pollerOf).work
	pauses := func(_ *pollerOf, took time.Duration) { time.Sleep(took) }
	for name, c := range map[string]struct {
		lease, perBatch, perChange time.Duration
		spend                      func(*pollerOf, time.Duration)
		polls                      int
	}{
		"a third of the lease":      {time.Minute, 20 * time.Second, time.Millisecond, pauses, 6},
		"half of the lease":         {time.Minute, 30 * time.Second, 10 * time.Millisecond, pauses, 12},
		"half of a renewed lease":   {LeaseMin, 5 * time.Second, time.Millisecond, renews, 3},
		"most of a renewed lease":   {LeaseMin, 9 * time.Second, time.Millisecond, renews, 3},
		"six times a renewed lease": {LeaseMin, time.Minute, 10 * time.Millisecond, renews, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSmallStore()
			s.change(1000)
			p := s.poller(t, "a")
			p.Lease = c.lease
			first := len(p.handle().Changes)
			sizes := []int{len(p.lapse().Changes)}
			for i := range c.polls {
				c.spend(p, c.perBatch+time.Duration(sizes[i])*c.perChange)
				sizes = append(sizes, len(p.handle().Changes))
			}
			if sizes[0] != 1 || sizes[c.polls] < first {
				t.Errorf("with a cost per batch of %s, the batches have %v changes, and the first had %d", name, sizes, first)
			}
		})
	}
}

// Such a reader sleeps less after a larger batch, so its changes seem to cost nothing at first.
func TestBatchesOfAReaderOnAFixedScheduleFitIntoItsLease(t *testing.T) {
	for _, perChange := range []time.Duration{100 * time.Millisecond, 230 * time.Millisecond, 400 * time.Millisecond} {
		for _, every := range []time.Duration{2 * time.Second, 4 * time.Second, 7 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				s := newSmallStore()
				s.change(1000)
				p := s.poller(t, "a")
				p.Lease = LeaseMin
				for range 20 {
					took := time.Duration(len(p.handle().Changes)) * perChange
					if took >= p.Lease {
						t.Errorf("with a poll every %v and %v for a change, a batch takes %v", every, perChange, took)
						return
					}
					time.Sleep(max(took, every))
				}
			})
		}
	}
}

// A long batch delays the hand-over of its partitions.
func TestRenewalsDontMakeBatchesEverLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		s.change(1000)
		p := s.poller(t, "a")
		p.Lease = LeaseMin
		for range 40 {
			took := time.Duration(len(p.handle().Changes)) * 500 * time.Millisecond
			if took > p.Lease*3/4 {
				t.Fatalf("a batch takes %v", took)
			}
			p.work(took)
		}
	})
}

func TestBatchesOfASlowReaderStayWithinTheTimeForWhichItRenews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		s.change(1000)
		p := s.poller(t, "a")
		p.Lease = LeaseMin
		for range 10 {
			took := time.Duration(len(p.handle().Changes)) * 20 * time.Second
			if took > HandleWithin*5/6 {
				t.Fatalf("a batch takes %v", took)
			}
			p.work(took)
		}
	})
}
