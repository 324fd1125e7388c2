package ports

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// GoAwayWithin is how long a member usually waits for clients to finish their calls and close their connections.
	GoAwayWithin = 2 * time.Second
	// unusedWithin is how long a stopping member waits for connections that have made no call yet. Then it closes them.
	unusedWithin = GoAwayWithin / 2
	// lastAnswersWithin is how long a stopping member waits for the errors of unfinished calls to be sent.
	lastAnswersWithin = time.Second
	// goneEvery is how often a stopping member checks whether its clients have disconnected.
	goneEvery = 10 * time.Millisecond
)

// DrainClients is the first step of a clean stop. The member reports that it is not ready, closes
// its gRPC listener, and sends GOAWAY on every connection. The HTTP API and the Redis port finish
// their running requests, and take no new ones.
//
// DrainClients then waits until the clients have closed their connections, or until giveUp returns
// true, but no longer than the given timeout. The member serves meanwhile, so a call that was sent
// before the GOAWAY arrived still succeeds.
func (s *Servers) DrainClients(within time.Duration, giveUp func() bool) {
	s.health.Shutdown()
	s.offerRedis(false)
	httpDone, redisDone := s.httpAPI.Close(), s.redis.Drain()
	// GracefulStop also waits for the streams of other members, so it returns only when Close has stopped the server.
	s.running.Go(s.grpc.GracefulStop)
	s.running.Go(s.core.CloseFeeds) // Otherwise readers of change feeds would keep their connections open.
	s.config.Topics.Close()         // Otherwise subscribers of topics would keep their connections open.
	for began := clock.Now(); !giveUp() && clock.Now().Sub(began) < within; time.Sleep(goneEvery) {
		if clock.Now().Sub(began) >= unusedWithin {
			// Close the connections that have made no call yet, because gRPC sends no GOAWAY at all
			// while any connection is in its handshake.
			s.conns.grpc.CloseAll(connlimit.Unused)
		}
		if s.isGRPCDone() && isDone(httpDone) && isDone(redisDone) {
			return
		}
	}
}

// AwaitLastAnswers waits briefly for the gRPC calls that the stop has cut short to send their errors.
// If Close ended their connections first, clients would see UNAVAILABLE, and might repeat a write that
// was applied. Call it after DrainClients.
func (s *Servers) AwaitLastAnswers() {
	for began := clock.Now(); !s.isGRPCDone() && clock.Now().Sub(began) < lastAnswersWithin; {
		time.Sleep(goneEvery)
	}
}

// isGRPCDone reports whether all gRPC clients have disconnected, except those with a stream of requests.
func (s *Servers) isGRPCDone() bool {
	return s.conns.grpc.Open(connlimit.Unused) == 0 &&
		!slices.ContainsFunc(s.conns.grpc.Addresses(connlimit.Client), s.conns.streams.lacks)
}

func isDone(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// openStreams tracks the connections on which a client sends its requests over a gRPC stream, as
// the Go client does. GOAWAY does not end such a stream, so a stopping member does not wait for
// these connections to close. The Go client ends the stream before its next request. Other clients
// learn of the stop when their requests are refused.
type openStreams struct {
	mu struct {
		sync.Mutex
		count map[netip.AddrPort]int // open streams by client address; an entry is deleted when it reaches 0
	}
}

func newOpenStreams() *openStreams {
	s := new(openStreams)
	s.mu.count = make(map[netip.AddrPort]int)
	return s
}

// intercept is a grpc.StreamServerInterceptor that counts each connection's open streams of
// requests.
func (s *openStreams) intercept(
	service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	if info.IsClientStream {
		from := addressOfCaller(stream.Context())
		s.add(from, 1)
		defer s.add(from, -1)
	}
	return handle(service, stream)
}

func (s *openStreams) add(from netip.AddrPort, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.count[from] += n
	if s.mu.count[from] == 0 {
		delete(s.mu.count, from)
	}
}

// lacks reports whether the connection from the given address has no open stream of requests.
func (s *openStreams) lacks(from netip.AddrPort) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.count[from] == 0
}
