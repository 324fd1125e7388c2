package ports

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/base/event"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

const (
	// handshakeWithin bounds the handshakes of TLS and HTTP/2 on a new connection. It allows a few
	// round trips to the other side of the world.
	handshakeWithin = 10 * time.Second
	// streamsMax is how many gRPC calls of one connection may be in flight. Further calls wait at
	// the client. The Go client needs at most 257: one stream for all small requests, and up to 256
	// calls for large ones (64 MiB in flight, at 256 KiB or more each).
	streamsMax = 512
	// headerBytesMax bounds the headers of a gRPC call or an HTTP request. It allows for the headers that proxies add.
	headerBytesMax = 32 << 10
)

// ConnLimiters bounds the connections to each listener of a member.
type ConnLimiters struct {
	files              fileBudget
	grpc, http, gossip *connlimit.Limiter
	redis, sentinel    *connlimit.Limiter
	streams            *openStreams
	health             *limitedHealthServer // nil if health calls have no limits
}

// Limits configures how many client connections a member accepts, and which optional ports it has.
type Limits struct {
	// ClientsMax is the highest number of client connections for each protocol.
	ClientsMax int
	// ClientsPerAddress bounds the client connections from one IP address. 0 means half of the protocol's total limit.
	ClientsPerAddress     int
	HasRedis, HasSentinel bool
}

// ShareFiles divides the files that this process may have open between the store and the listeners.
// It returns the bounds for the listeners, and the number of files for the store.
func ShareFiles(l Limits, log *slog.Logger) (_ ConnLimiters, storeFiles int, _ error) {
	mayOpen, err := openFiles(log)
	if err != nil {
		return ConnLimiters{}, 0, err
	}
	f := shareFiles(mayOpen, l.ClientsMax)
	if l.HasRedis {
		f.shareWithRedis(l.ClientsMax, l.HasSentinel)
	}
	return newConns(f, l.ClientsPerAddress, log), f.store, nil
}

// newConns returns a connection limiter for each listener, with the limits in f. One IP address may
// have half of the connections of each kind. If clientsPerAddress is not 0, it is the limit per
// address for client connections instead.
func newConns(f fileBudget, clientsPerAddress int, log *slog.Logger) ConnLimiters {
	limiter := func(listener string, most [connlimit.Kinds]int, clients connlimit.Kind) *connlimit.Limiter {
		var perHost [connlimit.Kinds]int
		for k := connlimit.Client; k < connlimit.Kinds; k++ {
			perHost[k] = most[k] / 2
		}
		perHost[clients] = cmp.Or(clientsPerAddress, perHost[clients])
		return connlimit.New(connlimit.Config{
			Most:    most,
			PerHost: perHost,
			Full: func(k connlimit.Kind, host netip.Addr) {
				event.ConnectionsRefused.Report(log, "listener", listener, "kind", k, "most", most[k],
					"address", host, "most per address", cmp.Or(perHost[k], most[k]))
			},
		})
	}
	return ConnLimiters{
		files: f, streams: newOpenStreams(),
		grpc: limiter("grpc", f.grpc, connlimit.Client), http: limiter("http", f.http, connlimit.API),
		redis: limiter("redis", f.redis, connlimit.Client), sentinel: limiter("sentinel", f.sentinel, connlimit.Client),
		gossip: limiter("gossip", [connlimit.Kinds]int{connlimit.Unused: f.gossip}, connlimit.Client),
	}
}

// Gossip returns the connection limiter for the gossip port, which package cluster opens.
func (c ConnLimiters) Gossip() *connlimit.Limiter { return c.gossip }

// Read returns the connection counts for the monitor, by listener and kind of connection. It omits
// combinations whose limit is 0.
func (c ConnLimiters) Read() []reading.Connections {
	var out []reading.Connections
	add := func(listener string, l *connlimit.Limiter, most [connlimit.Kinds]int) {
		for k := range connlimit.Kinds {
			if most[k] > 0 {
				out = append(out, reading.Connections{
					Listener: listener,
					Kind:     k.String(),
					Open:     l.Open(k),
					Limit:    most[k],
					Refused:  l.Refused(k),
				})
			}
		}
	}
	add("grpc", c.grpc, c.files.grpc)
	add("http", c.http, c.files.http)
	add("redis", c.redis, c.files.redis)
	add("sentinel", c.sentinel, c.files.sentinel)
	add("gossip", c.gossip, [connlimit.Kinds]int{connlimit.Unused: c.files.gossip})
	return out
}

// serverOptions returns the options that limit what one connection may use of the gRPC server. The
// given checks run first on each call, so a call that they refuse does not count towards a limit of
// connections.
func (c ConnLimiters) serverOptions(checks ...func(ctx context.Context, method string) error) []grpc.ServerOption {
	admit := func(ctx context.Context, call *tap.Info) (context.Context, error) {
		for _, check := range checks {
			if err := check(ctx, call.FullMethodName); err != nil {
				return ctx, err
			}
		}
		return c.admitCall(ctx, call)
	}
	return []grpc.ServerOption{
		grpc.ConnectionTimeout(handshakeWithin), grpc.MaxConcurrentStreams(streamsMax),
		grpc.MaxHeaderListSize(headerBytesMax), grpc.InTapHandle(admit),
		grpc.ChainStreamInterceptor(c.streams.intercept),
	}
}

var (
	// Prefix of all member-to-member methods.
	peerMethods   = "/" + string(peerpb.File_peerpb_peer_proto.Package()) + "."
	healthMethods = "/" + healthpb.Health_ServiceDesc.ServiceName + "/"
)

// admitCall runs when a gRPC call begins. It applies the connection limit for other members, and
// the limits for health checks.
func (c ConnLimiters) admitCall(ctx context.Context, call *tap.Info) (context.Context, error) {
	switch {
	case strings.HasPrefix(call.FullMethodName, peerMethods):
		return ctx, c.admitMember(ctx)
	case strings.HasPrefix(call.FullMethodName, healthMethods) && c.health != nil:
		return c.health.await(ctx), nil
	}
	return ctx, nil
}

// admitClient applies the limit of client connections. It runs after the login, so that only
// authenticated callers count.
func (c ConnLimiters) admitClient(ctx context.Context) error {
	caller := request.CallerOf(ctx)
	isAdministrator := func() bool { return caller.May(account.Need{Action: account.Administer}) }
	if !c.grpc.UseAs(addressOfCaller(ctx), connlimit.Client, caller.User(), isAdministrator) {
		return grpcfront.StatusOf(tooManyConnections(connlimit.Client))
	}
	return nil
}

// admitMember applies the limit of connections from other members.
func (c ConnLimiters) admitMember(ctx context.Context) error {
	if !c.grpc.Use(addressOfCaller(ctx), connlimit.Member) {
		return grpcfront.StatusOf(tooManyConnections(connlimit.Member))
	}
	return nil
}

func tooManyConnections(kind connlimit.Kind) error {
	return &replica.Error{
		Kind: replica.KindOverloaded, RetryAfter: time.Second,
		Message: fmt.Sprintf("the member has as many connections of kind %q as it takes, in all or from this address or user: close those that are not needed, or raise its limits (--clients-max, --clients-per-address, and how many files it may open)", kind),
	}
}

// addressOfCaller returns the remote address of a gRPC call.
func addressOfCaller(ctx context.Context) netip.AddrPort {
	if from, ok := peer.FromContext(ctx); ok {
		return connlimit.AddressOf(from.Addr)
	}
	return netip.AddrPort{}
}

// admitHTTP counts a connection towards the limit of client connections while a request is in
// flight on it. It refuses the request if that limit is reached.
func (c ConnLimiters) admitHTTP(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, err := netip.ParseAddrPort(r.RemoteAddr)
		if err == nil {
			if !c.http.Use(from, connlimit.Client) {
				w.Header().Set("Connection", "close")
				http.Error(w, "the member has reached its limit of concurrent HTTP requests",
					http.StatusServiceUnavailable)
				return
			}
			defer c.http.Use(from, connlimit.Unused)
		}
		next.ServeHTTP(w, r)
	})
}
