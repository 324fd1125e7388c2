package admission

import "time"

// rateMeter measures how often something happens, over periods of at least a second.
type rateMeter struct {
	// perSecond is the rate in the last whole period.
	perSecond float64
	// events counts what has happened since the present period began.
	events int
	began  time.Time
}

func (m *rateMeter) count(now time.Time) {
	if elapsed := now.Sub(m.began); elapsed >= time.Second {
		m.perSecond = float64(m.events) / elapsed.Seconds()
		m.events = 0
		m.began = now
	}
	m.events++
}
