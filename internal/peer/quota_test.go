package peer

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/ringd/ringd/ring"
)

// TestStuckPeersLeaveRoom fills the queues to more and more peers that never answer a dial.
func TestStuckPeersLeaveRoom(t *testing.T) {
	const total, stuck = 8 << 20, 30
	inMemory(t, func(t *testing.T, n *network) {
		a := startMember(t, n, 1, echo{}, func(c *Config) {
			c.QueueBytesTotal = total
			c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if addr == "stuck" {
					<-ctx.Done()
				}
				return n.dial(ctx, addr)
			}
		})
		startMember(t, n, 2, echo{}, nil)
		all := []ring.MemberID{id(2)}
		for i := range byte(stuck) {
			all = append(all, id(3+i))
			n.set(id(3+i), "stuck")
		}
		a.SetPeers(all)
		message := store(4 << 10)
		for i := range byte(stuck) {
			for len(a.ask(3+i, 0, message, time.Time{})) == 0 { // until one is refused
			}
			if queued := a.queued.Load(); queued > total || queued < total/3 {
				t.Fatalf("%d bytes wait for %d peers", queued, i+1)
			}
			burst := make([]<-chan outcome, 3)
			if i == 0 {
				burst = make([]<-chan outcome, 250)
			}
			for j := range burst {
				burst[j] = a.ask(2, 0, message, time.Time{})
			}
			for _, answer := range burst {
				if o := get(t, answer); o.err != nil {
					t.Fatalf("beside %d stuck peers: %v", i+1, o.err)
				}
			}
		}
	})
}
