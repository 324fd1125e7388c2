package sim

import (
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/feed/wake"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// feedWakeDriver drives the wake.Hub and the wake.Board of one process. The simulated readers never
// renew their positions as real ones do, so nothing makes up for a wake-up that is lost.
type feedWakeDriver struct {
	m           *member
	incarnation int
	hub         *wake.Hub
	board       *wake.Board
	// hubAt and boardAt are the times for which a step is scheduled.
	hubAt, boardAt time.Time
	// isFailing says that the process fails all requests to wait, so that readers have to poll it.
	isFailing bool
	// touched records when the process's vnodes last reported each change.
	touched map[replica.Touched]time.Time
}

// readerWaitState is the state of a reader that stays at one process, and asks for pages only when the hub says so.
type readerWaitState struct {
	at       *feedWakeDriver // nil until the reader has one
	follower *wake.Follower
	// asleepSince is zero unless the reader waits to be woken.
	asleepSince time.Time
}

// waits returns the feedWakeDriver of the member's present process.
func (m *member) waits() *feedWakeDriver {
	f := m.w.feeds.waits[m]
	if f == nil || f.incarnation != m.incarnation {
		f = &feedWakeDriver{
			m:           m,
			incarnation: m.incarnation,
			board:       wake.NewBoard(m.w.rng.Uint64()),
			isFailing:   m.w.chance(5),
			touched:     make(map[replica.Touched]time.Time),
		}
		f.hub, m.w.feeds.waits[m] = wake.NewHub(f), f
	}
	return f
}

// Owners implements wake.Cluster.
func (f *feedWakeDriver) Owners(p ring.PartitionID) ([]ring.MemberID, ring.Epoch) {
	return f.m.state.Ring.Owners(p), f.m.state.Ring.OwnersChanged(p)
}

// Up implements wake.Cluster.
func (f *feedWakeDriver) Up(id ring.MemberID) bool { return id == f.m.id || f.m.Up(id) }

func (m *member) noteTouched(all []replica.Touched) {
	for _, t := range all {
		if m.w.federation != nil {
			m.w.federation.touched(m, t)
			continue
		}
		f := m.waits()
		f.touched[t] = m.w.now
		f.board.Note(t)
		f.stepBoard()
	}
}

func (f *feedWakeDriver) await(from ring.MemberID, m replica.AwaitChanges, reply func(replica.Message)) {
	if f.isFailing {
		f.m.w.reach("feed: source that is polled")
		reply(replica.Failure{Err: replica.Errorf(replica.KindUnavailable, "the source holds no requests")})
		return
	}
	f.board.Await(f.m.w.now, from, m, reply)
	f.stepBoard()
}

func (f *feedWakeDriver) stepBoard() {
	answers, next := f.board.Step(f.m.w.now)
	f.schedule(&f.boardAt, next, f.stepBoard)
	for _, a := range answers {
		a.Reply(a.Message)
	}
}

func (f *feedWakeDriver) stepHub() {
	w, sent := f.m.w, f.m.w.now
	if w.settled || !f.m.alive(f.incarnation) {
		return
	}
	requests, next := f.hub.Step(w.now)
	f.schedule(&f.hubAt, next, f.stepHub)
	for _, r := range requests {
		f.m.ask(replica.Envelope{
			From:     f.m.id,
			To:       r.To,
			Deadline: r.Deadline,
			Message:  r.Message,
		}, 0, func(e replica.Event) {
			answer, _ := e.(replica.Answer)
			f.hub.Ended(w.now, r, answer.Message)
			if _, ok := answer.Message.(replica.AwaitChangesAnswer); ok {
				f.checkSleepers(w.byID[r.To], sent)
			}
			f.stepHub()
		})
	}
}

// schedule has step called at the time next, unless *at says that it is called earlier.
func (f *feedWakeDriver) schedule(at *time.Time, next time.Time, step func()) {
	if now := f.m.w.now; !next.IsZero() && (!at.After(now) || next.Before(*at)) {
		*at = next
		f.m.later(next.Sub(now), step)
	}
}

// checkSleepers checks the invariant of package wake, after source has answered a request from the
// time sent. The check at the end of a run would seldom find a lost wake-up, because the next one
// makes up for it.
func (f *feedWakeDriver) checkSleepers(source *member, sent time.Time) {
	for _, r := range f.m.w.feeds.readers {
		if r.at != f || r.position.Owner != source.id || r.asleepSince.IsZero() || !r.asleepSince.Before(sent) {
			continue
		}
		for t, at := range source.waits().touched {
			if t.Partition == r.partition && r.follows(t.Type, t.Bucket, t.Collection) &&
				at.UnixMilli() > r.position.At && at.Before(sent) {
				f.m.w.check.violate("%s sleeps through a change at %s", r.name, source.name)
				break
			}
		}
	}
}

// keepStream opens a stream for a reader that waits, and another one whenever that has ended.
func (r *feedReader) keepStream() {
	w := r.w
	if w.settled {
		return
	}
	w.after(w.upTo(2*time.Second), r.keepStream)
	able := w.where(func(m *member) bool { return m.serving() && !m.out && m.knows(r.typeName) })
	if len(able) == 0 {
		return
	}
	isStreamUsable := r.at != nil && r.at.m.alive(r.at.incarnation) && slices.Contains(able, r.at.m)
	if isStreamUsable && !r.at.m.hasOtherFeed(r.typeName, r.feed) && !w.chance(3) {
		return
	}
	r.endStream()
	r.at = able[w.rng.IntN(len(able))].waits()
	w.log("%s waits at %s", r.name, r.at.m.name)
	r.follower = r.at.hub.Follow(wake.SubjectOf(r.typeName, r.bucket, r.collection), func() {
		if !r.asleepSince.IsZero() {
			r.asleepSince = time.Time{}
			w.reach("feed: reader woken")
			r.roundAfter(w.upTo(time.Millisecond))
		}
	})
	r.follower.Add(r.partition, r.position)
	r.roundAfter(0)
}

func (r *feedReader) endStream() {
	if r.at != nil {
		r.follower.Leave()
	}
	r.readerWaitState = readerWaitState{}
}

func (r *feedReader) roundAfter(d time.Duration) {
	follower := r.follower
	r.at.m.later(d, func() {
		if r.follower == follower && !r.w.settled {
			r.round()
		}
	})
}

// round reads a page if the partition is due, and lets the reader sleep otherwise.
func (r *feedReader) round() {
	w := r.w
	m := r.at.m
	follower := r.follower
	if !m.knows(r.typeName) {
		r.endStream()
		return
	}
	r.at.stepHub()
	if len(follower.Take()) == 0 {
		r.asleepSince = w.now
		return
	}
	v := m.viewOf(r.typeName, r.partition, quorum.ChangesOptions, w.now.Add(pageTimeout))
	m.readPage(v, r.ask(), func(result quorum.Result) {
		if r.follower != follower {
			return
		}
		r.takeResult(result)
		if result.Err != nil {
			follower.MakeDue(r.partition)
			r.roundAfter(wake.PollEvery)
			return
		}
		follower.Read(r.partition, r.position)
		r.roundAfter(w.upTo(pollMax >> w.rng.IntN(8)))
	})
}
