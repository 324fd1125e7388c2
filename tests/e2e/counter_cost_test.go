package e2e

import (
	"sync"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// TestCounterReadCostsTheSame counts the bytes between the members. A read of all increments would
// send 50 times as many for the large counter.
func TestCounterReadCostsTheSame(t *testing.T) {
	t.Parallel()
	c := proctest.Start(t, 3)
	c.Ctl().Must(t, "bucket-type", "create", "counters", "--data", "counter", "--request-timeout", "30s")
	counter := c.Client().BucketType("counters").Bucket("b").Counter("visits")
	var count int64
	increment := func(times int) {
		const callers = 10
		var all sync.WaitGroup
		for range callers {
			all.Go(func() {
				for range times / callers {
					if err := counter.Increment(t.Context(), 1, client.Deliver(client.ExactlyOnce)); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		all.Wait()
		count += int64(times)
	}
	bytesPerRead := func(members []*proctest.Process) float64 {
		const reads = 150
		sent := func() (bytes float64) {
			for _, m := range members {
				bytes += metric(t, m, "ringd_peer_sent_bytes_total")
			}
			return bytes
		}
		before := sent()
		for range reads {
			if got, err := counter.Value(t.Context()); got != count || err != nil {
				t.Fatalf("the counter is %d (%v), want %d", got, err, count)
			}
		}
		return (sent() - before) / reads
	}

	increment(20)
	young := bytesPerRead(c.Members)
	check := func(when string, members []*proctest.Process) {
		t.Helper()
		if got := bytesPerRead(members); got > 8*young {
			t.Errorf("%s: a read at %d sends %.0f bytes, and one at 20 sent %.0f", when, count, got, young)
		}
	}
	increment(1000)
	check("with all members", c.Members)
	c.Members[2].Stop()
	increment(200)
	check("while a member is down", c.Members[:2])
	c.Members[2].Start()
	check("after a member has missed increments", c.Members)
}
