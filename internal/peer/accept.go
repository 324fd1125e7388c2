package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"google.golang.org/grpc"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
)

// Exchange implements peerpb.PeerServer. When it returns, gRPC closes the stream.
func (s *server) Exchange(call grpc.BidiStreamingServer[peerpb.Frame, peerpb.Frame]) error {
	if !s.t.enter() {
		return toStatus(ErrClosed)
	}
	defer s.t.running.Done()
	if err := s.t.serve(call.Context(), grpcStream{call: call}); !errors.Is(err, errEnded) {
		return toStatus(err)
	}
	return nil
}

// ServeDirect takes over a connection that is identified by DirectProtocol or DirectFirstByte, and
// returns immediately. Nothing may have been read from conn yet. The context carries the peer's
// identity, as in a gRPC call.
func (t *Transport) ServeDirect(caller context.Context, conn net.Conn) {
	st := newDirectStream(conn)
	if !t.spawn(func() {
		if err := t.serve(caller, st); errors.Is(err, wire.ErrMalformed) || errors.Is(err, errNotReading) {
			// Log the error here: unlike gRPC, a plain TCP connection can't pass it to the peer.
			t.config.Logger.Debug("closed the direct connection of a peer", "addr", conn.RemoteAddr(), "error", err)
		}
	}) {
		st.close()
	}
}

// serve runs a stream that a peer has dialed, and returns why it ended.
func (t *Transport) serve(caller context.Context, st stream) (err error) {
	s := t.newSession()
	s.stream = st
	s.accepted = true
	_, s.direct = st.(*directStream)
	defer func() { s.close(err) }()
	if t.handler.Load() == nil || t.draining.Err() != nil {
		return errNotServing
	}
	first, err := s.awaitHello()
	if err != nil {
		return err
	}
	if direct, ok := st.(*directStream); ok && first.GetDirectRaft() {
		return t.serveDirectRaft(caller, direct, first)
	}
	if err := s.admit(caller, first); err != nil {
		return err
	}
	s.link.counters.incoming.Add(1)
	defer s.link.counters.incoming.Add(-1)
	own := t.ownHello(s.link.id)
	own.Shared = s.shared
	if err := sendHello(st, own); err != nil {
		return err
	}
	if s.shared {
		s.lane.offer(s)
		defer s.lane.withdraw(s)
	}
	s.link.reconnectNow()
	return s.run()
}

// awaitHello waits up to Config.DialTimeout for the dialing peer's hello message.
func (s *session) awaitHello() (*peerpb.Hello, error) {
	came := make(chan *peerpb.Hello, 1)
	s.t.spawn(func() {
		if h, err := s.readHello(); err != nil {
			s.end(err)
		} else {
			came <- h
		}
	})
	timer := time.NewTimer(s.t.dialing().DialTimeout)
	defer timer.Stop()
	select {
	case h := <-came:
		return h, nil
	case <-timer.C:
		return nil, errNoHello
	case <-s.ctx.Done():
		return nil, s.cause()
	}
}

func (s *session) readHello() (*peerpb.Hello, error) {
	if direct, ok := s.stream.(*directStream); ok {
		mark, err := direct.read(1)
		if err != nil {
			return nil, err
		}
		if mark[0] != DirectFirstByte {
			return nil, fmt.Errorf("%w: unexpected first byte %#x on a direct connection", wire.ErrMalformed, mark[0])
		}
	}
	return receiveHello(s.stream)
}

// admit checks the dialer's hello, and initializes the session from it.
func (s *session) admit(caller context.Context, first *peerpb.Hello) error {
	t := s.t
	h, err := t.parseHello(first)
	if err == nil {
		err = t.checkStreamDialer(caller, h)
	}
	if err == nil {
		err = t.checkMembers(h)
	}
	if err == nil {
		err = t.admit(h, s)
	}
	if err != nil {
		t.reportRefusal(h.member, err)
		return err
	}
	t.refused.forget(h.member)
	s.setLink(t.link(h.member))
	s.process = h.process
	s.positions.init(t, h)
	s.proof = t.callerCert(caller)
	s.link.recordHello(h)
	if h.shared && s.mayShare() && h.member.Compare(t.config.Self) < 0 {
		s.shared = true
		s.lane = s.link.clients
	}
	return nil
}
