package raftlog

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/ring"
)

// streamLayer is raft's network layer. Raft addresses a member by its id. streamLayer
// tracks both dialed and accepted connections in order to close them, because raft leaves accepted
// connections open.
type streamLayer struct {
	config   Config
	servers  func() []raft.Server
	listener net.Listener
	ctx      context.Context
	cancel   context.CancelFunc

	mu struct {
		sync.Mutex
		// closed is true once no more connections are allowed.
		closed bool
		// paused is true while connections are temporarily refused.
		paused bool
		open   map[*raftConn]bool
	}
}

var _ raft.StreamLayer = (*streamLayer)(nil)

func newStreamLayer(ctx context.Context, config Config, servers func() []raft.Server) *streamLayer {
	s := &streamLayer{config: config, servers: servers, listener: config.Listen(config.Name)}
	s.ctx, s.cancel = context.WithCancel(ctx)
	s.mu.open = make(map[*raftConn]bool)
	return s
}

// raftConn is a raft connection that unregisters itself from its streamLayer when it is closed.
type raftConn struct {
	net.Conn
	of *streamLayer
}

// Close implements net.Conn.
func (c *raftConn) Close() error {
	c.of.mu.Lock()
	delete(c.of.mu.open, c)
	c.of.mu.Unlock()
	return c.Conn.Close()
}

// register wraps conn and tracks it, so that closeAll can close it. If no connections are allowed,
// register closes conn.
func (s *streamLayer) register(conn net.Conn) (net.Conn, error) {
	c := &raftConn{Conn: conn, of: s}
	s.mu.Lock()
	refused := s.mu.closed || s.mu.paused
	if !refused {
		s.mu.open[c] = true
	}
	s.mu.Unlock()
	if refused {
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	return c, nil
}

// Dial implements raft.StreamLayer.
func (s *streamLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, err := ring.ParseMemberID(string(address))
	if err != nil {
		return nil, err
	}
	s.delayDial(id)
	conn, err := s.config.Dial(s.ctx, id, min(timeout, raftDial))
	if err != nil {
		return nil, err
	}
	return s.register(conn)
}

// Accept implements net.Listener.
func (s *streamLayer) Accept() (net.Conn, error) {
	conn, err := s.listener.Accept()
	if err != nil {
		return nil, err
	}
	return s.register(conn)
}

// shutdown closes all connections, and allows no more.
func (s *streamLayer) shutdown() {
	s.cancel()
	s.mu.Lock()
	s.mu.closed = true
	s.mu.Unlock()
	s.closeAll()
}

// pause sets whether the layer is paused. Pausing closes all connections, and refuses new ones
// until pause(false) is called.
func (s *streamLayer) pause(paused bool) {
	s.mu.Lock()
	changed := s.mu.paused != paused
	s.mu.paused = paused
	s.mu.Unlock()
	if changed && paused {
		s.closeAll()
	}
}

func (s *streamLayer) closeAll() {
	s.mu.Lock()
	open := s.mu.open
	s.mu.open = make(map[*raftConn]bool)
	s.mu.Unlock()
	for c := range open {
		_ = c.Conn.Close()
	}
}

// Close implements net.Listener. Raft calls it when it closes its transport.
func (s *streamLayer) Close() error { return s.listener.Close() }

// Addr implements net.Listener. It returns this member's id, by which raft knows it.
func (s *streamLayer) Addr() net.Addr { return memberIDAddr(s.config.Dir.ID()) }

type memberIDAddr ring.MemberID

// Network implements net.Addr.
func (memberIDAddr) Network() string { return "ringd" }

// String implements net.Addr.
func (a memberIDAddr) String() string { return ring.MemberID(a).String() }
