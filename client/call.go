package client

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/knownerror"
	"github.com/ringd/ringd/replica/causal"
)

// Service is a service that members of the cluster run. Its calls take and return JSON. Package
// [github.com/ringd/ringd/service] defines services, and calls them with Go's types.
type Service struct {
	c    *Client
	name string
}

// Service returns the service with the given name.
func (c *Client) Service(name string) *Service { return &Service{c, name} }

// CallError is an error that the handler of a call has returned. Unlike an [Error], it says that
// the call was carried out.
type CallError struct {
	// Code distinguishes the errors of a service. It is empty unless the handler's error was a
	// CallError, or wrapped one.
	Code    string
	Message string
}

// Error returns the message.
func (e *CallError) Error() string { return e.Message }

// Is reports whether target is a CallError with the same code. So a service can declare its errors
// as variables, and its callers can use errors.Is.
func (e *CallError) Is(target error) bool {
	other, ok := target.(*CallError)
	return ok && e.Code != "" && e.Code == other.Code
}

// Call calls a method of the entity (the stateful instance of the service) with the given key, and
// returns the result. The error is a [*CallError] or an [*Error].
//
// A call takes effect once. The client sends it again if its member fails, but not because it is slow.
// After [ErrUnknown], repeat it with [WithRequestID] and Error.RequestID to learn the outcome. A call
// that changes nothing costs no write, unless it is repeated.
//
// Some calls can't be recognised when they are sent again: those of a service whose states merge, and
// those from a client whose clock is too far off. The client sends them only once. With
// [WithRequestID], or [Deliver] and [ExactlyOnce], they fail instead.
//
// An [AtLeastOnce] call may take effect twice. An [AtMostOnce] call also waits for its result, but is
// never retried if it may already have run.
func (s *Service) Call(ctx context.Context, key, method string, body []byte, opts ...WriteOption) ([]byte, error) {
	settings := callSettings(opts)
	mayGoOnce := settings.delivery == 0 && settings.hasNewID()
	settings.delivery = cmp.Or(settings.delivery, ExactlyOnce)
	newCall := func() *callOp {
		op := s.call(key, method, body, settings)
		op.request.Target = &ringdv1.CallRequest_Key{Key: []byte(key)}
		return op
	}
	op := newCall()
	if !mayGoOnce {
		return s.do(ctx, op)
	}
	service := serviceKey{s.name, op.key.bucketType}
	if _, merges := s.c.mergingServices.Load(service); !merges {
		result, err := s.do(ctx, op)
		refusal, ok := errors.AsType[*Error](err)
		if !ok || !op.isRefusedAsExactlyOnce(refusal) {
			return result, err
		}
		if refusal.Field == "delivery" {
			s.c.mergingServices.Store(service, true)
		}
	}
	settings.delivery = AtLeastOnce // unlike AtMostOnce, it lets the member repeat a run that has stored nothing
	return s.sendOnce(ctx, newCall())
}

// serviceKey names a service, and the bucket type of its states. The type decides the service's kind.
type serviceKey struct{ name, bucketType string }

// isRefusedAsExactlyOnce reports whether err says that the call has had no effect, and can't be exactly once.
func (op *callOp) isRefusedAsExactlyOnce(err *Error) bool {
	switch err.Code {
	case CodeInvalid:
		return err.Field == "delivery" || err.Field == "request_id"
	case CodeOverloaded: // the entity has no room for another id from a clock that is ahead
		return err.Field == "request_id"
	}
	isStored := op.key.bucketType != "" // a state in memory keeps the changes of the refused run
	return isStored && err.Code == CodeInternal && !op.repeated && knownerror.LargeResult.Matches(err.Field, err.Message)
}

// sendOnce sends a call whose retry the entity could not recognise.
func (s *Service) sendOnce(ctx context.Context, op *callOp) ([]byte, error) {
	op.resend = resendNever
	result, err := s.do(ctx, op)
	if unknown, ok := errors.AsType[*Error](err); ok && unknown.MaybeApplied {
		unknown.Message += "; the call is not sent again, because the entity could not recognise it"
		// Entities refuse an id with this time, so a program's retry can't take effect a second time.
		unknown.RequestID = RequestID(causal.NewRequestID(time.UnixMilli(1), [10]byte(op.id[6:])))
	}
	return result, err
}

// CallPartition is like Call, but calls a method that applies to a whole partition instead of one
// entity. It is [AtLeastOnce] by default.
func (s *Service) CallPartition(
	ctx context.Context, partition int, method string, body []byte, opts ...WriteOption,
) ([]byte, error) {
	op := s.call("", method, body, callSettings(opts))
	op.key.partition = new(partition)
	op.request.Target = &ringdv1.CallRequest_Partition{Partition: uint32(partition)}
	return s.do(ctx, op)
}

func (s *Service) do(ctx context.Context, op *callOp) ([]byte, error) {
	if op.takesSeries {
		op.id = RequestID(s.c.callSeries.Take(op.key.key, time.Now()))
	}
	r, err := s.c.do(ctx, op)
	if err != nil {
		return nil, err // the series ends, because the caller may retry with Error.RequestID
	}
	if op.takesSeries {
		s.c.callSeries.Release(op.key.key, causal.RequestID(op.id))
	}
	if failed := r.GetCall().GetError(); failed != nil {
		return nil, &CallError{Code: failed.Code, Message: failed.Message}
	}
	return r.GetCall().GetBody(), nil
}

type callOp struct {
	opHeader
	request ringdv1.CallRequest // template that lacks the request id and the timeout
	// takesSeries is true if the request id comes from Client.callSeries.
	takesSeries bool
}

func callSettings(opts []WriteOption) *writeSettings {
	settings := new(writeSettings)
	for _, o := range opts {
		o(settings)
	}
	return settings
}

// hasNewID reports whether no earlier request has had the id of this one.
func (s *writeSettings) hasNewID() bool { return s.id == RequestID{} || s.isNewID }

func (s *Service) call(key, method string, body []byte, settings *writeSettings) *callOp {
	op := &callOp{opHeader: opHeader{
		name:       "call",
		write:      true,
		slow:       true,
		id:         settings.requestID(),
		size:       len(s.name) + len(key) + len(method) + len(body),
		key:        objectKey{bucketType: s.c.topology.current.Load().services[s.name], bucket: s.name, key: key},
		typeState:  s.c.serviceState(s.name),
		resend:     resendCall,
		invalidErr: checkTexts(textField{"service", s.name}, textField{"method", method}),
	}}
	switch settings.delivery {
	case AtMostOnce:
		op.resend = resendNever
	case ExactlyOnce:
		op.repeated = !settings.hasNewID()
		op.takesSeries = settings.id == RequestID{}
	}
	if settings.w != nil || settings.pw != nil || settings.dw != nil || settings.ifMatch || settings.context != nil {
		op.invalidErr = cmp.Or(op.invalidErr,
			invalid("options", "a service call accepts only Deliver and WithRequestID"))
	}
	// Copy the body, because an abandoned attempt may still be sent after the call has returned.
	op.request.Service = s.name
	op.request.Method = method
	op.request.Body = append([]byte(nil), body...)
	op.request.Delivery = ringdv1.Delivery(settings.delivery)
	return op
}

func (op *callOp) head() *opHeader { return &op.opHeader }

func (op *callOp) message(timeout time.Duration) *ringdv1.PipelineRequest {
	r := &op.request
	return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Call{Call: &ringdv1.CallRequest{
		Service:   r.Service,
		Target:    r.Target,
		Method:    r.Method,
		Body:      r.Body,
		Delivery:  r.Delivery,
		RequestId: op.id[:],
		Resent:    op.repeated,
		First:     !op.repeated && r.Delivery == ringdv1.Delivery_DELIVERY_EXACTLY_ONCE,
		Timeout:   durationpb.New(timeout),
	}}}
}

// serviceState returns a synthetic strict bucket type for the calls of a service. Calls are routed
// like writes of strict keys: they go to the first owner, and are retried only if their delivery
// mode allows it.
func (c *Client) serviceState(name string) *bucketTypeState {
	s, ok := c.services.Load(name)
	if !ok {
		made := newBucketTypeState(name)
		made.learn(true)
		s, _ = c.services.LoadOrStore(name, made)
	}
	return s.(*bucketTypeState)
}

// servicesOf returns a map from service name to bucket type, built from the capabilities that the
// members announce.
func servicesOf(members []*ringdv1.Member) map[string]string {
	types := make(map[string]string)
	for _, m := range members {
		for _, capability := range m.GetCapabilities() {
			if parts := strings.Split(capability, ":"); len(parts) == 3 && parts[0] == "service" {
				types[parts[1]] = parts[2]
			}
		}
	}
	return types
}
