package store

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
)

// A blocking command takes this way:
//
//  1. Its connection tries it as an ordinary call. If that finds nothing, its Waiter sleeps in a queue for each of its wants.
//  2. The member tells all owners of the key about a new queue, and then reads the key, in case it was filled meanwhile (vigil.go).
//  3. After each run, a runner compares the keys with the demand for them, and has members wake their waiters (demand.go).
//  4. A woken waiter tries again. Its member then tells the runner who is left, and the runner passes on what was not taken.
//
// Only a try takes an element. So a wake-up that is lost or needless costs time, but changes no result.

// arrivalsMax is how many waiters of a queue the owners know. They learn of further ones with each wake-up.
const arrivalsMax = 16

// waiters has the waiters of a member's own clients.
type waiters struct {
	mu struct {
		sync.Mutex
		queues map[command.Want]*queue
		serial int64
		// hasTimer says that Store.tend will be called. Owners is what it has last seen of the cluster.
		hasTimer bool
		owners   string
	}
}

// A queue has the sleepers with one want. The owners of its key are told of it, and it stays until they are told that it is empty,
// or until it is found empty at a renewal. The lock of waiters guards it.
type queue struct {
	want     command.Want
	sleepers []*Waiter // in the order of their arrival
	vigil
}

// A Waiter is one blocking command. It is awake at first. One goroutine at a time may use it, and has to call Leave at the end.
type Waiter struct {
	store *Store
	wants []command.Want
	rouse func()
	began time.Time

	// The lock of waiters guards the rest.
	arrival int64
	queues  []*queue // empty while the waiter is awake
	wakeUp  *wakeUp  // that waits for the waiter's try
	// hasSeenNothing says that all keys were empty at one moment since the command began.
	hasSeenNothing bool
}

// A wakeUp is a runner's request to wake waiters. It is answered when they have all tried or left.
type wakeUp struct {
	want         command.Want
	began        time.Time
	awake        int
	foundNothing bool
	answer       func(group.Notice)
}

// NewWaiter returns a waiter that is woken by a call of rouse. That function must not block or use the waiter.
func (s *Store) NewWaiter(wants []command.Want, rouse func()) *Waiter {
	return &Waiter{store: s, wants: wants, rouse: rouse, began: clock.Now()}
}

// MaySleepAtOnce reports whether the first try can be left out, because the keys were empty lately and their owners will report an
// element. The member then reads the keys a little later, once for all such waiters.
func (w *Waiter) MaySleepAtOnce() bool {
	ws := &w.store.waiters
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return !slices.ContainsFunc(w.wants, func(want command.Want) bool {
		q := ws.mu.queues[want]
		return q == nil || !q.isQuiet || want.IsByGroup // XREADGROUP adds its consumer even if it finds nothing
	})
}

// Sleep enters the waiter into its queues, at the place of its first arrival. HasTried says that a try has just found nothing.
func (w *Waiter) Sleep(hasTried bool) {
	s, ws := w.store, &w.store.waiters
	var added []*queue
	ws.mu.Lock()
	if w.hasSeenNothing = w.hasSeenNothing || hasTried; w.arrival == 0 {
		w.arrival = ws.nextSerialLocked()
	}
	for _, want := range w.wants {
		q := ws.mu.queues[want]
		if q == nil {
			q = s.addQueueLocked(want)
			added = append(added, q)
		} else {
			q.needsLook = true
		}
		if i, isThere := q.placeOf(w); !isThere {
			q.sleepers, w.queues = slices.Insert(q.sleepers, i, w), append(w.queues, q)
		}
	}
	answer := w.endWakeUpLocked(hasTried)
	ws.mu.Unlock()
	if answer(); len(added) > 0 {
		s.beginRenewal(added, added)
	}
}

// Leave takes the waiter out of its queues, and passes on its wake-up. The waiter is not roused afterwards, unless it sleeps again.
// Leave reports whether a null would be a right reply, because all keys were empty at one moment since the command began.
func (w *Waiter) Leave() (hasSeenNothing bool) {
	ws := &w.store.waiters
	ws.mu.Lock()
	w.riseLocked()
	answer, hasSeenNothing := w.endWakeUpLocked(false), w.hasSeenNothing
	ws.mu.Unlock()
	answer()
	return hasSeenNothing
}

func (q *queue) placeOf(w *Waiter) (int, bool) {
	return slices.BinarySearchFunc(q.sleepers, w, func(a, b *Waiter) int { return cmp.Compare(a.arrival, b.arrival) })
}

func (w *Waiter) riseLocked() {
	for _, q := range w.queues {
		i, _ := q.placeOf(w)
		q.sleepers = slices.Delete(q.sleepers, i, i+1)
	}
	w.queues = nil
}

// wakeLocked wakes the first sleepers, at most count. The wake-up is nil if no runner has asked for it.
func (q *queue) wakeLocked(count int, by *wakeUp) (woken int) {
	first := slices.Clone(q.sleepers[:min(count, len(q.sleepers))])
	for _, w := range first {
		w.wakeLocked(by)
	}
	q.isQuiet = false
	return len(first)
}

func (w *Waiter) wakeLocked(by *wakeUp) {
	w.riseLocked()
	w.wakeUp = by
	w.rouse()
}

// wake carries out a runner's request. It calls answer once, and neither of them blocks.
func (s *Store) wake(want command.Want, count int, answer func(group.Notice)) {
	ws, u := &s.waiters, &wakeUp{want: want, began: clock.Now(), answer: answer}
	ws.mu.Lock()
	if q := ws.mu.queues[want]; q != nil {
		u.awake = q.wakeLocked(count, u)
	}
	send := s.answerLocked(u)
	ws.mu.Unlock()
	send()
}

// endWakeUpLocked notes that the waiter is done with its wake-up, if it has one. The caller has to call send without the lock.
func (w *Waiter) endWakeUpLocked(foundNothing bool) (send func()) {
	u := w.wakeUp
	if u == nil {
		return func() {}
	}
	w.wakeUp, u.awake, u.foundNothing = nil, u.awake-1, u.foundNothing || foundNothing
	return w.store.answerLocked(u)
}

// answerLocked returns a function that answers a wake-up, unless that still waits for tries.
func (s *Store) answerLocked(u *wakeUp) (send func()) {
	if u.awake > 0 {
		return func() {}
	}
	ws := &s.waiters
	left := ws.interestLocked(u.want)
	if len(left.Arrivals) == 0 {
		delete(ws.mu.queues, u.want)
	} else if time.Since(u.began) > noticeWithin/2 { // the runner may have given this member up
		ws.mu.queues[u.want].renewAt = time.Time{}
	}
	answer := group.Notice{From: s.member.ID(), Interests: []group.Interest{left}, FoundNothing: u.foundNothing}
	return func() { u.answer(answer) }
}

func (ws *waiters) interestLocked(want command.Want) group.Interest {
	in := group.Interest{Want: want, Serial: ws.nextSerialLocked()}
	if q := ws.mu.queues[want]; q != nil {
		for _, w := range q.sleepers[:min(len(q.sleepers), arrivalsMax)] {
			in.Arrivals = append(in.Arrivals, w.arrival)
		}
	}
	return in
}

// nextSerialLocked returns the time in Unix microseconds, but never the same number twice.
func (ws *waiters) nextSerialLocked() int64 {
	ws.mu.serial = max(ws.mu.serial+1, clock.Wall().UnixMicro())
	return ws.mu.serial
}
