package ports

import (
	"net/http"
	"net/netip"

	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/base/memory"
	httpfront "github.com/ringd/ringd/internal/front/http"
	"github.com/ringd/ringd/internal/request"
)

// newHTTPAPI returns the front end for the paths below /v1/.
func (s *Servers) newHTTPAPI() *httpfront.API {
	return httpfront.New(httpfront.Config{
		Open: func(r *http.Request) request.Session { return s.core.Open(httpCaller(s.access.guard, r)) },
		Admit: func(r *http.Request, session request.Session) error {
			if err := s.access.checkOrigin(r); err != nil {
				return err
			}
			// As with gRPC, count the connection as a client connection from its first login until
			// it ends. If it counted as unused between requests, the member might close it just as
			// the client sends a write.
			from, _ := netip.ParseAddrPort(r.RemoteAddr) // always valid for TCP
			if !s.conns.http.UseAs(from, connlimit.API, session.User(), session.IsAdministrator) {
				return tooManyConnections(connlimit.API)
			}
			return nil
		},
		Bodies: s.config.Memory[memory.HTTPBodies], Answers: s.config.Memory[memory.HTTPAnswers],
	})
}

// checkOrigin returns an error if r comes from a host or a web page that may not reach stored data.
// That check applies only while accounts are off.
func (a *AccessControl) checkOrigin(r *http.Request) error {
	if accounts, err := a.guard.Accounts(); err != nil || accounts.Enabled {
		return err
	}
	return a.config.Origin.Check(r)
}

// ready returns the answer of /readyz. A request for /readyz?api also fails if the HTTP API would
// refuse the caller's address or Host header. Plain /readyz skips this check, because gRPC load
// balancers and container probes don't need the HTTP API.
func (s *Servers) ready(r *http.Request) (string, error) {
	text, err := s.config.Ready()
	switch {
	case err != nil || !r.URL.Query().Has("api"):
		return text, err
	case s.config.HTTPAPIOff:
		return "", httpfront.ErrOff
	}
	return text, s.access.checkOrigin(r)
}

// ServeHTTP answers a request to the HTTP port. Requests for the HTTP API skip the limits of the
// other paths, because the API has its own limits for connections and for slow clients.
func (s *Servers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case !httpfront.Claims(r.URL.Path):
		if r.URL.Path == "/healthz" {
			s.nameCluster(w, r)
		}
		s.otherPaths.ServeHTTP(w, r)
	case s.config.HTTPAPIOff:
		httpfront.Off(w, r)
	default:
		if s.noKeepAlives.Load() {
			w.Header().Set("Connection", "close")
		}
		s.httpAPI.ServeHTTP(w, r)
	}
}

// nameCluster sets the header Ringd-Cluster, unless the HTTP API would refuse the caller. With it, a
// client checks where a new connection leads before it sends its login.
func (s *Servers) nameCluster(w http.ResponseWriter, r *http.Request) {
	clusterState := s.config.Node.State()
	if clusterState != nil && !s.config.HTTPAPIOff && s.access.checkOrigin(r) == nil {
		w.Header().Set("Ringd-Cluster", clusterState.ClusterID)
	}
}

// EndKeepAlives makes each further answer of the HTTP API close its connection. So clients move to
// other members before this one has to refuse a request.
func (s *Servers) EndKeepAlives() { s.noKeepAlives.Store(true) }
