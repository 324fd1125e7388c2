package admission

import "time"

// Config configures a Gate.
type Config struct {
	// LimitMin and LimitMax are the range of the gate's limit, the number of requests that may be under way. Below
	// LimitMin, too few requests would share network frames and disk syncs. LimitMax is more than any member answers
	// in a tenth of a second. It also bounds how many requests wait for a peer that hangs.
	LimitMin, LimitMax int
	// QueueMax bounds the waiting requests of each class. The default holds a burst of a few frames from a client.
	QueueMax int
	// DelayMax is how long work may wait for its turn in a vnode before the limit falls. A member that keeps up
	// sees far less. With a lower value, queues would be so short that fewer requests share frames and syncs,
	// and fewer would be answered in total.
	DelayMax time.Duration
	// WaitMoving is how long a request may wait in a queue that moves and is not flooded. Clients that wait for their
	// answers keep such a queue at a steady length, and the wait is what slows them down.
	WaitMoving time.Duration
	// FloodFor is how long the gate counts as flooded after a queue has overflowed, or a request has waited for
	// WaitMoving. Either shows that requests come regardless of the answers. If the flood lasts, the queues fill once
	// in each such period.
	FloodFor time.Duration
	// WaitMax is how long a request may wait during a flood, or if no request has begun or ended for that long. The
	// shorter WaitBusy applies then if every request of the class has had to queue for a period of WaitMax. So lasting
	// overload does not make all requests late.
	WaitMax, WaitBusy time.Duration
	// RetryMin and RetryMax bound the time after which refused requests may be tried again.
	RetryMin, RetryMax time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		LimitMin: 128, LimitMax: 8192, QueueMax: 1024,
		DelayMax: 10 * time.Millisecond,
		// WaitMoving is a fifth of a request's usual timeout, which leaves time to try another member.
		WaitMoving: time.Second, FloodFor: 10 * time.Second,
		// WaitMax is as in "Fail at Scale" (see Gate). WaitBusy is 5 ms there. But members that share their
		// cores sometimes stand still for that long, and would then refuse requests that they can answer.
		WaitMax: 100 * time.Millisecond, WaitBusy: 20 * time.Millisecond,
		RetryMin: 100 * time.Millisecond, RetryMax: 5 * time.Second,
	}
}
