package peer

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/peer/peerpb"
)

// directRaftConn is a direct connection for raft. After the handshake, raft's bytes are sent
// without framing, so a heartbeat wakes only the raft goroutine that reads it. In a gRPC tunnel, a
// heartbeat passes through four more goroutines at each member.
type directRaftConn struct {
	net.Conn
	stream *directStream
	// reading guards the stream's buffer, which may hold bytes that came with the hello.
	reading sync.Mutex
	// greeting is held until this member has sent its hello.
	greeting sync.RWMutex
	// ctx is canceled when the connection is closed or must be closed.
	ctx    context.Context
	cancel context.CancelFunc
}

func (t *Transport) newDirectRaft(st *directStream) *directRaftConn {
	c := &directRaftConn{Conn: st.conn, stream: st}
	c.ctx, c.cancel = context.WithCancel(t.ctx)
	return c
}

// Read implements net.Conn.
func (c *directRaftConn) Read(p []byte) (int, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	return c.stream.in.Read(p)
}

// Write implements net.Conn.
func (c *directRaftConn) Write(p []byte) (int, error) {
	c.greeting.RLock()
	defer c.greeting.RUnlock()
	return c.Conn.Write(p)
}

// Close implements net.Conn.
func (c *directRaftConn) Close() error {
	c.greeting.RLock()
	defer c.greeting.RUnlock()
	defer c.cancel()
	return c.stream.socket().Close()
}

func (c *directRaftConn) end(error) { c.cancel() }

// dialDirectRaft opens a direct TCP connection for raft, after the gRPC handshake on conn. It uses
// at most half of the time left in ctx, so that the caller can still fall back to a gRPC tunnel.
func (t *Transport) dialDirectRaft(ctx context.Context, conn *clientConn, to raftTarget) (net.Conn, error) {
	within := t.config.DialTimeout
	if deadline, ok := ctx.Deadline(); ok {
		within = min(within, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	st, err := conn.dialDirect(ctx, to.addr)
	if err != nil {
		return nil, err
	}
	c := t.newDirectRaft(st.(*directStream))
	h, err := t.greetDirectRaft(ctx, st, to)
	if err == nil {
		err = t.admit(h, c)
	}
	release := func() {
		_ = c.Close()
		t.starts.leave(h.member, c)
	}
	if err == nil && !t.spawn(func() {
		defer release()
		if t.config.TLS == nil {
			<-c.ctx.Done()
		} else {
			conn.awaitOutdated(c.ctx)
		}
	}) {
		err = ErrClosed
	}
	if err != nil {
		release()
		return nil, err
	}
	return c, nil
}

// greetDirectRaft exchanges hellos as the dialer. It closes st if ctx ends first.
func (t *Transport) greetDirectRaft(ctx context.Context, st stream, to raftTarget) (hello, error) {
	stop := context.AfterFunc(ctx, st.close)
	var answer *peerpb.Hello
	err := sendHello(st, t.logHello(to.member, to.log, true))
	if err == nil {
		answer, err = receiveHello(st)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		return hello{}, err
	}
	return t.checkRaftAnswer(answer, to)
}

// serveDirectRaft hands an accepted connection to the raft listener. The last argument is the
// dialer's hello. serveDirectRaft returns when the connection must be closed.
func (t *Transport) serveDirectRaft(caller context.Context, st *directStream, first *peerpb.Hello) error {
	l := t.raft.Load()
	if l == nil {
		return errNotServing
	}
	h, err := t.checkRaftDialer(caller, first, l.log)
	if err != nil {
		return err
	}
	c := t.newDirectRaft(st)
	defer c.cancel()
	if err := t.admit(h, c); err != nil {
		return err
	}
	defer t.starts.leave(h.member, c)
	if err := c.handTo(l, t.logHello(h.member, l.log, true)); err != nil {
		return err
	}
	<-c.ctx.Done()
	return nil
}

// handTo waits until l has accepted the connection, and then sends the hello.
func (c *directRaftConn) handTo(l *raftListener, own *peerpb.Hello) error {
	c.greeting.Lock()
	defer c.greeting.Unlock()
	select {
	case l.conns <- c:
		return sendHello(c.stream, own)
	case <-l.closed:
		return errNotServing
	case <-c.ctx.Done():
		return ErrClosed
	}
}
