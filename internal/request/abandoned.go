package request

import (
	"cmp"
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
	if p.Length >= c.timeout() {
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

// mayWrite reports whether the operation may change data or settings.
func (op *operation) mayWrite() bool {
	if op.class == reads {
		return false
	}
	return op.class == writes || op.GetAction() == ringdv1.Action_ACTION_WRITE || op.GetAudit()
}

// timeout returns how long the client expects the call to take at most.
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
	if clusterState := c.core.member.State(); timeout == 0 && clusterState != nil {
		timeout = clusterState.BucketTypes[c.bucketType].Time
	}
	return cmp.Or(timeout, replica.DefaultTimeout)
}
