package grpc

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/request"
)

// LoginFirst returns a registrar for the services of server. Their unary calls check the login
// before the request is read, so that an unauthenticated client can't make the member allocate a
// large message. An interceptor runs too late for that.
func (e Enforcer) LoginFirst(server grpc.ServiceRegistrar) grpc.ServiceRegistrar {
	return loginRegistrar{e, server}
}

type loginRegistrar struct {
	enforcer Enforcer
	server   grpc.ServiceRegistrar
}

// RegisterService implements grpc.ServiceRegistrar.
func (l loginRegistrar) RegisterService(desc *grpc.ServiceDesc, service any) {
	guarded := *desc
	guarded.Methods = slices.Clone(desc.Methods)
	for i, method := range desc.Methods {
		// Ignore the error: Enforcer.Unary later refuses any method that has no access rule.
		rule, _ := request.RuleOf("/" + desc.ServiceName + "/" + method.MethodName)
		login := guard.Request{Action: rule.Name, AnyUser: true}
		guarded.Methods[i].Handler = func(
			service any, ctx context.Context, read func(any) error, intercept grpc.UnaryServerInterceptor,
		) (any, error) {
			ctx, caller := l.enforcer.withCaller(ctx)
			if err := caller.Check(ctx, login); err != nil {
				return nil, StatusOf(err)
			}
			if err := l.enforcer.Admit(ctx); err != nil {
				return nil, err
			}
			return method.Handler(service, ctx, read, intercept)
		}
	}
	l.server.RegisterService(&guarded, service)
}
