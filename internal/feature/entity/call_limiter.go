package entity

import (
	"container/list"
	"context"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

const (
	// storedPerCall is how many calls for timers and messages begin before the next call of a client.
	// One call may leave that many behind: a delivery, the removal of its message, and a wake-up.
	storedPerCall = 3
	// recheckEvery is how often waiting calls look for a higher limit.
	recheckEvery = 50 * time.Millisecond
	// For yieldFor after each call of yieldToMessages, calls of clients keep to their share, unless
	// less than one in idleDivisor of the allowed calls is active.
	yieldFor    = time.Second
	idleDivisor = 8
	// These bound how long the caller of a refused call is told to wait.
	lateRetryMin = 100 * time.Millisecond
	lateRetryMax = 5 * time.Second
)

// errCallLate returns the error of a call that has waited in vain for the given time. Its caller has to
// pause for as long. Otherwise it would retry with ever less time left, and refusals would take the
// CPU time that the active calls need.
func errCallLate(waited time.Duration) error {
	return &replica.Error{
		Kind:       replica.KindOverloaded,
		RetryAfter: min(max(waited, lateRetryMin), lateRetryMax),
		Message:    "the call has not begun: the member has more requests than it can answer in time",
	}
}

// callLimiter bounds how many calls of a service's entities use the store at once. The calls of a
// group commit count as one. A call waits only before it begins, so an overloaded member finishes
// what it has begun. The limiter is safe for concurrent use.
type callLimiter struct {
	// limit returns the current bound.
	limit func() int

	mu struct {
		sync.Mutex
		// active counts the calls that have begun, apart from those that are in a handler.
		active int
		// calls has the waiting calls of clients, and stored those for timers and messages.
		calls, stored waitingCalls
		// storedInRow counts the calls for timers and messages that have begun since the last of a client.
		storedInRow int
		// yieldUntil is when the last call of yieldToMessages loses its effect.
		yieldUntil time.Time
		// recheck is nil unless a call of recheckLimit is scheduled.
		recheck *time.Timer
	}
}

// waitingCalls holds waiting calls. Each is a channel, which is closed when the call may begin.
type waitingCalls struct {
	waiting list.List
	// isFlooded is true from when a call has waited too long, until the queue is empty.
	isFlooded bool
}

// pop removes the call that begins next. In a flood that is the newest, because it has time to finish.
func (q *waitingCalls) pop() chan struct{} {
	next := q.waiting.Front()
	if q.isFlooded {
		next = q.waiting.Back()
	}
	return q.remove(next)
}

func (q *waitingCalls) remove(place *list.Element) chan struct{} {
	mayBegin := q.waiting.Remove(place).(chan struct{})
	if q.waiting.Len() == 0 {
		q.isFlooded = false
	}
	return mayBegin
}

// begin waits until a call may begin, for at most the given time. If it returns nil, the caller has to
// call leave afterwards.
func (l *callLimiter) begin(ctx context.Context, isStored bool, within time.Duration) error {
	q := &l.mu.calls
	if isStored {
		q = &l.mu.stored
	}
	l.mu.Lock()
	if !l.hasWaitingLocked() && l.hasRoomLocked(q) {
		l.countLocked(q)
		l.mu.Unlock()
		return nil
	}
	mayBegin := make(chan struct{})
	place := q.waiting.PushBack(mayBegin)
	l.admitLocked()
	l.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	select {
	case <-mayBegin:
	case <-ctx.Done():
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-mayBegin:
		return nil
	default:
	}
	q.isFlooded = true
	q.remove(place)
	return errCallLate(within)
}

// yieldToMessages says that messages wait elsewhere than in the limiter. It has the effect of a waiting call.
func (l *callLimiter) yieldToMessages() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.yieldUntil = clock.Now().Add(yieldFor)
}

// enter counts work that continues an earlier call, even above the limit. The caller has to call leave.
func (l *callLimiter) enter() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.active++
}

func (l *callLimiter) leave() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.active--
	l.admitLocked()
}

func (l *callLimiter) hasWaitingLocked() bool {
	return l.mu.calls.waiting.Len() > 0 || l.mu.stored.waiting.Len() > 0
}

// admitLocked lets as many waiting calls begin as the limit allows.
func (l *callLimiter) admitLocked() {
	for l.hasWaitingLocked() {
		q := l.nextQueueLocked()
		if !l.hasRoomLocked(q) {
			break
		}
		l.countLocked(q)
		close(q.pop())
	}
	if l.hasWaitingLocked() && l.mu.recheck == nil {
		l.mu.recheck = time.AfterFunc(recheckEvery, l.recheckLimit)
	}
}

// nextQueueLocked returns the queue whose call begins next. One of the queues must have a waiting call.
func (l *callLimiter) nextQueueLocked() *waitingCalls {
	isCallDue := l.mu.calls.waiting.Len() > 0 && l.mu.storedInRow >= storedPerCall
	if isCallDue || l.mu.stored.waiting.Len() == 0 {
		return &l.mu.calls
	}
	return &l.mu.stored
}

// hasRoomLocked reports whether a call of the given queue may begin.
func (l *callLimiter) hasRoomLocked(q *waitingCalls) bool {
	isAboveShare := q == &l.mu.calls && l.mu.storedInRow < storedPerCall
	if isAboveShare && clock.Now().Before(l.mu.yieldUntil) {
		return l.mu.active*idleDivisor < l.limit()
	}
	return l.mu.active < l.limit()
}

// countLocked records that a call of the given queue begins.
func (l *callLimiter) countLocked(q *waitingCalls) {
	l.mu.active++
	if q == &l.mu.calls {
		l.mu.storedInRow = 0
	} else {
		l.mu.storedInRow++
	}
}

// recheckLimit notices a higher limit even if all active calls hang.
func (l *callLimiter) recheckLimit() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.recheck = nil
	l.admitLocked()
}
