package ports

import (
	"cmp"
	"context"
	"net/http"

	"google.golang.org/grpc"

	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/origin"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/monitor/web"
)

type httpCallerKey struct{}

// newPage returns the member's web page, and the registrar for the services that the page calls.
func (s *Servers) newPage() (http.Handler, grpc.ServiceRegistrar) {
	enforcer := grpcfront.Enforcer{
		Caller: func(ctx context.Context) *guard.Caller { return ctx.Value(httpCallerKey{}).(*guard.Caller) },
		// ConnLimiters.admitHTTP has already applied the connection limit.
		Admit: func(context.Context) error { return nil },
	}
	page := web.New(web.Config{
		Context: func(r *http.Request) context.Context {
			return context.WithValue(r.Context(), httpCallerKey{}, httpCaller(s.access.guard, r))
		},
		Intercept: enforcer.Unary,
		CheckOrigin: func(r *http.Request) error {
			return grpcfront.StatusOf(cmp.Or(origin.CheckPage(r), s.access.checkOrigin(r)))
		},
	})
	return page, enforcer.LoginFirst(page)
}
