package feed

import (
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// changeIn makes n changes in one partition.
func (s *store) changeIn(p ring.PartitionID, n uint64) {
	s.locked(func() { s.written[p] += n })
	s.atOwner.Note([]replica.Touched{{Partition: p, Type: "t", Bucket: "shop"}})
}

// regular returns a reader that has caught up, and whose waiting polls all reach one member.
func (s *store) regular(t *testing.T) *pollerOf {
	p := s.poller(t, "a")
	_, p.waits = s.newMember()
	p.Wait = time.Second
	p.catchUp()
	return p
}

func TestPollsOfATrickleAreFewAndReadOnlyWhatHasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		p := s.regular(t)
		time.AfterFunc(10*time.Millisecond, func() { s.changeIn(3, 1) })
		if began := time.Now(); len(p.handle().Changes) != 1 || time.Since(began) > 20*time.Millisecond {
			t.Errorf("a change of a quiet feed has not come at once, but after %v", time.Since(began))
		}
		p.fate = func(request string) injectedFault {
			if !strings.HasSuffix(request, "3") && strings.ContainsAny(request, "01234567") {
				t.Errorf("a request about a quiet partition: %s", request)
			}
			return injectedFault{}
		}
		for i := range 100 {
			time.AfterFunc(time.Duration(i)*50*time.Millisecond, func() { s.changeIn(3, 1) })
		}
		for got := 0; got < 100; {
			n := len(p.handle().Changes)
			if got += n; n > 7 || n < 4 && got < 100 {
				t.Fatalf("a batch has %d changes, and not those of a quarter of a second", n)
			}
		}
		wantHandledOnce(t, 101, p.streamOf)
	})
}

func TestPollsAtSeveralMembersHandleEachChangeOnceAndSoon(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			s, rng := newSmallStore(), rand.New(rand.NewPCG(seed, 0))
			var members [3]*ChangeWaiter
			for i := range members {
				_, members[i] = s.newMember()
			}
			a, b := s.poller(t, "a"), s.poller(t, "b")
			a.Wait, b.Wait = time.Second, time.Second
			written := 0
			for step := range 60 {
				p := a
				if step >= 20 && rng.IntN(2) == 0 { // a has to give up partitions
					p = b
				}
				p.waits = members[rng.IntN(len(members))]
				n := []int{0, 1, 1, 100, 200}[rng.IntN(5)]
				s.changeIn(ring.PartitionID(rng.IntN(8)), uint64(n))
				if written += n; rng.IntN(3) > 0 {
					p.handle()
				} else if _, err := p.ask(); err != nil { // this answer is lost
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second) // for the last marks
			for _, p := range []*pollerOf{a, b, a, b} {
				p.catchUp()
			}
			wantHandledOnce(t, written, a.streamOf, b.streamOf)
		})
	}
}

func TestAPollGetsTheChangesAfterAPassThatAnotherMemberHasBegun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		p := s.regular(t)
		first := p.waits
		s.changeIn(3, 100)
		_, p.waits = s.newMember()
		p.handle()
		p.waits = first
		if got := p.handle(); len(got.Changes) != 100-60 || got.CaughtUp {
			t.Errorf("%d changes end the pass; caught up: %v", len(got.Changes), got.CaughtUp)
		}
	})
}

func TestAPollThatDoesNotWaitNeedsNoMarks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		p := s.regular(t)
		s.locked(func() { s.written[3]++ })
		p.Wait = 0
		p.catchUp()
		wantHandledOnce(t, 1, p.streamOf)
	})
}

func TestPollsRenewTheirPositions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		p := s.regular(t)
		s.locked(func() { s.written[3]++ }) // its mark is lost
		for began := time.Now(); time.Since(began) < renewEvery+2*time.Second; {
			p.handle()
		}
		wantHandledOnce(t, 1, p.streamOf)
		if at, err := s.keysOf(t, "g").loadPosition(t.Context(), 0); err != nil || time.Since(time.UnixMilli(at.At)) > renewEvery {
			t.Errorf("a quiet partition has the position %+v: %v", at, err)
		}
	})
}

func TestAMemberStopsWaitingForAReaderThatIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStore()
		p := s.poller(t, "a")
		var l *link
		l, p.waits = s.newMember()
		p.Wait = time.Second
		p.catchUp()
		time.Sleep(parkFor + time.Second)
		s.locked(func() { l.requests = 0 })
		time.Sleep(time.Minute)
		s.locked(func() {
			if l.requests > 0 {
				t.Errorf("the member has sent %d more requests", l.requests)
			}
		})
	})
}
