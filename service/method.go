package service

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/entity"
	"github.com/ringd/ringd/internal/format/jsonscan"
)

// Method is a method of entities, with an argument of type A and a result of type R.
type Method[A, R any] struct{ service, name string }

// Handle adds a method to a service, and returns it. Use struct{} for a method without an argument or without a result.
//
// An error of the handler reaches the caller as a [*client.CallError].
func Handle[S, A, R any](
	s *Service[S], name string, handler func(ctx context.Context, e *Entity[S], arg A) (R, error),
) Method[A, R] {
	s.checkNew(name)
	s.def.Methods[name] = func(ctx context.Context, e any, body []byte) ([]byte, error) {
		return callWithJSON(body, func(arg A) (R, error) { return handler(ctx, e.(*Entity[S]), arg) })
	}
	return NewMethod[A, R](s.def.Name, name)
}

// NewMethod returns a handle for the named method of the named service. It is for callers that
// don't have the service's code, and for handlers that call their own service.
func NewMethod[A, R any](service, name string) Method[A, R] { return Method[A, R]{service, name} }

// Call calls the method of the entity with the given key. Options and errors are those of [client.Service.Call].
//
// An entity handles one call at a time, so a handler can't wait for a call of its own entity. Call
// refuses that with [client.ErrInvalid] if ctx is derived from the handler's context. Entities that
// call each other in a cycle deadlock until they time out.
func (m Method[A, R]) Call(
	ctx context.Context, c *client.Client, key string, arg A, opts ...client.WriteOption,
) (result R, err error) {
	if entity.CallsItself(ctx, c, m.service, key) {
		return result, &client.Error{
			Code: client.CodeInvalid, Op: "call", Bucket: m.service, Key: key, Field: "key",
			Message: "a handler can't call its own entity, because the call would wait for the handler: call a function, or set a timer",
		}
	}
	body, err := encodeArgument(m.name, arg)
	if err == nil {
		body, err = c.Service(m.service).Call(ctx, key, m.name, body, opts...)
	}
	if err != nil {
		return result, err
	}
	return decodeResult[R](m.name, body)
}

// checkNew records an error if name is empty or already names a method. ringd.Start returns that
// error.
func (s *Service[S]) checkNew(name string) {
	if name == "" || s.def.Methods[name] != nil || s.def.PartitionMethods[name] != nil {
		s.def.Mistake = cmp.Or(s.def.Mistake,
			fmt.Errorf("the name of method %q is empty, or another method has it too", name))
	}
}

// callWithJSON calls a handler with the argument in body, and returns its encoded result. An empty
// body is the zero argument.
func callWithJSON[A, R any](body []byte, handler func(A) (R, error)) ([]byte, error) {
	var arg A
	if len(body) > 0 {
		if err := json.Unmarshal(body, &arg); err != nil {
			return nil, entity.NewBadArgument(err)
		}
		if err := jsonscan.CheckFields(body, &arg); err != nil {
			return nil, entity.NewBadArgument(fmt.Errorf("it %w", err))
		}
	}
	result, err := handler(arg)
	if err != nil {
		return nil, err
	}
	if body, err = json.Marshal(result); err != nil {
		return nil, fmt.Errorf("the result can't be encoded: %w", err)
	}
	return body, nil
}

func encodeArgument(method string, arg any) ([]byte, error) {
	body, err := json.Marshal(arg)
	if err != nil {
		return nil, &client.Error{
			Code:    client.CodeInvalid,
			Op:      "call",
			Field:   "body",
			Message: fmt.Sprintf("the argument of %s can't be encoded: %v", method, err),
		}
	}
	return body, nil
}

func decodeResult[R any](method string, body []byte) (result R, err error) {
	if err := json.Unmarshal(body, &result); err != nil {
		return result, fmt.Errorf("%s was executed, but its result is not a valid %T: %w", method, result, err)
	}
	return result, nil
}
