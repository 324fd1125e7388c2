package peer

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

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
				share := func(c *Config) { c.Share = true }
				sender := startMember(t, n, c.from, echo{}, share)
				stopping := startMember(t, n, c.to, echo{answer: func(env replica.Envelope) replica.Message {
					if env.Partition == neverAnswered {
						return nil
					}
					return replica.StoreAnswer{}
				}}, share)
				stopping.onlyGRPC.Store(c.onlyGRPC)
				get(t, stopping.ask(c.from, 0, store(1), time.Time{}))
				get(t, sender.ask(c.to, 0, store(1), time.Time{}))
				synctest.Wait()
				unanswered := sender.ask(c.to, neverAnswered, store(1), time.Time{})
				// The sender reads nothing for a while, so its last request crosses the go-away.
				sender.Send(replica.Envelope{To: id(c.to), Message: store(1)}, func(replica.Envelope, error) { time.Sleep(drainWithin / 2) })
				synctest.Wait()
				answered := sender.ask(c.to, 0, store(1), time.Time{})
				synctest.Wait()
				var draining sync.WaitGroup
				draining.Go(stopping.Drain)
				synctest.Wait()
				ignored := sender.ask(c.to, 0, store(1), time.Time{})
				draining.Wait()
				stopping.stop()
				if err := get(t, answered).err; err != nil {
					t.Errorf("a request that was answered ends with: %v", err)
				}
				if err := get(t, ignored).err; err == nil || MayHaveArrived(err) {
					t.Errorf("a request after the go-away ends with: %v", err)
				}
				if err := get(t, unanswered).err; !MayHaveArrived(err) {
					t.Errorf("a request that has arrived ends with: %v", err)
				}
			})
		})
	}
}
