//go:build nightly

package backups

import (
	"fmt"
	"net/http"
	"time"
)

// skewMax is by how much S3 lets the clock of a request's sender be wrong. The proxy enforces it, because the shift does
// not reach the library that signs requests.
const skewMax = 15 * time.Minute

// shiftClocks lets clocks jump by minutes, and by more than backup_keep. With S3, they jump in the middle of a run, and
// first only the runner's.
func shiftClocks(w *world) {
	for _, by := range []time.Duration{10 * time.Minute, -10 * time.Minute, 2 * w.schedule.keep, -2 * w.schedule.keep} {
		w.shift(by, false)
		w.shift(by, true)
	}
}

// shift sets one clock or all clocks wrong, and later right again.
func (w *world) shift(by time.Duration, all bool) {
	first, release := 0, func() {}
	if w.store != nil {
		var r request
		r, release = w.catch(firstDraft)
		first = r.member
	}
	isShifted := func(member int) bool { return all || member == first }
	for i, clock := range w.clocks {
		if isShifted(i) {
			clock.Set(by)
		}
	}
	isRefused := w.store != nil && by.Abs() > skewMax
	w.proxy.inject(func(r request) *refusal {
		if isRefused && isShifted(r.member) {
			return &refusal{http.StatusForbidden, "RequestTimeTooSkewed"}
		}
		return nil
	})
	release()

	when := fmt.Sprintf("one clock is off by %v", by)
	if all {
		when = fmt.Sprintf("all clocks are off by %v", by)
	}
	if isRefused && all {
		w.awaitAlarm("clocks")
		w.check(when)
	} else {
		w.awaitBackup() // it may have begun before the jump
		w.awaitRecovery(when)
	}
	w.proxy.inject(nil)
	for _, clock := range w.clocks {
		clock.Set(0)
	}
	w.awaitBackup()
	w.awaitNoAlarm()
}
