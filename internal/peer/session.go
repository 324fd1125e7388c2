package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/peer/wire"
)

// session is one stream between two members, from the hellos to its end. It carries the dialer's
// requests and their answers. A shared session also carries requests in the other direction.
type session struct {
	t      *Transport
	ctx    context.Context // its cause is why the session ended
	cancel context.CancelCauseFunc

	// These fields don't change once the hellos are exchanged.
	stream   stream
	link     *peerLink
	lane     *requestLane // the request queue that may send on this session, or nil
	process  uint64       // the random id of the peer's process, from its hello
	direct   bool         // the stream is a direct connection
	accepted bool         // true for an incoming connection
	shared   bool         // both members may send requests

	writer    frameWriter
	answers   answerQueue
	positions positionExchange
	heard     atomic.Int64 // when the last frame arrived, in nanoseconds since timeOrigin

	// handled tracks the highest request id passed to the Handler. Its lock is held during
	// Handler.Receive, so that an answer given there is sent before any shutdown notice (go-away).
	handled struct {
		sync.Mutex
		highestID uint64
	}
	// ignoredFrom is the first request id that the peer has ignored because it is shutting down, or 0.
	ignoredFrom atomic.Uint64

	// Only the goroutine that runs s.lane uses these fields.
	proof       *verifiedCert // nil without TLS
	renewAfter  time.Time     // set after a failed attempt to replace the session
	directAfter time.Time     // when to retry for a direct connection; zero if there is no reason to

	answered []inFlightRequest // scratch buffer of the reading goroutine
}

func (t *Transport) newSession() *session {
	s := &session{t: t}
	s.ctx, s.cancel = context.WithCancelCause(t.ctx)
	s.writer.s = s
	s.writer.wake = newWakeSignal()
	s.writer.stalls.init(t.config.StallAfter / 4)
	return s
}

// setLink associates the session with a peer.
func (s *session) setLink(l *peerLink) {
	s.link = l
	s.answers.mu.backlog.quota = &l.quota
}

// end cancels the session with the cause err. Only the first cause is kept.
func (s *session) end(err error) { s.cancel(err) }

// cause returns why the session has ended.
func (s *session) cause() error {
	if s.t.ctx.Err() != nil {
		return ErrClosed
	}
	return context.Cause(s.ctx)
}

// close ends the session for the given reason, unless it has ended already, and releases its stream.
func (s *session) close(err error) {
	s.end(err)
	s.writer.wake.notify()
	s.answers.close()
	if s.link != nil {
		s.t.starts.leave(s.link.id, s)
	}
	if s.stream != nil {
		s.stream.close()
	}
}

// run reads, writes and watches the stream until the session ends. The caller closes the session afterwards.
func (s *session) run() error {
	if s.needsGoAway() && s.t.serving.Enter() {
		defer s.t.serving.Leave()
	}
	now := int64(clock.Now().Sub(timeOrigin))
	s.heard.Store(now)
	s.writer.began.Store(now)
	// spawn can fail only if the transport is closed, and then s.ctx is canceled anyway.
	s.t.spawn(func() { s.end(s.receive()) })
	s.t.spawn(func() {
		// A write to an ended gRPC stream only returns io.EOF. The reader gets the actual reason.
		if err := s.writer.run(); !errors.Is(err, io.EOF) {
			s.end(err)
		}
	})
	s.watch()
	return s.cause()
}

// watch returns when the session ends. It ends the session if the peer stops reading, or falls silent.
func (s *session) watch() {
	after := s.t.config.StallAfter
	keepalive := time.NewTimer(untilBeat(clock.Now()))
	defer keepalive.Stop()
	if !s.direct {
		keepalive.Stop() // gRPC has its own pings
	}
	var draining <-chan struct{}
	if s.needsGoAway() {
		draining = s.t.draining.Done()
	}
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-draining:
			draining = nil
			s.drain()
		case <-s.writer.stalls.timer.C:
			if s.writer.stalled(clock.Now(), after) {
				s.link.counters.stalls.Add(1)
				s.end(fmt.Errorf("sending stalled: the member read nothing for %v", after))
				return
			}
		case <-keepalive.C:
			keepalive.Reset(s.keepAlive(clock.Now()))
		}
	}
}

// keepAlive requests a heartbeat if the next scheduled one would come too late, and ends the
// session if the peer's heartbeat is overdue. It returns the time until the next check.
func (s *session) keepAlive(now time.Time) time.Duration {
	const silenceMax = keepaliveAfter + keepaliveTimeout
	untilDead := time.Duration(s.heard.Load()) + silenceMax - now.Sub(timeOrigin)
	if untilDead <= 0 {
		s.end(fmt.Errorf("connection timed out: nothing came from the member for %v", silenceMax))
	}
	idle := now.Sub(timeOrigin) - time.Duration(s.writer.began.Load())
	if idle+untilBeat(now) > keepaliveAfter+beatSlack {
		s.writer.beat()
	}
	return min(untilDead, untilBeat(now))
}

// beatSlack is how recently a frame must have been sent for a heartbeat to be skipped.
const beatSlack = 100 * time.Millisecond

// untilBeat returns the time until the next heartbeats. All connections send theirs at the same
// moment, so that a member with many of them wakes no more often than one with few.
func untilBeat(now time.Time) time.Duration {
	return keepaliveAfter - now.Sub(now.Truncate(keepaliveAfter))
}

// interleaves reports whether the writer may send other messages between the pieces of a large one.
func (s *session) interleaves() bool { return s.direct && (s.lane == nil || !s.lane.isBulk()) }

// take appends the answers and the requests for the next frame to buf. If the parameter large is
// true, it also appends up to one large answer and one large request.
func (s *session) take(buf []queuedMessage, large bool) []queuedMessage {
	buf = s.answers.take(buf, s.t.config.FrameBytes, large)
	if s.lane != nil {
		buf = s.lane.take(s, buf, large)
	}
	return buf
}

// reject handles a message that can't be encoded. A request fails locally, and an answer is
// replaced by a failure.
func (s *session) reject(it queuedMessage, err error) {
	if it.onAnswer != nil {
		s.lane.reject(it, err)
		return
	}
	// The peer gets a failure, so that it does not have to wait until its deadline.
	s.refuseAnswer(&it, err)
	s.Answer(it.Env)
}

// receive reads frames until the stream breaks, and returns why.
func (s *session) receive() error {
	p := wire.FrameParser{BytesMax: s.t.config.MessageBytesMax + messageOverhead, Interleaved: s.direct}
	var items []wire.Item
	unconfirmed := 0 // bytes read since they were last acknowledged with a heartbeat
	for s.ctx.Err() == nil {
		frame, err := s.stream.receive()
		if err != nil {
			return err
		}
		now := clock.Now()
		s.heard.Store(int64(now.Sub(timeOrigin)))
		if s.direct {
			s.writer.unheard.Store(0)
			unconfirmed += headerBytes + len(frame)
			if unconfirmed >= ackEveryBytes {
				unconfirmed = 0
				s.writer.beat()
			}
			if len(frame) == 0 {
				continue // a heartbeat
			}
		}
		items, err = p.Parse(items[:0], frame, now)
		s.positions.note(&p)
		if err := cmp.Or(s.dispatch(items, now), err); err != nil {
			return err
		}
		if p.GoAway != 0 {
			s.ignoredFrom.Store(p.GoAway)
			return errGoneAway
		}
		clear(items)
	}
	return nil
}

// dispatch passes the requests of a frame to the handler, and its answers to the waiting callers.
func (s *session) dispatch(items []wire.Item, now time.Time) error {
	answers, bytes := items[:0], 0
	for i := range items {
		it := &items[i]
		bytes += it.Bytes
		it.Env.From = s.link.id
		it.Env.To = s.t.config.Self
		switch isRequest := it.IsRequest(); {
		case isRequest && (s.accepted || s.shared):
			s.handle(it)
		case !isRequest && s.lane != nil:
			answers = append(answers, *it)
		default:
			return fmt.Errorf("%w: received %T in the wrong direction of the stream", wire.ErrMalformed, it.Env.Message)
		}
	}
	s.link.counters.received(len(items), bytes)
	if len(answers) == 0 {
		return nil
	}
	return s.lane.deliver(s, answers, now)
}
