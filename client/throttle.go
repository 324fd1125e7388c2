package client

import (
	"slices"
	"sync/atomic"
	"time"
)

// overloadState tracks how often members refuse requests of one bucket type as overloaded. Each
// type has its own, because members may limit the rate of a single type. It is safe for concurrent
// use.
type overloadState struct {
	// The first throttle limits retries after a backoff. The second limits reroutes: immediate retries
	// at the next member.
	retries, reroutes retryThrottle
	// lastAnswer is when a request last succeeded, since the client's start.
	lastAnswer atomic.Int64
	// held counts the refused requests that are waiting to be retried; see overloadState.hold.
	held atomic.Int64
	// floodEnds is set when too many refused requests have piled up. Until this time, measured from the
	// client's start, further ones fail instead of waiting for a retry.
	floodEnds atomic.Int64
}

const (
	// heldMax limits the refused requests that may wait for a retry. A program that waits for
	// responses before it sends more is expected to stay below the limit.
	heldMax = 2048
	// floodFor is how long refused requests fail instead of waiting for a retry, once heldMax of them
	// have piled up.
	floodFor = 10 * time.Second
	// stallMax is how long an overloaded cluster may go without answering before the client considers
	// it stalled.
	stallMax = time.Second
)

// answered records that a request succeeded.
func (o *overloadState) answered(now time.Duration) {
	o.lastAnswer.Store(int64(now))
	o.retries.answered()
	o.reroutes.answered()
}

// hold reports whether a request that was refused as overloaded may wait for a retry, although the
// budget for retries (retryThrottle) is used up. If so, the caller must call o.release after the
// wait, and may retry only if the cluster still serves other requests (Client.isServed).
//
// The wait applies backpressure to programs that wait for their responses. If a program keeps
// sending regardless, waiting requests pile up, and further ones fail immediately.
func (o *overloadState) hold(now time.Duration) bool {
	if now < time.Duration(o.floodEnds.Load()) {
		return false
	}
	if o.held.Add(1) > heldMax {
		o.release(1)
		o.floodEnds.Store(int64(now + floodFor))
		return false
	}
	return true
}

func (o *overloadState) release(requests int) { o.held.Add(-int64(requests)) }

// isServed reports whether an overloaded cluster still serves some of this client's requests. That
// is the case if:
//   - a request to the bucket type succeeded after the given time, or within the last stallMax; or
//   - any request is in flight.
func (c *Client) isServed(kind *bucketTypeState, since time.Duration) bool {
	if time.Duration(kind.overload.lastAnswer.Load()) > min(since, c.now()-stallMax) {
		return true
	}
	return slices.ContainsFunc(c.topology.current.Load().members, func(e *endpoint) bool {
		e.mu.Lock()
		defer e.mu.Unlock()
		return e.inFlightLocked() > 0
	})
}

// retryThrottle decides whether a request that was refused as overloaded is retried. Each refusal
// costs a token, and each answer earns a fraction of one. Retries stop while half of the tokens or
// more are gone, so that they don't add to the overload. This is gRPC's retry throttling (gRFC A6).
// A throttle is safe for concurrent use.
type retryThrottle struct {
	milli atomic.Int64 // thousandths of a token; invariant: 0 to throttleMax*1000
}

const (
	// throttleMax is the initial and highest number of tokens. It lets a burst of about 100 refused
	// requests be retried.
	throttleMax = 200
	// throttleShare is the credit for a successful request, in thousandths of a token. Ten
	// successes make up for one refusal.
	throttleShare = 100
)

// answered records that a request succeeded.
func (t *retryThrottle) answered() {
	if t.milli.Load() < throttleMax*1000 {
		t.add(throttleShare)
	}
}

// helped refunds one token, because a request that one member refused has succeeded at the next.
func (t *retryThrottle) helped() { t.add(1000) }

// refused records a refusal, and reports whether the request may be retried.
func (t *retryThrottle) refused() bool {
	t.add(-1000)
	return t.allows()
}

func (t *retryThrottle) allows() bool { return t.milli.Load() > throttleMax*1000/2 }

func (t *retryThrottle) add(milli int64) {
	for {
		have := t.milli.Load()
		next := min(max(have+milli, 0), throttleMax*1000)
		if t.milli.CompareAndSwap(have, next) {
			return
		}
	}
}
