package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"sync/atomic"

	"google.golang.org/grpc"
)

// streamsMax limits the streams that failoverConn opens to one member, for example for feed
// readers. A member allows 512 concurrent calls per connection, and the client's other requests
// need up to 257 of them.
const streamsMax = 250

// NewStream implements grpc.ClientConnInterface. The stream goes to the first member that can be
// reached, and ends if that member is lost.
func (f failoverConn) NewStream(
	ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	open := func(f failoverConn) (*adminStream, error) { return f.openStream(ctx, desc, method, opts) }
	stream, err := open(f)
	if err != nil {
		return nil, err
	}
	if desc.ClientStreams {
		return stream, nil
	}
	retrying := &retryingStream{members: f, caller: ctx, open: open}
	retrying.mu.stream = stream
	return retrying, nil
}

func (f failoverConn) openStream(
	ctx context.Context, desc *grpc.StreamDesc, method string, opts []grpc.CallOption,
) (*adminStream, error) {
	last := f.noMemberError()
	attempts := 0
	for _, e := range f.members() {
		attempts++
		if e.streams.Add(1) > streamsMax && f.c.local == nil {
			e.streams.Add(-1)
			last = &Error{
				Code:    CodeOverloaded,
				Message: fmt.Sprintf("this client has %d streams to the member, which is its limit: create a second client for further streams", streamsMax),
			}
			continue
		}
		cc, err := f.open(ctx, e, false) // checking the member's id again is cheap compared with a stream
		if err == nil {
			return e.adminStream(forMember(ctx, f.only), cc, desc, method, opts)
		}
		e.streams.Add(-1)
		last = err
		if ctx.Err() != nil {
			break
		}
		if f.hasMetProxy(e, err) {
			return f.openStream(ctx, desc, method, opts)
		}
	}
	last.Op = path.Base(method)
	last.Attempts = attempts
	last.cause = f.c.interruption(ctx)
	return nil, last
}

// adminStream is a stream whose errors are [*Error]. It ends if its member is lost, even without a closed
// connection.
type adminStream struct {
	grpc.ClientStream
	e      *endpoint
	caller context.Context
	ctx    context.Context
	cancel context.CancelFunc
	op     string
	login  credentialSet // the certificates and the password with which the stream was opened
	heard  atomic.Bool   // set when a message arrives, cleared by the watch method
	lost   atomic.Pointer[Error]
}

func (e *endpoint) adminStream(
	ctx context.Context, cc *connection, desc *grpc.StreamDesc, method string, opts []grpc.CallOption,
) (*adminStream, error) {
	s := &adminStream{e: e, caller: ctx, op: path.Base(method), login: cc.secrets}
	s.ctx, s.cancel = context.WithCancel(ctx)
	context.AfterFunc(s.ctx, func() { e.streams.Add(-1) })
	inner, err := cc.NewStream(s.ctx, desc, method, opts...)
	if err != nil {
		return nil, s.failed(err)
	}
	s.ClientStream = inner
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.mu.closed {
		e.wg.Go(s.watch)
	}
	return s, nil
}

// SendMsg implements grpc.ClientStream.
func (s *adminStream) SendMsg(m any) error {
	if wrong := checkMessage(m); wrong != nil {
		s.cancel()
		wrong.Op = s.op
		return wrong
	}
	return s.ClientStream.SendMsg(m)
}

// RecvMsg implements grpc.ClientStream.
func (s *adminStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	switch {
	case err == nil:
		s.heard.Store(true)
		s.e.traffic.discount(m)
		return nil
	case errors.Is(err, io.EOF):
		s.cancel()
		return err
	}
	return s.failed(err)
}

// failed cancels the stream and converts err to an Error. The result never reports an unknown
// outcome, since all streaming Admin calls are read-only or safe to repeat.
func (s *adminStream) failed(err error) *Error {
	out := s.lost.Load()
	if out == nil {
		out = s.e.callFailed(s.ctx, err)
	}
	s.cancel()
	if out.rejection == ErrUnauthenticated && s.login != s.e.c.secrets() {
		// A new stream has the new login, so the caller should open one.
		out = &Error{
			Code:    CodeUnavailable,
			Address: out.Address,
			Message: "the stream was opened with a login that has been replaced since",
		}
	}
	out.Op = s.op
	out.Attempts = 1
	out.MaybeApplied = false
	out.cause = s.e.c.interruption(s.caller)
	return out
}

// watch probes the member whenever it has sent nothing for Config.Timeout, and ends the stream if
// the probe fails. It returns when the stream ends.
func (s *adminStream) watch() {
	for {
		ctx, cancel := context.WithTimeout(s.ctx, s.e.c.config.Timeout)
		select {
		case <-ctx.Done():
		case <-s.e.ctx.Done():
			cancel()
			return
		}
		cancel()
		if s.ctx.Err() != nil {
			return
		}
		if s.heard.Swap(false) {
			continue
		}
		ctx, cancel = context.WithTimeout(s.ctx, openTimeout)
		err := s.e.identify(ctx)
		cancel()
		if err != nil && s.ctx.Err() == nil {
			s.lost.Store(err)
			s.cancel()
			return
		}
	}
}
