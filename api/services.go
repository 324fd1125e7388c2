package api

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// CallsType is the bucket type in the grants for calls. The bucket is the name of the service. It is not the type of the
// entities' states, because a caller must not be able to write these directly.
const CallsType = "calls"

// Services serves ringd.v1.Services.
type Services struct {
	ringdv1.UnimplementedServicesServer
	kv *KV
}

// NewServices returns the Services service.
func NewServices(kv *KV) *Services { return &Services{kv: kv} }

// Call implements ringdv1.ServicesServer.
func (s *Services) Call(ctx context.Context, r *ringdv1.CallRequest) (*ringdv1.CallResponse, error) {
	out, err := s.kv.call(ctx, r)
	return out, statusOf(err)
}

// call carries out a call. Calls don't pass admission: a call that held a place there would wait for the reads and writes
// of its entity, which need places too. Each service has limits of its own.
func (s *KV) call(ctx context.Context, r *ringdv1.CallRequest) (*ringdv1.CallResponse, error) {
	call, err := s.callFrom(r)
	if err != nil {
		return nil, err
	}
	if err := s.calling.reserve(len(r.Body)); err != nil {
		return nil, err
	}
	defer s.calling.release(len(r.Body))
	timeout, err := timeoutFrom(r.Timeout)
	if err != nil {
		return nil, err
	}
	if _, hasDeadline := ctx.Deadline(); timeout == 0 && !hasDeadline {
		timeout = replica.DefaultTimeout
	}
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	switch answer, err := s.backend.Call(ctx, call); {
	case err != nil:
		return nil, err
	case answer.Failed:
		return &ringdv1.CallResponse{Error: &ringdv1.CallResponse_Error{Code: text(answer.Code), Message: text(string(answer.Body))}}, nil
	default:
		return &ringdv1.CallResponse{Body: answer.Body}, nil
	}
}

// callFrom checks a request and translates it.
func (s *KV) callFrom(r *ringdv1.CallRequest) (replica.Call, error) {
	agreed, err := stateOf(s.backend)
	if err != nil {
		return replica.Call{}, err
	}
	call := replica.Call{
		Service: r.Service, Key: string(r.GetKey()), Method: r.Method, Body: r.Body,
		Once: r.Delivery == ringdv1.Delivery_DELIVERY_EXACTLY_ONCE, AtMostOnce: r.Delivery == ringdv1.Delivery_DELIVERY_AT_MOST_ONCE,
	}
	if r.Service == "" {
		return call, replica.Invalid("service", "is empty")
	}
	if target, ok := r.Target.(*ringdv1.CallRequest_Partition); ok {
		if n := uint32(agreed.Ring.Partitions()); target.Partition >= n {
			return call, replica.Invalid("partition", "is %d: use 0 to %d", target.Partition, n-1)
		}
		call.Target, call.Partition = replica.TargetPartition, target.Partition
	} else if _, err := keyFrom(&ringdv1.Key{Bucket: []byte(r.Service), Key: r.GetKey()}, agreed.Settings); err != nil {
		return call, err
	}
	if most := agreed.Settings.ValueBytesMax; len(r.Body) > most {
		return call, replica.Invalid("body", "has %d bytes, above the limit of %d (value_bytes_max)", len(r.Body), most)
	}
	if err := checkDelivery(r.Delivery); err != nil {
		return call, err
	}
	call.Request, err = requestIDFrom(r.RequestId)
	return call, err
}
