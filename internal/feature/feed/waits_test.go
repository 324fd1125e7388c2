package feed

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/feature/feed/wake"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// owner is the one owner of the fake store.
var owner = ring.MemberID{1}

// link leads from a reader's member to the owner. It implements Peers. The store's mutex guards its fields.
type link struct {
	*store
	id                            ring.MemberID
	requests                      int
	failsAtOnce, isSilent, isDown bool
	epoch                         ring.Epoch
}

func (s *store) newMember() (*link, *ChangeWaiter) {
	l := &link{store: s}
	s.locked(func() { s.members++; l.id = ring.MemberID{2, byte(s.members), byte(s.members >> 8)} })
	return l, NewChangeWaiter(l, noLimit())
}

func (l *link) Owners(ring.PartitionID) (_ []ring.MemberID, changed ring.Epoch) {
	l.locked(func() { changed = l.epoch })
	return []ring.MemberID{owner}, changed
}

func (l *link) Up(ring.MemberID) (is bool) {
	l.locked(func() { is = !l.isDown })
	return is
}

func (l *link) Send(r wake.Request, done func(replica.Message)) {
	var now link
	var atOwner *ChangeWaiter
	l.locked(func() { l.requests++; now, atOwner = *l, l.atOwner })
	switch {
	case now.failsAtOnce:
		done(nil)
	case !now.isSilent:
		atOwner.Await(l.id, r.Message, done)
	}
}

func TestIdleReadersShareOneRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		l, waits := s.newMember()
		var readers []*streamOf
		for _, group := range []string{"", "", "", "g", "h"} {
			readers = append(readers, s.follow(t, testSource, group, func(r *streamOf) { r.waits = waits }))
		}
		time.Sleep(time.Second)
		s.locked(func() { s.pages, l.requests = 0, 0 })
		time.Sleep(30*time.Second + time.Second/2)
		s.locked(func() {
			if s.pages > 0 || l.requests > 31 {
				t.Errorf("%d pages and %d requests in 30 s", s.pages, l.requests)
			}
		})
		s.change(1)
		synctest.Wait() // no time passes
		for _, r := range readers {
			wantHandledOnce(t, 64, r)
		}
	})
}

func TestReaderGetsAChangeThatMakesNoMark(t *testing.T) {
	for name, c := range map[string]struct {
		fault  func(*link)
		within time.Duration
	}{
		"a failing request": {func(l *link) { l.failsAtOnce = true }, time.Second},
		"a silent source":   {func(l *link) { l.isSilent = true }, 3 * time.Second},
		"a restart":         {func(l *link) { l.atOwner = NewChangeWaiter(nil, noLimit()) }, time.Second},
		"a move":            {func(l *link) { l.epoch.Number++ }, time.Second},
		"an owner is down":  {func(l *link) { l.isDown = true }, time.Second},
		"no sign of a loss": {func(*link) {}, renewAllEvery},
	} {
		onBench(t, name, func(b bench) {
			l, waits := b.newMember()
			r, _ := b.alone(false, nil, func(r *streamOf) { r.waits = waits })
			time.Sleep(5*time.Second + time.Second/2)
			b.locked(func() { c.fault(l); b.written[3]++ })
			time.Sleep(c.within)
			wantHandledOnce(b.T, 1, r)
		})
	}
}

func TestBackendThatCannotWaitIsPolledSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &streamOf{store: newStore(), got: make(map[string]int)}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go func() { _ = Follow(ctx, struct{ Backend }{r}, testSource, nil, r) }()
		time.Sleep(10 * time.Second)
		if rounds := r.pagesAsked() / testSource.Partitions; rounds > 45 || !r.hasCaughtUp() {
			t.Errorf("%d rounds, caught up: %v", rounds, r.hasCaughtUp())
		}
		r.change(1)
		time.Sleep(wake.PollEvery + time.Millisecond)
		wantHandledOnce(t, 64, r)
	})
}

func TestManyStuckReadersHoldLittleAndStopNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		s.change(64)
		_, waits := s.newMember()
		for range wideRoundsMax + 1 {
			s.locked(func() { s.pages = 0 })
			s.follow(t, testSource, "", func(r *streamOf) { r.waits, r.perChange = waits, time.Hour })
		}
		if n := s.pagesAsked(); n > 1+batchChanges/64 {
			t.Errorf("the last reader holds %d pages", n)
		}
		wantHandledOnce(t, 64*64, s.follow(t, testSource, "", func(r *streamOf) { r.waits = waits }))
	})
}
