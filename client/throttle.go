package client

import (
	"sync/atomic"
)

// overload tracks how often members refuse requests of one bucket type as overloaded. Each type has its own,
// because members may limit the rate of a single type. It is safe for concurrent use.
type overload struct {
	// retries limits retries after a pause. passes limits immediate attempts at the next member (flight.passOn).
	retries, passes throttle
}

// throttle decides whether a request that was refused as overloaded is tried again. Each refusal costs a token, and
// each answer earns a fraction of one. Retries stop while half of the tokens or more are gone, so that they don't
// add to the overload. This is gRPC's retry throttling (gRFC A6). A throttle is safe for concurrent use.
type throttle struct {
	milli atomic.Int64 // thousandths of a token; invariant: 0 to throttleMax*1000
}

const (
	// throttleMax is the initial and highest number of tokens. It lets a burst of about 100 refused requests be
	// retried.
	throttleMax = 200
	// throttleShare is what an answer earns, in thousandths of a token. Ten answers make up for one refusal.
	throttleShare = 100
)

// answered records that a request succeeded.
func (t *throttle) answered() {
	if t.milli.Load() < throttleMax*1000 {
		t.add(throttleShare)
	}
}

// helped records that a refused request succeeded at the next member.
func (t *throttle) helped() { t.add(1000) }

// refused records a refusal, and reports whether the request may be tried again.
func (t *throttle) refused() bool {
	t.add(-1000)
	return t.allows()
}

func (t *throttle) allows() bool { return t.milli.Load() > throttleMax*1000/2 }

func (t *throttle) add(milli int64) {
	for {
		have := t.milli.Load()
		next := min(max(have+milli, 0), throttleMax*1000)
		if t.milli.CompareAndSwap(have, next) {
			return
		}
	}
}
