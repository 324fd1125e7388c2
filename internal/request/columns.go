package request

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/feeds"
	"github.com/ringd/ringd/internal/request/listing"
	"github.com/ringd/ringd/internal/request/records"
)

// This file has helper functions for the table of operations in table.go.

func bucketOfKey[Q checks.KeyRequest](r Q) account.Range { return checks.NamedBucket(r.GetKey()) }

func namedType[Q interface{ GetBucketType() string }](r Q) account.Range {
	return checks.BucketRange(r.GetBucketType(), "")
}

func ownTimeout[Q interface{ GetTimeout() *durationpb.Duration }](r Q) *durationpb.Duration {
	return r.GetTimeout()
}

func timeoutInOptions[Q interface{ GetOptions() *ringdv1.WriteOptions }](r Q) *durationpb.Duration {
	return r.GetOptions().GetTimeout()
}

func encodedSize[Q proto.Message](r Q) int { return proto.Size(r) }

// neverAdds is operationSpec.addsNothing for all requests of an operation.
func neverAdds[Q any](Q) bool { return true }

// namedLock and namedReader are operationSpec.lease for requests that name a lock, or a reader of a group.
func namedLock[Q checks.KeyRequest](_ *Core, r Q) string { return string(r.GetKey().GetKey()) }

func namedReader[Q interface {
	GetGroup() string
	GetReader() string
}](_ *Core, r Q) string {
	return r.GetGroup() + "/" + r.GetReader()
}

func updateOnlyRemoves(r *ringdv1.UpdateRequest) bool {
	return !slices.ContainsFunc(r.GetChanges(), func(c *ringdv1.Change) bool {
		_, isRemoval := c.GetChange().(*ringdv1.Change_Remove)
		return !isRemoval && !c.GetClear()
	})
}

// These name the features of a request that reveal stored values, and so need the read grant (see
// operationSpec.reveals). They appear in the error for a caller who lacks that grant.
const (
	returnedValues = "returned values"
	aCondition     = "a condition"
)

func always[Q any](revealed string) func(Q) string { return func(Q) string { return revealed } }

func putReveals(r *ringdv1.PutRequest) string {
	switch {
	case r.GetReturn() != ringdv1.PutRequest_RETURN_NOTHING:
		return returnedValues
	case r.GetIfAbsent() || r.GetIfMatch():
		return aCondition
	}
	return ""
}

func deleteReveals(r *ringdv1.DeleteRequest) string {
	if r.GetIfMatch() {
		return aCondition
	}
	return ""
}

func updateReveals(r *ringdv1.UpdateRequest) string {
	if slices.ContainsFunc(r.GetChanges(), isClear) {
		return "clear" // The response's cursor reveals the name of a stored element.
	}
	return ""
}

func isClear(c *ringdv1.Change) bool {
	_, ok := c.GetChange().(*ringdv1.Change_Clear)
	return ok
}

// aQuery names an index query in the error for a missing read grant (see operationSpec.reveals).
const aQuery = "a query"

func rangeReveals(r *ringdv1.ListRangeRequest) string {
	if r.GetValues() {
		return returnedValues
	}
	return ""
}

func listingOf(c *Core) *listing.Service { return c.listing }
func recordsOf(c *Core) *records.Service { return c.records }
func feedsOf(c *Core) *feeds.Service     { return c.feeds }

// runIn adapts a method of one of the core's services for use as operationSpec.run.
func runIn[S, Q, A any](
	service func(*Core) S, method func(S, context.Context, Q) (A, error),
) func(*Core, context.Context, Q) (A, error) {
	return func(c *Core, ctx context.Context, r Q) (A, error) { return method(service(c), ctx, r) }
}

// streamIn adapts a method of one of the core's services for use as operationSpec.stream.
func streamIn[S, Q, A any](
	service func(*Core) S, method func(S, context.Context, Q, pageSender[A]) error,
) func(*Core, context.Context, Q, pageSender[A]) error {
	return func(c *Core, ctx context.Context, r Q, send pageSender[A]) error {
		return method(service(c), ctx, r, send)
	}
}
