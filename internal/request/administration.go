package request

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/request/checks"
)

// FeedRetentionDefault is the retention of a change feed that is enabled without specifying one. It
// is long enough for a reader that fails overnight to resume in the morning.
const FeedRetentionDefault = 24 * time.Hour

// Administrator is the subset of the administrative gRPC methods that other front ends also offer.
// For these, the core only checks the grant and writes the audit log, as Administer does for gRPC.
type Administrator interface {
	Status(context.Context, *ringdv1.StatusRequest) (*ringdv1.StatusResponse, error)
	ListBucketTypes(context.Context, *ringdv1.ListBucketTypesRequest) (*ringdv1.ListBucketTypesResponse, error)
	DescribeBucketType(context.Context, *ringdv1.DescribeBucketTypeRequest) (*ringdv1.DescribeBucketTypeResponse, error)
	CreateBucketType(context.Context, *ringdv1.CreateBucketTypeRequest) (*ringdv1.CreateBucketTypeResponse, error)
	UpdateBucketType(context.Context, *ringdv1.UpdateBucketTypeRequest) (*ringdv1.UpdateBucketTypeResponse, error)
	WhoAmI(context.Context, *ringdv1.WhoAmIRequest) (*ringdv1.WhoAmIResponse, error)
	Health(context.Context, *ringdv1.HealthRequest) (*ringdv1.HealthResponse, error)
}

type adminBackend struct {
	Administrator
	errorOf func(error) error
}

// WithAdministrator returns a copy of c that passes administrative requests to the given
// Administrator, once the member has a cluster state. The Administrator's methods return gRPC
// statuses. errorOf must translate those to errors that Detail understands, and nil to nil.
func (c Core) WithAdministrator(a Administrator, errorOf func(error) error) *Core {
	c.admin = adminBackend{a, errorOf}
	return &c
}

// administered adapts a method of Administrator for use as operationSpec.run.
func administered[Q, A any](
	method func(Administrator, context.Context, Q) (A, error),
) func(*Core, context.Context, Q) (A, error) {
	return func(c *Core, ctx context.Context, r Q) (answer A, err error) {
		if _, err := c.check.State(); err != nil {
			return answer, err
		}
		answer, err = method(c.admin.Administrator, ctx, r)
		return answer, c.admin.errorOf(err)
	}
}

// TypeCondition returns an error unless a bucket type, as it is now, may be changed.
type TypeCondition func(*ringdv1.BucketType) error

type typeConditionKey struct{}

// WithTypeCondition returns a context under which an UpdateBucketTypeRequest is conditional. The
// condition is no field of the request, because an older member would ignore that field over gRPC.
func WithTypeCondition(ctx context.Context, condition TypeCondition) context.Context {
	return context.WithValue(ctx, typeConditionKey{}, condition)
}

// CheckTypeCondition applies the TypeCondition of ctx, if there is one. An Administrator calls it with
// the very definition that its change replaces.
func CheckTypeCondition(ctx context.Context, current *ringdv1.BucketType) error {
	if condition, ok := ctx.Value(typeConditionKey{}).(TypeCondition); ok {
		return condition(current)
	}
	return nil
}

func updatedType(r *ringdv1.UpdateBucketTypeRequest) account.Range {
	return checks.BucketRange(r.GetBucketType().GetName(), "")
}
