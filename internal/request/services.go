package request

import (
	"cmp"
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// CallsType is the pseudo bucket type in grants that allow service calls, with the service's name
// as the bucket. It differs from the bucket type that stores the service's state, so that
// permission to call a service does not allow writing its state directly.
const CallsType = "calls"

func calledService(r *ringdv1.CallRequest) account.Range {
	return checks.BucketRange(CallsType, r.GetService())
}

// callAccesses leaves out the entity's state, which the service reads and writes with requests of its own.
func callAccesses(c *call, r *ringdv1.CallRequest) error {
	c.addAccess(bucketAccess{on: calledService(r), size: pacing.Size{Records: 1, Bytes: len(r.GetBody())}})
	return nil
}

// callService executes a service call. It bypasses admission, because each service enforces its own
// limits.
func (c *Core) callService(ctx context.Context, r *ringdv1.CallRequest) (*ringdv1.CallResponse, error) {
	answer, err := c.callEntity(ctx, r)
	if err != nil {
		return nil, err
	}
	return callResponse(answer), nil
}

func callResponse(answer replica.CallAnswer) *ringdv1.CallResponse {
	if answer.Failed {
		return &ringdv1.CallResponse{
			Error: &ringdv1.CallResponse_Error{Code: Text(answer.Code), Message: Text(string(answer.Body))},
		}
	}
	return &ringdv1.CallResponse{Body: answer.Body}
}

func (c *Core) callEntity(ctx context.Context, r *ringdv1.CallRequest) (none replica.CallAnswer, _ error) {
	call, err := c.callFrom(r)
	if err != nil {
		return none, err
	}
	call.User = checks.UserOf(ctx)
	tenant := ticketOf(call.User, calledService(r)).Tenant
	if !c.calling.take(tenant, len(r.Body)) {
		return none, errCallBytes
	}
	defer c.calling.release(tenant, len(r.Body))
	timeout, err := checks.TimeoutFrom(r.Timeout)
	if err != nil {
		return none, err
	}
	if _, hasDeadline := ctx.Deadline(); timeout == 0 && !hasDeadline {
		timeout = replica.DefaultTimeout
	}
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	return c.member.Call(ctx, call)
}

// callFrom validates r and converts it to a replica.Call.
func (c *Core) callFrom(r *ringdv1.CallRequest) (replica.Call, error) {
	clusterState, err := c.check.State()
	if err != nil {
		return replica.Call{}, err
	}
	call := replica.Call{
		Service:    r.Service,
		Key:        string(r.GetKey()),
		Method:     r.Method,
		Body:       r.Body,
		Once:       r.Delivery == ringdv1.Delivery_DELIVERY_EXACTLY_ONCE,
		AtMostOnce: r.Delivery == ringdv1.Delivery_DELIVERY_AT_MOST_ONCE,
		Resent:     r.Resent,
		IsFirst:    r.First,
	}
	if r.Service == "" {
		return call, replica.Invalid("service", "is empty")
	}
	if target, ok := r.Target.(*ringdv1.CallRequest_Partition); ok {
		if n := uint32(clusterState.Ring.Partitions()); target.Partition >= n {
			return call, replica.Invalid("partition", "is %d: use 0 to %d", target.Partition, n-1)
		}
		call.Target = replica.TargetPartition
		call.Partition = target.Partition
	} else {
		key, err := checks.KeyFrom(&ringdv1.Key{Bucket: []byte(r.Service), Key: r.GetKey()}, clusterState.Settings)
		if err := cmp.Or(err, checks.KeyLength(key, clusterState.Settings)); err != nil {
			return call, err
		}
	}
	if most := clusterState.Settings.ValueBytesMax; len(r.Body) > most {
		return call, replica.Invalid("body", "has %d bytes, above the limit of %d (value_bytes_max)", len(r.Body), most)
	}
	if err := checks.Delivery(r.Delivery); err != nil {
		return call, err
	}
	call.Request, err = checks.RequestIDFrom(r.RequestId)
	return call, err
}
