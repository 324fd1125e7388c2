package ports

import (
	"context"
	"net/netip"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// healthAwaitedMax bounds the health calls that have begun, but whose request has not arrived
	// yet. It is small, because gRPC lets such a request be as large as that of any other service.
	// At the limit, a new call cancels the oldest one, so stalled calls can't block a health check.
	healthAwaitedMax = 16
	// healthWatchesMax bounds the Watch calls of one connection. A client needs one.
	healthWatchesMax = 4
)

// limitedHealthServer is gRPC's health service with limits. The service needs limits, because anybody may
// call it without a login.
type limitedHealthServer struct {
	*health.Server
	// awaited holds the timer and the cancel function of each health call whose request message has not
	// arrived yet.
	awaited *lru.Cache[*time.Timer, context.CancelFunc]
	mu      struct {
		sync.Mutex
		watches map[netip.AddrPort]int // the number of open Watch calls per connection; entries of 0 are deleted
	}
}

func newLimitedHealth(inner *health.Server) *limitedHealthServer {
	h := &limitedHealthServer{Server: inner}
	h.mu.watches = make(map[netip.AddrPort]int)
	// NewWithEvict fails only for a size below 1.
	h.awaited, _ = lru.NewWithEvict(healthAwaitedMax, func(timer *time.Timer, cancel context.CancelFunc) {
		if timer.Stop() { // The request has not arrived.
			cancel()
		}
	})
	return h
}

type healthTimerKey struct{}

// await returns the context for a new health call. The context is cancelled unless the call's
// request message arrives in time.
func (h *limitedHealthServer) await(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(handshakeWithin, cancel)
	h.awaited.Add(timer, cancel)
	return context.WithValue(ctx, healthTimerKey{}, timer)
}

// arrived records that the request of a call has arrived.
func (h *limitedHealthServer) arrived(ctx context.Context) {
	if timer, ok := ctx.Value(healthTimerKey{}).(*time.Timer); ok {
		timer.Stop()
		h.awaited.Remove(timer)
	}
}

// Check implements healthpb.HealthServer.
func (h *limitedHealthServer) Check(
	ctx context.Context, r *healthpb.HealthCheckRequest,
) (*healthpb.HealthCheckResponse, error) {
	h.arrived(ctx)
	return h.Server.Check(ctx, r)
}

// List implements healthpb.HealthServer.
func (h *limitedHealthServer) List(
	ctx context.Context, r *healthpb.HealthListRequest,
) (*healthpb.HealthListResponse, error) {
	h.arrived(ctx)
	return h.Server.List(ctx, r)
}

// Watch implements healthpb.HealthServer.
func (h *limitedHealthServer) Watch(r *healthpb.HealthCheckRequest, stream healthpb.Health_WatchServer) error {
	h.arrived(stream.Context())
	from := addressOfCaller(stream.Context())
	defer h.addWatches(from, -1)
	if h.addWatches(from, 1) > healthWatchesMax {
		return status.Errorf(codes.ResourceExhausted, "too many health watches: a connection may have at most %d",
			healthWatchesMax)
	}
	// Keep only a small stand-in for the request, which may be large and would stay in memory during
	// the watch. All nonempty service names get the same answer, so "unknown" can stand for any of
	// them.
	var small healthpb.HealthCheckRequest
	if r.Service != "" {
		small.Service = "unknown"
	}
	r.Reset()
	return h.Server.Watch(&small, stream)
}

// addWatches adds n to a connection's count of open Watch calls, and returns the new count.
func (h *limitedHealthServer) addWatches(from netip.AddrPort, n int) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.watches[from] += n
	if h.mu.watches[from] == 0 {
		delete(h.mu.watches, from)
	}
	return h.mu.watches[from]
}

// newHealth makes the member's health service, which has limits only if the member requires TLS.
// Without TLS, anybody may call any service, so limits on this one would protect nothing.
func (s *Servers) newHealth() healthpb.HealthServer {
	s.health = health.NewServer()
	s.health.SetServingStatus("", healthpb.HealthCheckResponse_NOT_SERVING)
	if !s.access.requiresTLS() {
		return s.health
	}
	s.conns.health = newLimitedHealth(s.health)
	return s.conns.health
}

// healthEvery is how often the result of /readyz is copied to gRPC's health service.
const healthEvery = 250 * time.Millisecond

// WatchHealth calls UpdateHealth until ctx ends.
func (s *Servers) WatchHealth(ctx context.Context) { clock.Every(ctx, healthEvery, s.UpdateHealth) }

// UpdateHealth sets the status of gRPC's health service to that of /readyz, and announces it to the
// Redis Sentinel ports of the other members.
func (s *Servers) UpdateHealth() {
	status := healthpb.HealthCheckResponse_SERVING
	if _, err := s.config.Ready(); err != nil {
		status = healthpb.HealthCheckResponse_NOT_SERVING
	}
	s.health.SetServingStatus("", status)
	s.offerRedis(status == healthpb.HealthCheckResponse_SERVING)
}

// StopHealth makes the health service report, from now on, that the member does not serve.
func (s *Servers) StopHealth() { s.health.Shutdown() }
