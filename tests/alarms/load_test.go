package alarms

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/proctest"
)

// load makes calls at a steady rate.
type load struct {
	// stop ends the load, and waits for the calls that are in progress.
	stop          func()
	calls, failed atomic.Int64
	lastError     atomic.Pointer[error]
}

// startLoad calls do perSecond times a second, until the load is stopped or the test ends. At most atOnce calls are
// in progress, so slow calls lower the rate. The calls are numbered from 0.
func startLoad(t *testing.T, perSecond, atOnce int, do func(ctx context.Context, i int) error) *load {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	l := &load{stop: func() { cancel(); running.Wait() }}
	t.Cleanup(l.stop)
	due := make(chan int, atOnce)
	running.Go(func() { pace(ctx, perSecond, due) })
	for range atOnce {
		running.Go(func() {
			for i := range due {
				call, done := context.WithTimeout(ctx, proctest.Within)
				err := do(call, i)
				done()
				if ctx.Err() != nil {
					return
				}
				if l.calls.Add(1); err != nil {
					l.failed.Add(1)
					l.lastError.Store(&err)
				}
			}
		})
	}
	return l
}

// pace sends perSecond numbers a second until ctx ends, and then closes due. It drops those that don't fit.
func pace(ctx context.Context, perSecond int, due chan<- int) {
	defer close(due)
	tick := time.NewTicker(max(time.Second/time.Duration(perSecond), 10*time.Millisecond))
	defer tick.Stop()
	began := time.Now()
	for i := 0; ; {
		for ; float64(i) <= time.Since(began).Seconds()*float64(perSecond); i++ {
			select {
			case due <- i:
			default:
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}
