package store

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/ring"
)

const (
	// tendEvery is how often a member reads the keys of new sleepers. It is well below a second, the usual shortest timeout.
	tendEvery = 400 * time.Millisecond
	// renewEvery is how often the owners are reminded of a queue, and its key is read. A lost wake-up delays a waiter that long.
	renewEvery = 10 * time.Second
)

// A vigil is what a member does for a queue while its waiters sleep, and what it has learned of the key.
type vigil struct {
	renewAt   time.Time
	needsLook bool
	// isQuiet says that the key was empty at the last look, and that nobody was woken since.
	isQuiet bool
	empty   emptiness
}

func (s *Store) addQueueLocked(want command.Want) *queue {
	ws, q := &s.waiters, &queue{want: want, vigil: vigil{renewAt: clock.Now().Add(renewEvery)}}
	if !ws.mu.hasTimer {
		ws.mu.queues, ws.mu.hasTimer, ws.mu.owners = make(map[command.Want]*queue), true, s.describeOwners()
		time.AfterFunc(tendEvery, s.tend)
	}
	ws.mu.queues[want] = q
	return q
}

// describeOwners returns a text that changes when an owner may have forgotten its demands, or taken a wake-up with it.
func (s *Store) describeOwners() string {
	r := s.member.State().Ring
	return fmt.Sprint(r.Epoch(), slices.DeleteFunc(r.Members(), s.member.IsUp))
}

// tend renews the queues that are due, and looks at those that need it. It repeats itself while there are queues.
func (s *Store) tend() {
	ws, now, owners := &s.waiters, clock.Now(), s.describeOwners()
	var due, unseen []*queue
	ws.mu.Lock()
	for want, q := range ws.mu.queues {
		switch isDue := owners != ws.mu.owners || !now.Before(q.renewAt); {
		case isDue && len(q.sleepers) == 0:
			delete(ws.mu.queues, want)
		case isDue:
			q.renewAt, due, unseen = now.Add(renewEvery), append(due, q), append(unseen, q)
		case q.needsLook && len(q.sleepers) > 0:
			unseen = append(unseen, q)
		}
		q.needsLook = false
	}
	if ws.mu.owners, ws.mu.hasTimer = owners, len(ws.mu.queues) > 0 && s.ctx.Err() == nil; ws.mu.hasTimer {
		time.AfterFunc(tendEvery, s.tend)
	}
	ws.mu.Unlock()
	if len(unseen) > 0 {
		s.beginRenewal(due, unseen)
	}
}

// beginRenewal tells the owners of some queues, and then looks at keys. In that order, either a runner or the look notices an element.
func (s *Store) beginRenewal(due, unseen []*queue) {
	if !s.calls.Enter() {
		return
	}
	defer s.calls.Leave()
	s.spawn(func() {
		s.announce(due)
		for some := range slices.Chunk(unseen, sightsMax) {
			s.lookAt(some)
		}
	})
}

// announce sends the interests of queues to all owners, because any of them may be the next runner. It waits for their answers.
func (s *Store) announce(queues []*queue) {
	agreed, interests := s.member.State(), make([]group.Interest, len(queues))
	s.waiters.mu.Lock()
	for i, q := range queues {
		interests[i] = s.waiters.interestLocked(q.want)
	}
	s.waiters.mu.Unlock()

	var answered sync.WaitGroup
	unsent, bytes := make(map[ring.MemberID][]group.Interest), 0
	for i, in := range interests {
		if len(in.Arrivals) == 0 { // a waiter that is awake may come back to the queue, and relies on the owners then
			in.Arrivals = []int64{in.Serial}
		}
		for _, owner := range ownersOf(agreed, group.Of(in.Want.Key)) {
			unsent[owner] = append(unsent[owner], in)
		}
		if bytes += in.Size(); bytes < batchBytesMax && i < len(interests)-1 {
			continue
		}
		for owner, some := range unsent {
			if s.member.IsUp(owner) {
				answered.Add(1)
				s.notify(owner, group.Notice{Interests: some}, func(group.Notice, error) { answered.Done() })
			}
		}
		clear(unsent)
		bytes = 0
	}
	answered.Wait()
}

// lookAt reads the keys of queues, and wakes the sleepers that have a reason to try.
func (s *Store) lookAt(queues []*queue) {
	wants := make([]command.Want, len(queues))
	for i, q := range queues {
		wants[i] = q.want
	}
	sights := s.see(wants, clock.Now().Add(s.callTime()))
	s.waiters.mu.Lock()
	defer s.waiters.mu.Unlock()
	for i, q := range queues {
		q.noteLocked(sights[i])
	}
	for _, q := range queues {
		for _, w := range q.sleepers {
			w.hasSeenNothing = w.hasSeenNothing || w.wasEmptyLocked()
		}
	}
}

func (q *queue) noteLocked(seen sight) {
	q.empty, q.isQuiet = q.empty.after(seen), seen.isEmpty()
	if _, hasOtherType := errors.AsType[command.Refusal](seen.err); hasOtherType {
		for _, w := range slices.Clone(q.sleepers) {
			if !w.hasSeenNothing { // as in Redis, only a command that has not begun to wait gets the error
				w.wakeLocked(nil)
			}
		}
	} else if !seen.isEmpty() {
		// After an error, a try settles the transaction that holds the key, or tells the client what is wrong.
		q.wakeLocked(max(seen.supply, 1), nil)
		q.needsLook = true // no runner passes these wake-ups on
	}
}

// wasEmptyLocked reports whether the looks have shown that all keys of a sleeper were empty at one moment since it began.
func (w *Waiter) wasEmptyLocked() bool {
	keys := make([]emptiness, 0, 8)
	for _, q := range w.queues {
		keys = append(keys, q.empty)
	}
	return wereEmptyTogether(keys, w.began)
}
