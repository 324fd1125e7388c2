package peer

import (
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

// watchdog is a timer that runs only while there is work to watch, such as a request that may time
// out. A busy member sets the timer once per interval, and an idle member never does. The watchdogs
// of all peers fire together, and so wake the member only once.
//
// A goroutine that starts work records it where the watcher will look, and then calls arm. The
// watcher receives from timer.C, calls disarm, checks the work, and calls arm if some is left.
type watchdog struct {
	every time.Duration
	timer *time.Timer
	armed atomic.Bool
}

func (w *watchdog) init(every time.Duration) {
	w.every = max(every, 1)
	w.timer = time.NewTimer(time.Hour)
	w.timer.Stop()
}

func (w *watchdog) arm() {
	if !w.armed.Load() && w.armed.CompareAndSwap(false, true) {
		w.timer.Reset(clock.UntilTick(w.every))
	}
}

func (w *watchdog) disarm() { w.armed.Store(false) }

// wakeSignal wakes the goroutine that waits for it, now or at its next wait. Its capacity is 1.
type wakeSignal chan struct{}

func newWakeSignal() wakeSignal { return make(wakeSignal, 1) }

func (s wakeSignal) notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}
