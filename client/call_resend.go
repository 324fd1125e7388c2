package client

import (
	"context"
	"time"
)

// This file decides when a call is sent again. DESIGN.md has the reasons.

// callHeardWithin is how recent a member's answer must be for the first attempt of a call to go
// there without a probe. It is longer than heardWithin, because the attempt can be resent.
const callHeardWithin = 100 * time.Millisecond

// needsProbe reports whether the member e must show that it is alive before it gets the next attempt.
func (d *requestDriver) needsProbe(e *endpoint, now time.Duration) bool {
	if d.head.resend == resendCall {
		return d.mayBeApplied() || !e.heardSince(now-callHeardWithin)
	}
	return d.isLastAttempt()
}

// watchCall takes the place of a hedge. It probes the member of the latest attempt, and resends the
// call only if that member has stopped answering.
func (d *requestDriver) watchCall(ctx context.Context, now time.Duration) {
	hasOtherMember := len(d.c.topology.current.Load().members) > len(d.open)
	if len(d.open) == 0 || !hasOtherMember || d.retryAt > 0 || d.retryState.final != nil {
		return
	}
	latest := len(d.open) - 1
	a := d.open[latest]
	switch patience := d.c.config.AttemptAfter; {
	case a.endpoint.heardSince(now - patience):
	case a.probed == 0 || a.endpoint.heardSince(a.probed-1): // the clock may not have advanced since the probe
		a.probed = now
		a.endpoint.probe()
	case now >= a.probed+probeTimeoutFactor*patience && a.endpoint.silent(a.probed):
		d.c.topology.requestRefresh()
		d.withdraw(latest) // an attempt that is withdrawn before it is sent can't run
		d.launch(ctx)
	}
}

// awaitResentCall is called when the attempt a was answered. It reports whether that answer must be
// ignored, because the call was resent since. The entity may not remember a first attempt, so the
// resent one could still run after the caller's next call.
func (d *requestDriver) awaitResentCall(a *requestAttempt) bool {
	if d.head.resend != resendCall || !d.head.repeated || a.repeated {
		return false
	}
	d.retryState.inFlight--
	d.retryState.maybeApplied = true
	if len(d.open) == 0 {
		d.retry(actionRetry, &Error{})
	}
	return true
}

// hasCallTimedOut reports whether the attempt a of a call has used all the time that its member was
// given. Another attempt would only start the slow handler again.
func (d *requestDriver) hasCallTimedOut(a *requestAttempt) bool {
	return d.head.resend == resendCall && d.c.now()-a.began >= memberTimeout(d.deadline-a.began)
}
