package vnode

import "github.com/ringd/ringd/replica/causal"

// expiryClock decides whether values have expired. The fields reached and timeOfDay are a lower and
// an upper bound on the true time, in Unix milliseconds (see view.View.TimeReached and TimeOfDay).
type expiryClock struct {
	reached, timeOfDay int64
	isUnknown          bool
}

func (x *Executor) expiryClock() expiryClock {
	return expiryClock{
		reached:   x.view.TimeReached.UnixMilli(),
		timeOfDay: x.view.TimeOfDay.UnixMilli(),
		isUnknown: x.config.Clock.IsUnknown,
	}
}

// mayHaveExpired reports whether the values of o have expired according to a local clock that no
// other member has confirmed. The executor can then neither return nor hide them.
func (c expiryClock) mayHaveExpired(o causal.Object) bool {
	return c.isUnknown && o.Live() && !o.LiveAt(c.timeOfDay)
}
