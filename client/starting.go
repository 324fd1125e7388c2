package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/knownerror"
)

// starting reports whether the member refused the request because it is still starting.
func (e *Error) starting() bool {
	return e.Code == CodeUnavailable && !e.MaybeApplied && knownerror.Starting.Matches(e.Field, e.Message)
}

// lastAttemptTime is the time that has to be left for another attempt at a starting member. An
// attempt that ran into the deadline would turn a clear refusal into an unknown outcome.
const lastAttemptTime = 250 * time.Millisecond

// startupBackoff paces the attempts of one call while members are starting. The zero value is ready for use.
type startupBackoff struct {
	deadline time.Time // set by the first pause
	pauses   int
}

// pause waits before another attempt. It returns false if there is no time for one within
// Config.Timeout and the deadline of ctx. A local client never waits, because its embedded member
// may be unable to finish starting or stopping until the call returns.
func (w *startupBackoff) pause(ctx context.Context, c *Client) bool {
	if w.deadline.IsZero() {
		w.deadline = time.Now().Add(c.config.Timeout)
	}
	left := time.Until(w.deadline)
	if at, ok := ctx.Deadline(); ok {
		left = min(left, time.Until(at))
	}
	if c.local != nil || left <= lastAttemptTime {
		return false
	}
	w.pauses++
	return clock.Sleep(ctx, min(jitter(w.pauses), left-lastAttemptTime))
}

// retryingStream is a server stream that resends its request to the next member whenever a member
// refuses it because it is still starting, or because a proxy has sent it to the wrong member.
type retryingStream struct {
	members  failoverConn
	caller   context.Context
	open     func(failoverConn) (*adminStream, error)
	answered bool // a response has arrived, so a retry would deliver it twice

	// mu is needed because gRPC allows RecvMsg to run concurrently with the stream's other methods.
	mu struct {
		sync.Mutex
		stream  *adminStream
		request any
	}
}

func (s *retryingStream) current() *adminStream {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.stream
}

func (s *retryingStream) Header() (metadata.MD, error) { return s.current().Header() }
func (s *retryingStream) Trailer() metadata.MD         { return s.current().Trailer() }
func (s *retryingStream) CloseSend() error             { return s.current().CloseSend() }
func (s *retryingStream) Context() context.Context     { return s.current().Context() }

// SendMsg implements grpc.ClientStream.
func (s *retryingStream) SendMsg(m any) error {
	s.mu.Lock()
	s.mu.request = m
	s.mu.Unlock()
	return s.current().SendMsg(m)
}

// RecvMsg implements grpc.ClientStream.
func (s *retryingStream) RecvMsg(m any) error {
	var wait startupBackoff
	for {
		stream := s.current()
		err := stream.RecvMsg(m)
		if err == nil {
			s.answered = true
			return nil
		}
		refusal, ok := errors.AsType[*Error](err)
		switch {
		case s.answered || !ok:
			return err
		case s.members.hasMetProxy(stream.e, refusal):
		case !refusal.starting():
			return err
		case !wait.pause(s.caller, s.members.c):
			refusal.cause = s.members.c.interruption(s.caller)
			return refusal
		}
		if err := s.resend(); err != nil {
			return err
		}
	}
}

// resend sends the request on a new stream to the next member.
func (s *retryingStream) resend() error {
	s.members.skip++
	stream, err := s.open(s.members)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.mu.stream = stream
	request := s.mu.request
	s.mu.Unlock()
	if err := stream.SendMsg(request); err != nil {
		return err
	}
	return stream.CloseSend()
}
