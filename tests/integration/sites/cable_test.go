package sites_test

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// cable leads to the first member of a site, and can be cut.
type cable struct {
	address string
	// isSilent makes the cable drop all bytes, while its connections stay open.
	isSilent atomic.Bool
	mu       struct {
		sync.Mutex
		// whole ends when the cable is cut.
		whole context.Context
		cut   context.CancelFunc
	}
}

// linkByCable links s with another site, over a cable.
func (s *testSite) linkByCable(other *testSite, r *ringdv1.LinkSiteRequest) *cable {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(s.t, err)
	c, target := &cable{address: listener.Addr().String()}, other.cluster.Addresses()[0]
	c.mend()
	var running sync.WaitGroup
	running.Go(func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			running.Go(func() { c.carry(near, target) })
		}
	})
	s.t.Cleanup(func() {
		_ = listener.Close()
		c.cut()
		running.Wait()
	})
	r.Addresses = []string{c.address}
	must(s.t, s.tryLink(r))
	return c
}

func (c *cable) carry(near net.Conn, target string) {
	defer near.Close()
	c.mu.Lock()
	ctx, end := context.WithCancel(c.mu.whole)
	c.mu.Unlock()
	defer end()
	far, err := new(net.Dialer).DialContext(ctx, "tcp", target)
	if err != nil {
		return
	}
	defer far.Close()
	go func() { _, _ = io.Copy(cableEnd{c, far}, near); end() }()
	go func() { _, _ = io.Copy(cableEnd{c, near}, far); end() }()
	<-ctx.Done()
}

type cableEnd struct {
	*cable
	to io.Writer
}

func (e cableEnd) Write(p []byte) (int, error) {
	if e.isSilent.Load() {
		return len(p), nil
	}
	return e.to.Write(p)
}

func (c *cable) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.cut()
}

func (c *cable) mend() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.whole, c.mu.cut = context.WithCancel(context.Background())
}
