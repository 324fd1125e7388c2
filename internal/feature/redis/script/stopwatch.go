package script

import "time"

// A stopwatch is a timer that can be paused. It calls a function when its running time reaches a
// limit.
type stopwatch struct {
	timer *time.Timer
	left  time.Duration // time that remained when the stopwatch was last started or paused
	since time.Time
}

func startStopwatch(limit time.Duration, expire func()) stopwatch {
	return stopwatch{time.AfterFunc(limit, expire), limit, time.Now()}
}

func (w *stopwatch) pause() {
	w.timer.Stop()
	w.left -= time.Since(w.since)
}

func (w *stopwatch) resume() {
	w.since = time.Now()
	w.timer.Reset(w.left)
}
