package ports

import (
	"cmp"
	"context"
	"net/http"
	"time"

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
		RedisKeyCounts: s.redisKeyCounts,
	})
	return page, enforcer.LoginFirst(page)
}

// redisCountWithin is how long the page waits for a new count of Redis' keys before it gets the last one.
const redisCountWithin = 5 * time.Second

func (s *Servers) redisKeyCounts(r *http.Request) (counts []float64, _ error) {
	caller := httpCaller(s.access.guard, r)
	if err := caller.Check(r.Context(), guard.Request{Action: "Redis.Execute", AnyUser: true}); err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	for _, database := range s.core.Open(caller).RedisTallies(r.Context(), redisCountWithin) {
		counts = append(counts, database.Keys)
	}
	return counts, nil
}
