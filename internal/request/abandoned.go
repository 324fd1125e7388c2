package request

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/pause"
	"github.com/ringd/ringd/replica"
)

// hangUpsWithin is how long writes wait after a pause. A client's hang-up or cancellation is behind
// its request in the socket, and the server needs this time to get to it.
const hangUpsWithin = 200 * time.Millisecond

// Pauses returns the detector of the member's pauses, which the member has to run.
func (c *Core) Pauses() *pause.Detector { return &c.pauses }

// Pauses returns the detector of the member's pauses. A front end needs it if a client's hang-up
// doesn't cancel the contexts of its requests.
func (s Session) Pauses() *pause.Detector { return s.core.Pauses() }

// SetSentAfter gives c a function that returns a time before which the request in a context can't
// have been sent, or the zero time. Call it before c serves.
func (c *Core) SetSentAfter(sentAfter func(context.Context) time.Time) { c.sentAfter = sentAfter }

// HideCancellations says that the pipeline's client has no way to tell that it has given up a single
// request. A request without a timeout then counts as given up after that of its bucket type. Call
// it before Begin.
func (p *Pipeline) HideCancellations() { p.hidesCancellations = true }

// Abandoned returns the refusal of a write that its sender may have given up during the pause p.
func Abandoned(p pause.Pause) *replica.Error {
	return replica.Errorf(replica.KindUnavailable,
		"the member was paused for %v, and the request may have been given up meanwhile: send it again",
		p.Length.Round(100*time.Millisecond))
}

// checkNotAbandoned refuses a write whose timeout may have passed, or whose client has hung up,
// while the member was paused. It blocks briefly after a pause.
func (c *call) checkNotAbandoned() error {
	if c.core == nil || c.caller == Program || !c.op.mayWrite() {
		return nil
	}
	p, isDelayed := c.core.pauses.Delayed(c.arrivedAt)
	if !isDelayed {
		return nil
	}
	if c.mayHaveTimedOutIn(p) {
		return Abandoned(p)
	}
	wait := hangUpsWithin
	if c.pipeline != nil { // its calls are checked one after the other, so they share one wait
		wait -= time.Since(p.Ended)
	}
	if isWaiting := clock.Sleep(c.ctx, wait); !isWaiting {
		return Abandoned(p)
	}
	return nil
}

// mayHaveTimedOutIn reports whether the call has a timeout that may have passed during the pause p.
func (c *call) mayHaveTimedOutIn(p pause.Pause) bool {
	if timeout := c.timeout(); timeout == 0 || p.Length < timeout {
		return false
	}
	return c.core.sentAfter == nil || c.core.sentAfter(c.ctx).Before(p.Ended)
}

// mayWrite reports whether the operation may change data or settings.
func (op *operation) mayWrite() bool {
	if op.class == reads {
		return false
	}
	return op.class == writes || op.GetAction() == ringdv1.Action_ACTION_WRITE || op.GetAudit()
}

// timeout returns how long the client expects the call to take at most, or 0 if the client waits
// until it hangs up.
func (c *call) timeout() time.Duration {
	var timeout time.Duration
	if c.op.timeout != nil {
		timeout = c.op.timeout(c.request).AsDuration()
	} else if r, ok := c.request.(interface{ GetTimeout() *durationpb.Duration }); ok {
		timeout = r.GetTimeout().AsDuration()
	}
	if deadline, ok := c.ctx.Deadline(); ok {
		left := time.Until(deadline)
		return min(left, cmp.Or(timeout, left))
	}
	if c.pipeline == nil || !c.pipeline.hidesCancellations {
		return timeout
	}
	if clusterState := c.core.member.State(); timeout == 0 && clusterState != nil {
		timeout = clusterState.BucketTypes[c.bucketType].Time
	}
	return cmp.Or(timeout, replica.DefaultTimeout)
}
