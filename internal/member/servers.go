package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/reflection"

	"github.com/ringd/ringd/api"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/access/tlsport"
	httpfront "github.com/ringd/ringd/internal/front/http"
	redisfront "github.com/ringd/ringd/internal/front/redis"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/request"
)

// servers is the part of a member that takes connections: gRPC, HTTP, Redis' protocol, and the client of the program that
// embeds the member.
type servers struct {
	*foundation
	access *access
	topics *topics
	core   *request.Core
	conns  conns

	grpc    *grpc.Server
	health  *health.Server
	http    *http.Server
	httpAPI *httpfront.API
	redis   *redisfront.Server
	local   *local
	client  *client.Client // of local
}

// grpcWorkers is how many goroutines are kept for RPCs. Any further RPC gets a new one, and pays for the growth of its stack.
const grpcWorkers = 64

// open makes the servers, but takes no connections yet. It returns where the services for clients have to be registered.
func (s *servers) open(core *request.Core, forPeers []grpc.ServerOption, registry *prometheus.Registry, ready func() (string, error)) []grpc.ServiceRegistrar {
	s.core, s.local = core, newLocal()
	health := s.newHealth()
	direct := tlsport.Protocol{Name: peer.DirectProtocol, FirstByte: peer.DirectFirstByte, Serve: s.serveDirect}
	own := []grpc.ServerOption{grpc.Creds(s.access.acceptor.Credentials(direct)), grpc.NumStreamWorkers(grpcWorkers)}
	s.grpc = grpc.NewServer(slices.Concat(forPeers, api.ServerOptions(), s.enforcer().ServerOptions(), s.conns.serverOptions(s.access.checkTLS), own)...)
	s.peers.Register(s.grpc)
	s.peers.RegisterTopics(s.grpc, s.topics.serveLink)
	healthpb.RegisterHealthServer(s.grpc, health)
	reflection.Register(s.grpc)
	page, pageServices := s.newPage()
	s.http = newHTTP(registry, page, ready, s.access.guard, s.conns.admitHTTP)
	s.httpAPI, s.redis = s.newHTTPAPI(), s.newRedis(ready)
	s.http.Handler = s.withHTTPAPI(s.http.Handler)
	return []grpc.ServiceRegistrar{s.enforcer().LoginFirst(s.grpc), pageServices, s.local}
}

// serveDirect passes the direct connection of another member to the transport. The connection has to pass the same checks
// and limits as a gRPC call of the members' service. The dialer has learned the reason for a refusal from such a call.
func (s *servers) serveDirect(conn net.Conn, from *grpcpeer.Peer) {
	caller := grpcpeer.NewContext(s.ctx, from)
	if s.access.checkTLS(caller, peerMethods) != nil || s.conns.use(caller, connlimit.Member) != nil {
		_ = conn.Close()
		return
	}
	s.peers.ServeDirect(caller, conn)
}

// serve begins to accept connections. Requests of clients are refused until the member has started
// completely.
func (s *servers) serve(l listeners) {
	s.serveRedis(l)
	s.running.Go(func() {
		if err := s.grpc.Serve(s.conns.grpc.Listen(l.grpc)); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			s.fail(fmt.Errorf("gRPC: %w", err))
		}
	})
	s.running.Go(func() {
		if err := serveHTTP(s.http, s.access.acceptor.ListenHTTP(s.conns.http.Listen(l.http), s.http.ReadHeaderTimeout)); err != nil {
			s.fail(fmt.Errorf("HTTP: %w", err))
		}
	})
}

// openToProgram gives the program that embeds the member its client.
func (s *servers) openToProgram(ctx context.Context) (err error) {
	s.running.Go(s.local.serve)
	s.client, err = client.DialLocal(ctx, s.local)
	return err
}

// stopHealth has the health service say from now on that the member does not serve.
func (s *servers) stopHealth() {
	if s.health != nil {
		s.health.Shutdown()
	}
}

// close ends all connections. A clean stop calls sendClientsAway first.
func (s *servers) close() error {
	if s.grpc == nil {
		return nil
	}
	s.conns.grpc.CloseAll(connlimit.Unused) // Stop would wait for their handshakes
	s.grpc.Stop()
	s.local.server.Stop()
	s.redis.Close()
	s.core.Close()
	var err error
	if s.client != nil {
		err = s.client.Close()
	}
	err = errors.Join(err, s.http.Close())
	<-s.httpAPI.Close()
	return err
}
