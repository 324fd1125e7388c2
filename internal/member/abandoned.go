package member

import (
	"time"

	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// forwardedPauseMax is the longest pause after which a member still begins a forwarded request,
// whatever its deadline. The sender doesn't pass on that its client has hung up, and it soon stops
// waiting for a silent member.
const forwardedPauseMax = 2 * time.Second

// checkNotAbandoned refuses a forwarded write or call that may have been given up while this member
// was paused. A sender that still waits turns to another member. Messages for vnodes pass, because
// they carry versions or ballots, and so can't undo a later write.
func (h *peerHandler) checkNotAbandoned(env replica.Envelope) *replica.Error {
	switch env.Message.(type) {
	case replica.Forward, replica.Call, replica.RedisBatch:
	default:
		return nil
	}
	p, isDelayed := h.pauses.Delayed(time.Time{})
	if !isDelayed {
		return nil
	}
	hasTimedOut := !env.Deadline.IsZero() && p.Length >= time.Until(env.Deadline)
	if hasTimedOut || p.Length > forwardedPauseMax {
		return request.Abandoned(p)
	}
	return nil
}
