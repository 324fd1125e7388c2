package peer

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/replica"
)

func TestADrainLeavesOnlyUnansweredRequestsInDoubt(t *testing.T) {
	for _, c := range []struct {
		from, to byte
		onlyGRPC bool
	}{{1, 2, false}, {2, 1, false}, {1, 2, true}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			inMemory(t, func(t *testing.T, n *network) {
				const neverAnswered = 1 // a partition
				var handled, answered atomic.Int64
				underLoad := make(chan struct{})
				share := func(c *Config) { c.Share = true }
				sender := startMember(t, n, c.from, echo{}, share)
				stopping := startMember(t, n, c.to, echo{answer: func(env replica.Envelope) replica.Message {
					if env.Partition == neverAnswered {
						return nil
					}
					if handled.Add(1) == 200 {
						close(underLoad)
					}
					return replica.StoreAnswer{}
				}}, share)
				stopping.onlyGRPC.Store(c.onlyGRPC)
				get(t, stopping.ask(c.from, 0, store(1), time.Time{}))
				unanswered := sender.ask(c.to, neverAnswered, store(1), time.Time{})
				var clients sync.WaitGroup
				for range 16 {
					clients.Go(func() {
						for {
							o := <-sender.ask(c.to, 0, store(1), time.Time{})
							if MayHaveArrived(o.err) {
								t.Error(o.err)
							}
							if o.err != nil {
								return
							}
							answered.Add(1)
						}
					})
				}
				<-underLoad
				began := time.Now()
				stopping.Drain()
				if time.Since(began) >= drainWithin {
					t.Error("the drain has timed out")
				}
				stopping.stop()
				clients.Wait()
				if handled.Load() != answered.Load() {
					t.Errorf("%d requests were handled, and %d answered", handled.Load(), answered.Load())
				}
				if err := get(t, unanswered).err; !MayHaveArrived(err) {
					t.Errorf("a request that has arrived ends with: %v", err)
				}
			})
		})
	}
}

func TestADrainDoesNotWaitForAnOlderRelease(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		older := startMember(t, n, 1, echo{}, func(c *Config) { c.WireMax = wire.GoAwaySince - 1 })
		stopping := startMember(t, n, 2, echo{}, nil)
		get(t, older.ask(2, 0, store(1), time.Time{}))
		began := time.Now()
		stopping.Drain()
		if took := time.Since(began); took > 0 {
			t.Errorf("the drain took %v", took)
		}
	})
}
