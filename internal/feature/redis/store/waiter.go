package store

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

// A blocking command proceeds as follows:
//
//  1. The connection executes it as an ordinary call. If there is no element, its Waiter joins a
//     queue for each of its keys.
//  2. The member registers each new queue with all owners of the key. It then reads the key, in
//     case an element arrived in the meantime (poll_state.go).
//  3. After executing writes, an owner checks the keys on which clients are blocked, and asks
//     members to wake the clients that can now be served (wait_list.go).
//  4. A woken client retries its command. Its member then reports the remaining clients to the
//     owner, which wakes more of them if elements are left.
//
// A wake-up carries no data: an element is removed only when the blocked command is executed again.
// So a lost or spurious wake-up costs time, but never changes a result.

// arrivalsMax is how many waiters of a queue are reported to the owners at a time. The answer to
// each wake-up reports the next ones.
const arrivalsMax = 16

// localWaiters holds the blocked commands of this member's own clients.
type localWaiters struct {
	mu struct {
		sync.Mutex
		queues map[command.WaitCondition]*waitQueue
		serial int64
		// hasTimer is set while Store.maintainWaitQueues is scheduled. owners is the result of
		// describeOwners at its last run.
		hasTimer bool
		owners   string
	}
}

// A waitQueue holds this member's clients that are blocked on one condition. The member registers
// the queue with the key's owners. An empty queue is kept until the member answers a wake-up for
// it, or its registration is due for renewal. localWaiters.mu guards the queue.
type waitQueue struct {
	condition command.WaitCondition
	sleepers  []*Waiter // in the order of their arrival
	pollState
}

// A Waiter tracks one blocking command, such as BLPOP. It is not queued until Sleep is called. It
// is not safe for concurrent use, and the caller must finally call Leave.
type Waiter struct {
	store      *Store
	conditions []command.WaitCondition
	onWake     func()
	began      time.Time

	// localWaiters.mu guards the remaining fields.
	arrival int64
	queues  []*waitQueue // empty while the waiter is awake
	wakeUp  *wakeRequest // the wake-up to answer after the waiter's retry, or nil
	// hasSeenNothing is set if all keys were empty at one moment since the command began.
	hasSeenNothing bool
}

// A wakeRequest is a request from a key's owner to wake blocked clients. It is answered once each
// woken client has retried its command or stopped waiting.
type wakeRequest struct {
	condition    command.WaitCondition
	began        time.Time
	awake        int
	foundNothing bool
	answer       func(keyset.WaiterNotice)
}

// NewWaiter returns a Waiter for the given conditions. onWake is called when the command should be
// retried. It must not block or call the Waiter's methods.
func (s *Store) NewWaiter(conditions []command.WaitCondition, onWake func()) *Waiter {
	return &Waiter{store: s, conditions: conditions, onWake: onWake, began: clock.Now()}
}

// MaySleepAtOnce reports whether the client can block without first executing its command. It can
// if the last poll found its keys empty, no wake-up has come since, and this member is registered
// with their owners for wake-ups. A later poll, shared by all such clients, rechecks the keys.
// XREADGROUP is always executed first.
func (w *Waiter) MaySleepAtOnce() bool {
	ws := &w.store.waiters
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return !slices.ContainsFunc(w.conditions, func(condition command.WaitCondition) bool {
		q := ws.mu.queues[condition]
		return q == nil || !q.isQuiet || condition.IsByGroup // XREADGROUP adds its consumer even if it finds nothing
	})
}

// Sleep adds the waiter to its queues, keeping its original position. hasTried means that the
// command was just executed and found nothing.
func (w *Waiter) Sleep(hasTried bool) {
	s, ws := w.store, &w.store.waiters
	var added []*waitQueue
	ws.mu.Lock()
	w.hasSeenNothing = w.hasSeenNothing || hasTried
	if w.arrival == 0 {
		w.arrival = ws.nextSerialLocked()
	}
	for _, condition := range w.conditions {
		q := ws.mu.queues[condition]
		if q == nil {
			q = s.addQueueLocked(condition)
			added = append(added, q)
		} else {
			q.needsPoll = true
		}
		if i, isThere := q.placeOf(w); !isThere {
			q.sleepers = slices.Insert(q.sleepers, i, w)
			w.queues = append(w.queues, q)
		}
	}
	answer := w.endWakeUpLocked(hasTried)
	ws.mu.Unlock()
	answer()
	if len(added) > 0 {
		s.beginRenewal(added, added)
	}
}

// Leave removes the waiter from its queues, and releases any unused wake-up to other clients. The
// waiter is not woken again unless it calls Sleep. Leave reports whether the command may reply with
// null, which requires that all its keys were empty at one moment since it began.
func (w *Waiter) Leave() (hasSeenNothing bool) {
	ws := &w.store.waiters
	ws.mu.Lock()
	w.dequeueLocked()
	answer := w.endWakeUpLocked(false)
	hasSeenNothing = w.hasSeenNothing
	ws.mu.Unlock()
	answer()
	return hasSeenNothing
}

func (q *waitQueue) placeOf(w *Waiter) (int, bool) {
	return slices.BinarySearchFunc(q.sleepers, w, func(a, b *Waiter) int { return cmp.Compare(a.arrival, b.arrival) })
}

func (w *Waiter) dequeueLocked() {
	for _, q := range w.queues {
		i, _ := q.placeOf(w)
		q.sleepers = slices.Delete(q.sleepers, i, i+1)
	}
	w.queues = nil
}

// wakeLocked wakes at most count waiters, oldest first, and returns how many it woke. The
// wakeRequest is nil if a poll caused the wake-up.
func (q *waitQueue) wakeLocked(count int, by *wakeRequest) (woken int) {
	first := slices.Clone(q.sleepers[:min(count, len(q.sleepers))])
	for _, w := range first {
		w.wakeLocked(by)
	}
	q.isQuiet = false
	return len(first)
}

func (w *Waiter) wakeLocked(by *wakeRequest) {
	w.dequeueLocked()
	w.wakeUp = by
	w.onWake()
}

// wake handles a request from a key's owner to wake count clients blocked on condition. It does not
// block. The answer callback is invoked once, and must not block.
func (s *Store) wake(condition command.WaitCondition, count int, answer func(keyset.WaiterNotice)) {
	ws := &s.waiters
	u := &wakeRequest{condition: condition, began: clock.Now(), answer: answer}
	ws.mu.Lock()
	if q := ws.mu.queues[condition]; q != nil {
		u.awake = q.wakeLocked(count, u)
	}
	send := s.answerLocked(u)
	ws.mu.Unlock()
	send()
}

// endWakeUpLocked records that the waiter has finished handling its wake-up, if any. The caller
// must call the returned function after releasing the lock.
func (w *Waiter) endWakeUpLocked(foundNothing bool) (send func()) {
	u := w.wakeUp
	if u == nil {
		return func() {}
	}
	w.wakeUp = nil
	u.awake--
	u.foundNothing = u.foundNothing || foundNothing
	return w.store.answerLocked(u)
}

// answerLocked returns a function that answers a wake-up. The function does nothing if woken
// waiters are still retrying.
func (s *Store) answerLocked(u *wakeRequest) (send func()) {
	if u.awake > 0 {
		return func() {}
	}
	ws := &s.waiters
	left := ws.interestLocked(u.condition)
	if len(left.Arrivals) == 0 {
		delete(ws.mu.queues, u.condition)
	} else if time.Since(u.began) > noticeWithin/2 {
		// The owner may have timed out and dropped this member, so register again soon.
		ws.mu.queues[u.condition].renewAt = time.Time{}
	}
	answer := keyset.WaiterNotice{
		From:         s.member.ID(),
		Interests:    []keyset.BlockedClients{left},
		FoundNothing: u.foundNothing,
	}
	return func() { u.answer(answer) }
}

func (ws *localWaiters) interestLocked(condition command.WaitCondition) keyset.BlockedClients {
	in := keyset.BlockedClients{Want: condition, Serial: ws.nextSerialLocked()}
	if q := ws.mu.queues[condition]; q != nil {
		for _, w := range q.sleepers[:min(len(q.sleepers), arrivalsMax)] {
			in.Arrivals = append(in.Arrivals, w.arrival)
		}
	}
	return in
}

// nextSerialLocked returns the time in Unix microseconds, but never the same number twice.
func (ws *localWaiters) nextSerialLocked() int64 {
	ws.mu.serial = max(ws.mu.serial+1, clock.Wall().UnixMicro())
	return ws.mu.serial
}
