package peer

import (
	"errors"
	"fmt"
	"time"

	"github.com/ringd/ringd/internal/peer/wire"
)

// drainWithin is how long Drain waits for a peer that is frozen or unreachable.
const drainWithin = time.Second

var errGoneAway = errors.New("the member has stopped")

// Drain ends the streams for requests in an orderly way, and opens no new ones. Each peer gets the
// answers that the Handler has given so far, and learns which of its requests the Handler has never
// seen. The caller still has to call Close.
func (t *Transport) Drain() {
	t.beginDrain()
	select {
	case <-t.serving.Close():
	case <-time.After(drainWithin):
	}
}

// needsGoAway reports whether the peer may send requests on s. It then has to be told of a shutdown.
func (s *session) needsGoAway() bool { return s.accepted || s.shared }

// handle passes a request to the Handler, unless the session is draining.
func (s *session) handle(it *wire.Item) {
	s.handled.Lock()
	defer s.handled.Unlock()
	if s.writer.goAway.Load() == 0 {
		s.handled.highestID = max(s.handled.highestID, it.Env.ID)
		(*s.t.handler.Load()).Receive(it.Env, s)
	}
}

// drain makes the session ignore further requests, and makes the writer send a go-away. The peer
// then closes the stream. If this member closed it with requests unread, TCP would reset the
// connection, and the last frames could be lost.
func (s *session) drain() {
	s.handled.Lock()
	defer s.handled.Unlock()
	s.writer.goAway.Store(s.handled.highestID + 1)
	s.writer.wake.notify()
}

// errLost returns the error for a request that was in flight on s, and will get no answer.
func (s *session) errLost(streamID uint64, cause error) error {
	if first := s.ignoredFrom.Load(); first != 0 && streamID >= first {
		return fmt.Errorf("%w: %w", ErrUnreachable, cause)
	}
	return fmt.Errorf("%w: %w", ErrBroken, cause)
}
