package client

import (
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

// suspectBackoff is how long the client avoids a member that does not answer. The time starts
// short, so that a member that only paused is used again soon, and doubles with each further
// failure. A member that stays down gets one request every eight seconds, and delays that request
// by Config.AttemptAfter.
var suspectBackoff = clock.Backoff{Min: 500 * time.Millisecond, Max: 8 * time.Second}

// memberHealth is the client's failure detector for one member, fed by the client's own requests. A
// member that fails to answer is suspected of being down, and is avoided for a while. Times are
// measured from the client's start. It is safe for concurrent use.
type memberHealth struct {
	// until is the time up to which the member is suspected of being down, or 0 if it is not suspected.
	until atomic.Int64
	// failures counts how many times in a row the member has been suspected of being down.
	failures atomic.Int32
	// lastHeard is when the member last answered anything.
	lastHeard atomic.Int64
	// lateAt is when the first answer to a request since lastHeard is late, or 0; see stall.go.
	lateAt atomic.Int64
}

// heard records that the member answered.
func (h *memberHealth) heard(now time.Duration) {
	h.lastHeard.Store(int64(now))
	h.lateAt.Store(0)
	if h.until.Load() != 0 {
		h.until.Store(0)
		h.failures.Store(0)
	}
}

// expect records that the member should answer by the given time.
func (h *memberHealth) expect(by time.Duration) {
	if at := h.lateAt.Load(); at == 0 || int64(by) < at {
		h.lateAt.CompareAndSwap(at, int64(by))
	}
}

// lateBy returns how late the expected answer is, or 0 if none is late.
func (h *memberHealth) lateBy(now time.Duration) time.Duration {
	at := time.Duration(h.lateAt.Load())
	if at == 0 {
		return 0
	}
	return max(now-at, 0)
}

// failed records that the member did not answer or could not be reached. Many requests fail
// concurrently, so further failures are ignored while the member is suspected of being down.
func (h *memberHealth) failed(now time.Duration) {
	if u := h.until.Load(); u <= int64(now) {
		h.prolong(u, now)
	}
}

func (h *memberHealth) prolong(from int64, now time.Duration) bool {
	lasts := suspectBackoff.Doubled(int(h.failures.Load()))
	if !h.until.CompareAndSwap(from, int64(now+lasts)) {
		return false
	}
	h.failures.Add(1)
	return true
}

// usable reports whether the next request may go to the member. When the backoff of a member that
// failed is over, usable returns true to just one caller, whose request tests whether the member is
// back.
func (h *memberHealth) usable(now time.Duration) bool {
	u := h.until.Load()
	if u == 0 {
		return true
	}
	return u <= int64(now) && h.prolong(u, now)
}
