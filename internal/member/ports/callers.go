package ports

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/netip"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/access/guard"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
)

// enforcer returns the checker of logins and grants for gRPC calls. Two services are exempt: health
// checks, which are open to all, and the member-to-member service, which checkTLS guards.
func (s *Servers) enforcer() grpcfront.Enforcer {
	return grpcfront.Enforcer{
		Caller: s.access.grpcCaller,
		Admit:  s.admitClient,
		Exempt: []string{healthMethods, peerMethods},
	}
}

func (a *AccessControl) grpcCaller(ctx context.Context) *guard.Caller {
	var given guard.Credentials
	if from, ok := peer.FromContext(ctx); ok {
		if info, ok := from.AuthInfo.(credentials.TLSInfo); ok {
			given = credentialsOf(info.State)
		}
		given.Address = connlimit.AddressOf(from.Addr)
	}
	if values := metadata.ValueFromIncomingContext(ctx, "authorization"); len(values) > 0 {
		given.Authorization = values[0]
	}
	return a.guard.Caller(given)
}

func httpCaller(g *guard.Guard, r *http.Request) *guard.Caller {
	var given guard.Credentials
	if r.TLS != nil {
		given = credentialsOf(*r.TLS)
	}
	given.Address, _ = netip.ParseAddrPort(r.RemoteAddr) // always valid for TCP
	given.Authorization = r.Header.Get("Authorization")
	return g.Caller(given)
}

// credentialsOf returns the user or the member that the certificate of a TLS connection names.
func credentialsOf(connection tls.ConnectionState) guard.Credentials {
	return guard.Credentials{TLS: true, Certificate: certs.Identify(connection)}
}

// guarded wraps an HTTP handler so that it serves only callers that the given access rule allows.
func guarded(g *guard.Guard, rule guard.Request, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := httpCaller(g, r).Check(r.Context(), rule)
		switch {
		case err == nil:
			next.ServeHTTP(w, r)
		case replica.KindOf(err) == replica.KindUnauthenticated:
			w.Header().Set("WWW-Authenticate", `Basic realm="ringd", charset="UTF-8"`)
			http.Error(w, err.Error(), http.StatusUnauthorized)
		case replica.KindOf(err) == replica.KindDenied:
			http.Error(w, err.Error(), http.StatusForbidden)
		default:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}
