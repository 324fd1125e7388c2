package ports

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/access/guard"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/peer/peerpb"
)

// TestFilesAreShared: for any limit of open files, the store and the member's own files get their share, and no
// share is too small to serve.
func TestFilesAreShared(t *testing.T) {
	for limit := filesMin; limit <= 1<<20; limit += 1 + limit/50 {
		f := shareFiles(limit, 10_000)
		sum := filesBase + f.store + f.gossip + f.grpc[connlimit.Member] // the last term is for the connections to other members
		for k := range connlimit.Kinds {
			sum += f.grpc[k] + f.http[k]
		}
		if sum > limit || f.store < filesStoreMin || f.grpc[connlimit.Client] < 20 || f.grpc[connlimit.Member] < 32 {
			t.Fatalf("of %d files %d are given away: %+v", limit, sum, f)
		}
		f.shareWithRedis(10_000, true)
		sum = f.grpc[connlimit.Client] + f.http[connlimit.API]
		for k := range connlimit.Kinds {
			sum += f.redis[k] + f.sentinel[k]
		}
		if sum > f.clients || f.redis[connlimit.Client] < 8 || f.sentinel[connlimit.Unused] < 1 {
			t.Fatalf("with Redis, clients get %d files: %+v", sum, f)
		}
	}
	if f := shareFiles(1<<19, 10_000); f.store < 120_000 || f.clients < 40_000 {
		t.Errorf("with many files: %+v", f)
	}
	if f := shareFiles(unix.RLIM_INFINITY>>1, 500); f.grpc[connlimit.Client] != 500 {
		t.Errorf("%d clients, and 500 are wanted", f.grpc[connlimit.Client])
	}
}

// limited returns low limits for the tests.
func limited() ConnLimiters {
	most := [connlimit.Kinds]int{connlimit.Unused: 3, connlimit.Client: 2, connlimit.Member: 2}
	return newConns(fileBudget{grpc: most, http: most, gossip: 1}, 0, slog.New(slog.DiscardHandler))
}

// server returns a gRPC server with a member's limits, but without a member.
func (c ConnLimiters) server() *grpc.Server {
	config := peer.DefaultConfig()
	s := grpc.NewServer(append(config.ServerOptions(), c.serverOptions()...)...)
	healthpb.RegisterHealthServer(s, health.NewServer())
	anybody := func(context.Context) *guard.Caller { return accountsOff.Caller(guard.Credentials{}) }
	services := grpcfront.Enforcer{Caller: anybody, Admit: c.admitClient}.LoginFirst(s)
	ringdv1.RegisterAdminServer(services, ringdv1.UnimplementedAdminServer{})
	peerpb.RegisterPeerServer(s, peerpb.UnimplementedPeerServer{})
	return s
}

// TestClientsKeepOutNoMember: a client above the limit is refused, and the error says why. Members and health
// checks still get in.
func TestClientsKeepOutNoMember(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := limited()
	s := c.server()
	go s.Serve(c.grpc.Listen(l))
	defer s.Stop()
	// call returns how a call over a new connection ends; the connection stays.
	call := func(do func(context.Context, *grpc.ClientConn) error) codes.Code {
		conn, err := grpc.NewClient("passthrough:///"+l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return status.Code(do(t.Context(), conn))
	}
	client := func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := ringdv1.NewAdminClient(conn).Status(ctx, &ringdv1.StatusRequest{})
		return err
	}
	for i, want := range []codes.Code{codes.Unimplemented, codes.Unimplemented, codes.ResourceExhausted} {
		if got := call(client); got != want {
			t.Errorf("client %d: %v, want %v", i+1, got, want)
		}
	}
	if got := call(func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := peerpb.NewPeerClient(conn).Control(ctx, &peerpb.ControlRequest{})
		return err
	}); got != codes.Unimplemented {
		t.Errorf("a member beside as many clients as there may be: %v", got)
	}
	if got := call(func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{})
		return err
	}); got != codes.OK {
		t.Errorf("health: %v", got)
	}
}

// TestSilentConnectionsEnd: a connection that goes silent is closed, whatever was sent on it before.
func TestSilentConnectionsEnd(t *testing.T) {
	const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	const lingering = 500 * time.Millisecond // net/http waits so long before it closes a connection with an unread body
	for name, c := range map[string]struct {
		http  bool
		says  string
		after time.Duration
	}{
		"gRPC, nothing":             {false, "", handshakeWithin},
		"gRPC, half of a handshake": {false, preface[:20], handshakeWithin},
		"gRPC, no call":             {false, preface, 20 * time.Second}, // a ping, and no answer
		"HTTP, nothing":             {true, "", 5 * time.Second},
		"HTTP, half of a request":   {true, "GET /healthz HTTP/1.1\r\nHost:", 5 * time.Second},
		"HTTP, no second request":   {true, "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n", 2 * time.Minute},
		"HTTP, half of a body":      {true, "GET /healthz HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nx", httpWithin + lingering},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := bufconn.Listen(1 << 10)
				if c.http {
					s := newHTTP(prometheus.NewRegistry(), http.NotFoundHandler(), http.NotFound, func(*http.Request) (string, error) { return "", nil }, accountsOff, nil, limited().admitHTTP)
					go s.Serve(l)
					defer s.Close()
				} else {
					s := limited().server()
					go s.Serve(l)
					defer s.Stop()
				}
				conn, err := l.DialContext(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				began := time.Now()
				if _, err := io.WriteString(conn, c.says); err != nil {
					t.Fatal(err)
				}
				_, _ = io.Copy(io.Discard, conn)
				if took := time.Since(began); took > c.after {
					t.Errorf("it ended after %v, and may stay for %v", took, c.after)
				}
			})
		})
	}
}

// TestHTTPConnectionsAreBounded: requests above the limit are refused with an answer that says why.
func TestHTTPConnectionsAreBounded(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := limited()
	free, begun := make(chan struct{}), make(chan struct{}, 3)
	s := &http.Server{Handler: c.admitHTTP(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { begun <- struct{}{}; <-free }))}
	go s.Serve(c.http.Listen(l))
	defer s.Close()
	ask := func() *bufio.Reader {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
		return bufio.NewReader(conn)
	}
	first := ask()
	<-begun
	ask()
	<-begun
	if line, err := ask().ReadString('\n'); !strings.Contains(line, "503") {
		t.Errorf("the third request: %q, error %v", line, err)
	}
	close(free)
	if line, err := first.ReadString('\n'); !strings.Contains(line, "200") {
		t.Errorf("the first request: %q, error %v", line, err)
	}
}
