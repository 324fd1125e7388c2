package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// leases is how many keys are renewed: each has one writer, which writes the next value before or
// after the last one expires.
const leases = 3

// A lease's value lasts one second plus up to leaseMax. Its writer waits up to leasePause before
// renewing it. The two are equal, so that some values expire and are swept.
const (
	leaseMax   = 6 * time.Second
	leasePause = 6 * time.Second
)

// leaseWorkload is a key with one writer. Each value is written exactly once, however often it is tried,
// to a majority of the owners, so that a majority read has to show the last one until it expires, and
// nothing afterwards.
type leaseWorkload struct {
	w      *world
	key    replica.Key
	serial int // counts the values
	// context is that of the last value whose write was acknowledged.
	context causal.Context
	value   string
	expiry  time.Time
	// sure is true if value was acknowledged and no other write has begun since.
	sure bool
}

// runLeases renews and reads the leases until faults end.
func (w *world) runLeases() {
	for i := range leases {
		l := &leaseWorkload{w: w, key: replica.Key{Type: bucketType, Bucket: "leases", Key: fmt.Sprint("l", i)}}
		w.after(w.upTo(time.Second), l.renew)
		var read func()
		read = func() {
			if !w.healed {
				l.read()
				w.after(w.upTo(time.Second), read)
			}
		}
		w.after(w.upTo(time.Second), read)
	}
}

// renew writes the next value.
func (l *leaseWorkload) renew() {
	if l.w.healed {
		return
	}
	l.serial++
	l.sure = false
	l.value = fmt.Sprintf("%s-%d", l.key.Key, l.serial)
	l.expiry = l.w.now.Add(time.Second + l.w.upTo(leaseMax)).Truncate(time.Millisecond)
	write := replica.Write{Key: l.key, Value: []byte(l.value), Context: l.context, Expiry: l.expiry.UnixMilli()}
	l.w.writeOnce(write, func(r quorum.Result) {
		if r.Err == nil {
			l.context, l.sure = r.Context, true
			l.w.reach("lease renewed")
		}
		l.w.after(l.w.upTo(leasePause), l.renew)
	})
}

// read makes a majority read and checks it against the last value.
func (l *leaseWorkload) read() {
	w := l.w
	serial := l.serial
	began := l.w.now
	if !l.sure {
		return
	}
	w.get(l.key, func(r quorum.Result) {
		if r.Err == nil && l.serial == serial && !w.recovered {
			l.judge(r.Object, began)
		}
	})
}

// judge checks that a read shows the last value before its expiry, and nothing afterwards.
func (l *leaseWorkload) judge(o causal.Object, began time.Time) {
	var shown []string
	for _, s := range causal.Fold(o, causal.FoldOptions{Now: l.w.now.UnixMilli()}).Siblings {
		shown = append(shown, string(s.Value))
	}
	switch expired := !began.Before(l.expiry); {
	case expired && len(shown) > 0:
		l.w.check.violate("%s: a majority read is stale: it has %q, %v after the last value expired",
			l.key.Key, shown, l.w.now.Sub(l.expiry))
	case expired:
		l.w.reach("lease that expired")
		if len(o.Siblings) == 0 || !o.Live() {
			l.w.reach("expired value swept")
		}
	case l.w.now.Before(l.expiry) && !slices.Equal(shown, []string{l.value}):
		l.w.check.violate("%s: a majority read is stale: it has %q, and %q expires in %v only",
			l.key.Key, shown, l.value, l.expiry.Sub(l.w.now))
	}
}
