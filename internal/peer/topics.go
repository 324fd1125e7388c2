package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/ring"
)

// topicStreamHandle is a connection for pub/sub topics, as registered with peerRestartTracker.
type topicStreamHandle struct{ cancel context.CancelCauseFunc }

func (l *topicStreamHandle) end(err error) { l.cancel(err) }

// DialTopics opens a pub/sub stream to the given member, and exchanges hellos. The stream has its
// own connection, so that its traffic never delays a request. It breaks when certificates change.
// The caller must cancel ctx to close it.
func (t *Transport) DialTopics(ctx context.Context, to ring.MemberID) (peerpb.PeerTopics_LinkClient, error) {
	addr, ok := t.config.Resolve(to)
	if !ok {
		return nil, fmt.Errorf("%w: its address is not known", ErrUnreachable)
	}
	conn, err := t.config.connTo(to, addr)
	if err != nil {
		return nil, err
	}
	l := new(topicStreamHandle)
	ctx, l.cancel = context.WithCancelCause(ctx)
	unwatch := context.AfterFunc(t.ctx, func() { l.end(ErrClosed) })
	release := func() {
		unwatch()
		l.end(errReplaced)
		t.starts.leave(to, l)
		conn.Close()
	}
	stream, err := t.greetTopics(ctx, conn, l)
	if err == nil && !t.spawn(func() {
		defer release()
		if t.config.TLS == nil {
			<-ctx.Done()
		} else {
			conn.awaitOutdated(ctx)
		}
	}) {
		err = ErrClosed
	}
	if err != nil {
		defer release()
		return nil, conn.explain(err)
	}
	return stream, nil
}

func (t *Transport) greetTopics(
	ctx context.Context, conn *clientConn, l *topicStreamHandle,
) (peerpb.PeerTopics_LinkClient, error) {
	defer time.AfterFunc(t.config.DialTimeout, func() { l.end(errNoHello) }).Stop()
	stream, err := peerpb.NewPeerTopicsClient(conn).Link(ctx)
	if err != nil {
		return nil, fromStatus(err)
	}
	if err := stream.Send(&peerpb.Interests{Hello: t.ownHello(conn.to)}); err != nil && !errors.Is(err, io.EOF) {
		return nil, fromStatus(err)
	}
	first, err := stream.Recv()
	if err != nil {
		return nil, fromStatus(err)
	}
	h, err := t.parseHello(first.GetHello())
	if err != nil {
		return nil, err
	}
	if h.member != conn.to {
		return nil, refuse("this is member %v, not %v: the address has moved", h.member, conn.to)
	}
	return stream, t.admitTopics(h, l)
}

// admitTopics checks the peer's hello on a pub/sub stream. Both ends call it.
func (t *Transport) admitTopics(h hello, l *topicStreamHandle) error {
	if err := t.checkMembers(h); err != nil {
		return err
	}
	return t.admit(h, l)
}

// TopicsHandler serves a pub/sub stream that another member has opened, after the handshake.
// Calling hangUp closes the stream and cancels ctx.
type TopicsHandler func(ctx context.Context, link peerpb.PeerTopics_LinkServer, hangUp context.CancelCauseFunc)

// RegisterTopics adds the pub/sub service to r, which must be the server that was passed to
// Register.
func (t *Transport) RegisterTopics(r grpc.ServiceRegistrar, handle TopicsHandler) {
	peerpb.RegisterPeerTopicsServer(r, &topicsServer{t: t, handle: handle})
}

type topicsServer struct {
	peerpb.UnimplementedPeerTopicsServer
	t      *Transport
	handle TopicsHandler
}

// Link implements peerpb.PeerTopicsServer. A blocked Send or Recv ends only when Link returns, so
// they run in other goroutines.
func (s *topicsServer) Link(stream peerpb.PeerTopics_LinkServer) error {
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	defer context.AfterFunc(s.t.ctx, func() { cancel(ErrClosed) })()
	if !s.t.spawn(func() { cancel(s.serve(ctx, stream, &topicStreamHandle{cancel})) }) {
		return toStatus(ErrClosed)
	}
	<-ctx.Done()
	return toStatus(context.Cause(ctx))
}

func (s *topicsServer) serve(ctx context.Context, stream peerpb.PeerTopics_LinkServer, l *topicStreamHandle) error {
	t := s.t
	timer := time.AfterFunc(t.config.DialTimeout, func() { l.end(errNoHello) })
	first, err := stream.Recv()
	timer.Stop()
	if err != nil {
		return err
	}
	h, err := t.parseHello(first.GetHello())
	if err == nil {
		err = t.checkStreamDialer(ctx, h)
	}
	if err == nil {
		err = t.admitTopics(h, l)
	}
	if err != nil {
		t.reportRefusal(h.member, err)
		return err
	}
	defer t.starts.leave(h.member, l)
	if err := stream.Send(&peerpb.Deliveries{Hello: t.ownHello(h.member)}); err != nil {
		return err
	}
	s.handle(ctx, stream, l.cancel)
	return nil
}
