package store

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/ring"
)

const (
	// pollEvery is how often a member reads the keys of newly blocked clients. It is well below a
	// second, the usual shortest timeout.
	pollEvery = 400 * time.Millisecond
	// renewEvery is how often a member registers its blocked clients with their keys' owners again, and
	// polls those keys. A lost wake-up delays a client by at most this long.
	renewEvery = 10 * time.Second
)

// A pollState holds the polling schedule of a wait queue, and what the polls have shown about its
// key.
type pollState struct {
	renewAt   time.Time
	needsPoll bool
	// isQuiet is set if the key was empty at the last poll, and no waiter was woken since.
	isQuiet bool
	empty   emptyInterval
}

func (s *Store) addQueueLocked(condition command.WaitCondition) *waitQueue {
	ws := &s.waiters
	q := &waitQueue{condition: condition, pollState: pollState{renewAt: clock.Now().Add(renewEvery)}}
	if !ws.mu.hasTimer {
		ws.mu.queues = make(map[command.WaitCondition]*waitQueue)
		ws.mu.hasTimer = true
		ws.mu.owners = s.describeOwners()
		time.AfterFunc(pollEvery, s.maintainWaitQueues)
	}
	ws.mu.queues[condition] = q
	return q
}

// describeOwners returns a fingerprint of the ring epoch and the members that are down. If it
// changes, an owner may have lost its wait lists or a wake-up.
func (s *Store) describeOwners() string {
	r := s.member.State().Ring
	return fmt.Sprint(r.Epoch(), slices.DeleteFunc(r.Members(), s.member.IsUp))
}

// maintainWaitQueues registers the wait queues that are due for renewal with their keys' owners
// again, and polls the keys that need it. It reschedules itself while there are queues.
func (s *Store) maintainWaitQueues() {
	ws := &s.waiters
	now := clock.Now()
	owners := s.describeOwners()
	var due, unseen []*waitQueue
	ws.mu.Lock()
	for condition, q := range ws.mu.queues {
		switch isDue := owners != ws.mu.owners || !now.Before(q.renewAt); {
		case isDue && len(q.sleepers) == 0:
			delete(ws.mu.queues, condition)
		case isDue:
			q.renewAt = now.Add(renewEvery)
			due = append(due, q)
			unseen = append(unseen, q)
		case q.needsPoll && len(q.sleepers) > 0:
			unseen = append(unseen, q)
		}
		q.needsPoll = false
	}
	ws.mu.owners = owners
	ws.mu.hasTimer = len(ws.mu.queues) > 0 && s.ctx.Err() == nil
	if ws.mu.hasTimer {
		time.AfterFunc(pollEvery, s.maintainWaitQueues)
	}
	ws.mu.Unlock()
	if len(unseen) > 0 {
		s.beginRenewal(due, unseen)
	}
}

// beginRenewal registers the wait queues in due with their keys' owners, and then polls the keys of
// the queues in unseen. Registering first ensures that no new element is missed: either the owner
// sends a wake-up for it, or the poll sees it.
func (s *Store) beginRenewal(due, unseen []*waitQueue) {
	if !s.calls.Enter() {
		return
	}
	defer s.calls.Leave()
	s.spawn(func() {
		s.announce(due)
		for some := range slices.Chunk(unseen, pollBatchMax) {
			s.pollQueues(some)
		}
	})
}

// announce tells the owners of the given queues' keys which clients are blocked on those keys, and
// waits for the answers. It informs all owners, because any of them may execute the next write.
func (s *Store) announce(queues []*waitQueue) {
	clusterState := s.member.State()
	interests := make([]keyset.BlockedClients, len(queues))
	s.waiters.mu.Lock()
	for i, q := range queues {
		interests[i] = s.waiters.interestLocked(q.condition)
	}
	s.waiters.mu.Unlock()

	var answered sync.WaitGroup
	unsent, bytes := make(map[ring.MemberID][]keyset.BlockedClients), 0
	for i, in := range interests {
		if len(in.Arrivals) == 0 {
			// Report a placeholder client to keep the queue registered with the owners. The queue
			// is empty now, but a woken client may find nothing and block again.
			in.Arrivals = []int64{in.Serial}
		}
		for _, owner := range ownersOf(clusterState, keyset.Of(in.Want.Key)) {
			unsent[owner] = append(unsent[owner], in)
		}
		bytes += in.Size()
		if bytes < batchBytesMax && i < len(interests)-1 {
			continue
		}
		for owner, some := range unsent {
			if s.member.IsUp(owner) {
				answered.Add(1)
				s.notify(owner, keyset.WaiterNotice{Interests: some}, func(keyset.WaiterNotice, error) {
					answered.Done()
				})
			}
		}
		clear(unsent)
		bytes = 0
	}
	answered.Wait()
}

// pollQueues reads the keys of the queues, and wakes the waiters that should retry their commands.
func (s *Store) pollQueues(queues []*waitQueue) {
	conditions := make([]command.WaitCondition, len(queues))
	for i, q := range queues {
		conditions[i] = q.condition
	}
	results := s.poll(conditions, clock.Now().Add(s.callTime()))
	s.waiters.mu.Lock()
	defer s.waiters.mu.Unlock()
	for i, q := range queues {
		q.recordPollLocked(results[i])
	}
	for _, q := range queues {
		for _, w := range q.sleepers {
			w.hasSeenNothing = w.hasSeenNothing || w.wasEmptyLocked()
		}
	}
}

func (q *waitQueue) recordPollLocked(seen pollResult) {
	q.empty = q.empty.after(seen)
	q.isQuiet = seen.isEmpty()
	if _, hasOtherType := errors.AsType[command.Refusal](seen.err); hasOtherType {
		for _, w := range slices.Clone(q.sleepers) {
			if !w.hasSeenNothing { // as in Redis, a client that is already blocked gets no WRONGTYPE error
				w.wakeLocked(nil)
			}
		}
	} else if !seen.isEmpty() {
		// Wake a waiter even after an error: its retry resolves the transaction that holds the key, or
		// reports the error to the client.
		q.wakeLocked(max(seen.supply, 1), nil)
		q.needsPoll = true // a woken client may leave its element, and no owner would then wake the next client
	}
}

// wasEmptyLocked reports whether polls have shown that all of the waiter's keys were empty at the
// same moment, after its command began.
func (w *Waiter) wasEmptyLocked() bool {
	keys := make([]emptyInterval, 0, 8)
	for _, q := range w.queues {
		keys = append(keys, q.empty)
	}
	return wereEmptyTogether(keys, w.began)
}
