package connlimit

import (
	"net"
	"net/netip"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/rawsock"
)

// Times returns when the kernel established the connection with the given remote address, and when it
// last sent data over it. Before the first data, both are the same. A time that is unknown is zero.
func (l *Limiter) Times(from netip.AddrPort) (opened, lastSent time.Time) {
	l.mu.Lock()
	c := l.mu.conns[from]
	l.mu.Unlock()
	if c == nil {
		return time.Time{}, time.Time{}
	}
	return c.opened, lastSend(c.TCPConn)
}

func lastSend(c *net.TCPConn) time.Time {
	now := clock.Now() // first, so that a pause of the process can only make the result earlier
	since, ok := rawsock.SinceLastSend(c)
	if !ok {
		return time.Time{}
	}
	return now.Add(-since)
}
