package ports

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/reflection"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/access/tlsport"
	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/topic"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	httpfront "github.com/ringd/ringd/internal/front/http"
	redisfront "github.com/ringd/ringd/internal/front/redis"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/ring"
)

// Config has the settings of the ports, and the components of the member that handle the incoming requests.
type Config struct {
	// ID is the id of this member.
	ID     ring.MemberID
	Access *AccessControl
	Conns  ConnLimiters
	Node   *cluster.Node
	// Peers handles the calls from other members. PeerOptions are the gRPC server options that it
	// requires.
	Peers       *peer.Transport
	PeerOptions []grpc.ServerOption
	// Core carries out the requests of clients.
	Core   *request.Core
	Topics *topic.Hub
	// Registry has the metrics that /metrics serves.
	Registry *prometheus.Registry
	// Ready returns the answer of /readyz. It returns an error if the member can't answer requests.
	Ready func() (string, error)
	// CheckStop says whether the named member may stop. An empty name means this member.
	CheckStop func(ctx context.Context, name string) (*ringdv1.CheckStopResponse, error)
	// IsUp reports whether the given member is reachable. It returns true for this member.
	IsUp func(ring.MemberID) bool
	// Memory bounds the buffers of the HTTP API and of the Redis port.
	Memory memory.Limits
	// HTTPAPIOff makes the HTTP port refuse all paths of the HTTP API.
	HTTPAPIOff bool
	// Name and RedisAddress describe the member to Redis clients. HasSentinel says that the member has a Sentinel port.
	Name, RedisAddress string
	HasSentinel        bool
}

// Servers holds a member's servers: gRPC, HTTP, Redis, and the in-process server for a program that
// embeds the member.
type Servers struct {
	config  Config
	access  *AccessControl
	core    *request.Core
	conns   ConnLimiters
	running *gate.Gate // the goroutines for which Close waits

	grpc    *grpc.Server
	health  *health.Server
	http    *http.Server
	httpAPI *httpfront.API
	// otherPaths serves the paths of the HTTP port that are not the API's.
	otherPaths http.Handler
	redis      *redisfront.Server
	local      *inProcessServer
	// noKeepAlives makes each response of the HTTP API close its connection. EndKeepAlives sets it.
	noKeepAlives atomic.Bool
}

// grpcWorkers is how many goroutines the gRPC server keeps for RPCs. When all are busy, an RPC gets
// a new goroutine, which is slower because its stack has to grow.
const grpcWorkers = 64

// connWindowBytes is the flow-control window of a whole gRPC connection. It has room for the large
// messages of a distant site. It costs no memory: gRPC reopens it as soon as data arrives, and only
// the windows of the streams bound what is unread.
const connWindowBytes = 16 << 20

// New creates the servers, which accept no connections before Serve. It calls the function register
// once, and that function must add the client services to each registrar it is given. When ctx
// ends, other members' direct (non-gRPC) connections are closed.
func New(ctx context.Context, c Config, register func(...grpc.ServiceRegistrar)) *Servers {
	s := &Servers{
		config:  c,
		access:  c.Access,
		core:    c.Core,
		conns:   c.Conns,
		running: gate.New(),
		local:   newInProcessServer(),
	}
	s.core.SetSentAfter(s.conns.sentAfter)
	s.makeGRPC(ctx)
	page, pageServices := s.newPage()
	s.http = newHTTP(c.Registry, page, s.serveStopCheck, s.ready, s.access.guard, s.access.checkOrigin, s.conns.admitHTTP)
	s.otherPaths = s.http.Handler
	s.http.Handler = s
	s.httpAPI = s.newHTTPAPI()
	s.redis = s.newRedis()
	register(s.enforcer().LoginFirst(s.grpc), pageServices, s.local)
	return s
}

// makeGRPC makes the gRPC server, with the services for other members and for health checks.
func (s *Servers) makeGRPC(ctx context.Context) {
	health := s.newHealth()
	direct := tlsport.Protocol{
		Name: peer.DirectProtocol, FirstByte: peer.DirectFirstByte,
		Serve: func(conn net.Conn, from *grpcpeer.Peer) { s.serveDirect(grpcpeer.NewContext(ctx, from), conn) },
	}
	own := []grpc.ServerOption{
		grpc.Creds(s.access.acceptor.Credentials(direct)), grpc.NumStreamWorkers(grpcWorkers),
		grpc.StaticConnWindowSize(connWindowBytes), // replaces that of PeerOptions
	}
	s.grpc = grpc.NewServer(slices.Concat(s.config.PeerOptions, grpcfront.ServerOptions(),
		s.enforcer().ServerOptions(), s.conns.serverOptions(s.checkTLS), own)...)
	s.config.Peers.Register(s.grpc)
	s.config.Peers.RegisterTopics(s.grpc,
		func(ctx context.Context, link peerpb.PeerTopics_LinkServer, hangUp context.CancelCauseFunc) {
			s.config.Topics.Serve(ctx, link, hangUp)
		})
	healthpb.RegisterHealthServer(s.grpc, health)
	reflection.Register(s.grpc)
}

// serveDirect hands a direct connection, which another member has opened without gRPC, to the
// transport. The connection has to pass the same checks and limits as a member's gRPC call. If it
// fails them, serveDirect closes it and sends no error message: the other member gets that message
// on its gRPC calls.
func (s *Servers) serveDirect(caller context.Context, conn net.Conn) {
	if s.checkTLS(caller, peerMethods) != nil || s.conns.admitMember(caller) != nil {
		_ = conn.Close()
		return
	}
	s.config.Peers.ServeDirect(caller, conn)
}

// Serve begins to accept connections. Requests of clients are refused until the member has started
// completely.
func (s *Servers) Serve(l Listeners, fail func(error)) {
	s.running.Go(s.local.serve)
	s.serveRedis(l)
	s.running.Go(func() {
		if err := s.grpc.Serve(s.conns.grpc.Listen(l.grpc)); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			fail(fmt.Errorf("serving gRPC: %w", err))
		}
	})
	s.running.Go(func() {
		listener := s.access.acceptor.ListenHTTP(s.conns.http.Listen(l.http), s.http.ReadHeaderTimeout)
		if err := serveHTTP(s.http, listener); err != nil {
			fail(fmt.Errorf("serving HTTP: %w", err))
		}
	})
}

// Local returns the server for the program that embeds the member.
func (s *Servers) Local() client.Local { return s.local }

// Redis returns the server for Redis clients.
func (s *Servers) Redis() *redisfront.Server { return s.redis }

// Close ends all connections. A clean stop calls DrainClients first.
func (s *Servers) Close() error {
	// Close the unused connections first. Otherwise grpc.Stop would wait for their handshakes to
	// finish.
	s.conns.grpc.CloseAll(connlimit.Unused)
	s.grpc.Stop()
	s.local.server.Stop()
	s.redis.Close()
	s.core.Close()
	err := s.http.Close()
	<-s.httpAPI.Close()
	<-s.running.Close()
	return err
}
