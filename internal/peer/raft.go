package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/ring"
)

// raftAddr implements net.Addr for an end of a raft connection.
type raftAddr string

// Network implements net.Addr.
func (raftAddr) Network() string { return "ringd-raft" }

// String implements net.Addr.
func (a raftAddr) String() string { return string(a) }

// raftListener is the net.Listener for connections of the raft log.
type raftListener struct {
	self   ring.MemberID
	log    string
	conns  chan net.Conn // not buffered: a connection waits until it is accepted
	closed chan struct{}
	once   sync.Once
}

func newRaftListener(self ring.MemberID, log string) *raftListener {
	return &raftListener{self: self, log: log, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept implements net.Listener.
func (l *raftListener) Accept() (net.Conn, error) {
	select {
	case <-l.closed:
		return nil, net.ErrClosed
	default:
	}
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *raftListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *raftListener) Addr() net.Addr { return raftAddr(l.self.String()) }

// RaftConns returns a listener for the connections that other members make with DialRaft. Connections for
// another log are refused. There is only one listener at a time: the previous one is closed.
func (t *Transport) RaftConns(log string) net.Listener {
	l := newRaftListener(t.config.Self, log)
	if before := t.raft.Swap(l); before != nil {
		before.Close()
	}
	if t.ctx.Err() != nil {
		l.Close()
	}
	return l
}

// DialRaft is like DialRaftTo, but accepts any member at addr.
func (t *Transport) DialRaft(ctx context.Context, addr, log string) (net.Conn, error) {
	return t.DialRaftTo(ctx, ring.MemberID{}, addr, log)
}

// DialRaftTo opens a connection of the raft log to the member at addr. It returns when the other side has
// accepted the connection.
//
// If the member at addr does not have the expected id, the error is an ErrRefused. Without this
// check, a leader could count the acknowledgements of one voter twice after an address was
// reassigned. If the member uses a different raft log, the error is an ErrOtherLog. Other possible
// errors are ErrUnreachable, ErrClosed and the error of ctx.
//
// Each raft connection uses a dedicated TCP connection. It lasts until either side closes it, or
// the transport is closed.
func (t *Transport) DialRaftTo(ctx context.Context, to ring.MemberID, addr, log string) (net.Conn, error) {
	target := raftTarget{to, addr, log}
	c, err := t.dialRaft(ctx, target, true)
	if errors.Is(err, errNoDirectRaft) {
		// Fall back to gRPC: a proxy between the members may forward only HTTP/2.
		t.config.Logger.Debug("raft goes over gRPC", "addr", addr, "error", err)
		c, err = t.dialRaft(ctx, target, false)
	}
	switch {
	case err == nil:
		return c, nil
	case t.ctx.Err() != nil:
		return nil, ErrClosed
	case errors.Is(err, ErrRefused) || ctx.Err() != nil:
		return nil, fmt.Errorf("raft to %s: %w", addr, err)
	}
	return nil, fmt.Errorf("raft to %s: %w: %w", addr, ErrUnreachable, err)
}

// raftTarget holds the arguments of DialRaftTo.
type raftTarget struct {
	member    ring.MemberID
	addr, log string
}

var errNoDirectRaft = errors.New("opening a direct TCP connection for raft failed")

// dialRaft exchanges hellos with a member over gRPC. It returns a direct TCP connection if
// wantsDirect is true and the other member agrees, and otherwise a tunnel through the gRPC stream.
func (t *Transport) dialRaft(ctx context.Context, to raftTarget, wantsDirect bool) (net.Conn, error) {
	conn, err := t.config.connTo(to.member, to.addr)
	if err != nil {
		return nil, err
	}
	streamCtx, cancel := context.WithCancel(t.ctx)
	stop := context.AfterFunc(ctx, cancel)
	stream, id, err := t.greetRaft(streamCtx, conn, to, wantsDirect)
	err = conn.explain(err)
	if !stop() {
		err = ctx.Err()
	}
	dialed := &dialedRaftConn{cancel: cancel}
	if err == nil {
		t.starts.meet(id)
		err = t.admit(id, dialed)
	}
	if err == nil && !id.directRaft {
		dialed.tunnel = newTunnel(stream, raftAddr(t.config.Self.String()), raftAddr(to.addr), func() {
			stream.CloseSend()
		})
		if t.spawn(func() { t.keepDialed(streamCtx, dialed, conn, id.member) }) {
			return dialed.tunnel, nil
		}
		err = ErrClosed
	}
	t.starts.leave(id.member, dialed)
	cancel()
	conn.Close()
	if err != nil {
		return nil, err
	}
	c, err := t.dialDirectRaft(ctx, conn, to)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoDirectRaft, err)
	}
	return c, nil
}

func (t *Transport) greetRaft(
	ctx context.Context, conn *clientConn, to raftTarget, wantsDirect bool,
) (grpc.BidiStreamingClient[peerpb.Bytes, peerpb.Bytes], hello, error) {
	stream, err := peerpb.NewPeerClient(conn).Raft(ctx)
	if err != nil {
		return nil, hello{}, fromStatus(err)
	}
	if err := stream.Send(&peerpb.Bytes{Hello: t.logHello(to.member, to.log, wantsDirect)}); err != nil && !errors.Is(err, io.EOF) {
		return nil, hello{}, fromStatus(err)
	}
	first, err := stream.Recv()
	if err != nil {
		return nil, hello{}, fromStatus(err)
	}
	h, err := t.checkRaftAnswer(first.GetHello(), to)
	return stream, h, err
}

// checkRaftAnswer checks the hello of the member that was dialed.
func (t *Transport) checkRaftAnswer(answer *peerpb.Hello, to raftTarget) (hello, error) {
	h, err := t.parseHello(answer)
	if err == nil {
		err = t.checkCluster(h)
	}
	if err == nil && !to.member.IsZero() && h.member != to.member {
		err = refuse("this is member %v, not %v: the address has moved", h.member, to.member)
	}
	if err == nil {
		err = checkLog(to.log, h)
	}
	return h, err
}

// checkRaftDialer checks the hello of a member that has dialed a connection of the given log.
func (t *Transport) checkRaftDialer(caller context.Context, first *peerpb.Hello, log string) (hello, error) {
	h, err := t.parseHello(first)
	if err == nil {
		err = t.checkStreamDialer(caller, h)
	}
	if err == nil {
		err = t.checkOther(h)
	}
	if err == nil {
		err = checkLog(log, h)
	}
	if err != nil {
		t.reportRefusal(h.member, err)
	}
	return h, err
}

// dialedRaftConn is a raft connection that this member has dialed, as registered with peerRestartTracker.
type dialedRaftConn struct {
	tunnel *grpcTunnelConn
	cancel context.CancelFunc
}

func (d *dialedRaftConn) end(error) { d.cancel() }

// keepDialed runs the reader and writer of an outgoing raft tunnel, and cleans up when the tunnel
// ends.
func (t *Transport) keepDialed(ctx context.Context, d *dialedRaftConn, conn *clientConn, id ring.MemberID) {
	var running sync.WaitGroup
	running.Go(func() { d.tunnel.finish(writeErrorAfter(d.tunnel.receive(t.ctx.Done()))) })
	running.Go(d.tunnel.send)
	if t.config.TLS != nil {
		running.Go(func() {
			conn.awaitOutdated(ctx)
			d.cancel()
		})
	}
	d.tunnel.linger(ctx, d.tunnel.over)
	d.cancel()
	running.Wait()
	t.starts.leave(id, d)
	conn.Close()
}

// writeErrorAfter returns the error for Write after receiving has ended with err.
func writeErrorAfter(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrClosedPipe
	}
	return err
}

// Raft implements peerpb.PeerServer. The connection ends when Raft returns.
func (s *server) Raft(stream grpc.BidiStreamingServer[peerpb.Bytes, peerpb.Bytes]) error {
	t := s.t
	if !t.enter() {
		return toStatus(ErrClosed)
	}
	defer t.running.Done()
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	defer context.AfterFunc(t.ctx, func() { cancel(ErrClosed) })()

	remote := raftAddr("")
	if p, ok := peer.FromContext(ctx); ok {
		remote = raftAddr(p.Addr.String())
	}
	l := t.raft.Load()
	if l == nil {
		return toStatus(errNotServing)
	}
	c := newTunnel(stream, l.Addr(), remote, func() {})
	greeted := make(chan hello, 1)
	if !t.spawn(func() { s.receiveRaft(stream, l.log, c, greeted, cancel) }) {
		return toStatus(ErrClosed)
	}
	timer := time.NewTimer(t.config.DialTimeout)
	defer timer.Stop()
	var id hello
	select {
	case id = <-greeted:
	case <-timer.C:
		return toStatus(errNoHello)
	case <-ctx.Done():
		return toStatus(context.Cause(ctx))
	}
	in := &acceptedRaftConn{cancel: cancel}
	if err := t.admit(id, in); err != nil {
		t.reportRefusal(id.member, err)
		return toStatus(err)
	}
	defer t.starts.leave(id.member, in)
	if id.directRaft {
		return stream.Send(&peerpb.Bytes{Hello: t.logHello(id.member, l.log, true)})
	}
	select {
	case l.conns <- c:
	case <-l.closed:
		return toStatus(errNotServing)
	case <-ctx.Done():
		return toStatus(context.Cause(ctx))
	}
	if err := stream.Send(&peerpb.Bytes{Hello: t.logHello(id.member, l.log, false)}); err != nil {
		c.finish(err)
		return err
	}
	if !t.spawn(c.send) {
		c.finish(ErrClosed)
		return toStatus(ErrClosed)
	}
	// What was written before Close is sent before the stream ends.
	c.linger(ctx, c.sent)
	if ctx.Err() != nil {
		c.finish(context.Cause(ctx))
		return toStatus(context.Cause(ctx))
	}
	return nil
}

// receiveRaft checks the dialer's hello, and then passes incoming data to c. It cancels the stream
// after any error except io.EOF, which only means that the dialer has finished writing.
func (s *server) receiveRaft(
	stream grpc.BidiStreamingServer[peerpb.Bytes, peerpb.Bytes],
	log string,
	c *grpcTunnelConn,
	greeted chan<- hello,
	cancel context.CancelCauseFunc,
) {
	first, err := stream.Recv()
	if err != nil {
		cancel(err)
		return
	}
	h, err := s.t.checkRaftDialer(stream.Context(), first.GetHello(), log)
	if err != nil {
		cancel(err)
		return
	}
	greeted <- h
	if err := c.receive(s.t.ctx.Done()); !errors.Is(err, io.EOF) {
		cancel(err)
	}
}

// acceptedRaftConn is a raft connection that this member has accepted, as registered with peerRestartTracker.
type acceptedRaftConn struct{ cancel context.CancelCauseFunc }

func (a *acceptedRaftConn) end(err error) { a.cancel(err) }
