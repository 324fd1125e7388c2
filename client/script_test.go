package client_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

type (
	request  = ringdv1.PipelineRequest
	response = ringdv1.PipelineResponse
)

// script plays the members' side of a conversation. Messages are written in protobuf's text format.
type script struct {
	t     *testing.T
	mu    sync.Mutex
	steps []string // the remaining pairs of a request and its response
	ids   []string // the request ids of the writes since expect
}

// scripted runs body with the bucket "b" of type "t", once over streams and once over unary calls.
func scripted(t *testing.T, body func(t *testing.T, s *script, b *client.Bucket)) {
	scriptedType(t, false, body)
}

// scriptedType is like scripted, for a bucket type that may be strict.
func scriptedType(t *testing.T, isStrict bool, body func(t *testing.T, s *script, b *client.Bucket)) {
	for name, unary := range map[string]bool{"stream": false, "unary": true} {
		t.Run(name, func(t *testing.T) {
			with(t, 3, func(t *testing.T, f *cluster) {
				f.describe = func(*member) (bool, error) { return isStrict, nil }
				c := f.client(t, nil)
				defer c.Close()
				if unary {
					c.UseUnaryCalls()
				}
				s := &script{t: t}
				f.setHook(s.answer)
				body(t, s, c.BucketType("t").Bucket("b"))
				s.expect()
			})
		})
	}
}

// expect checks that all requests expected so far have come, and sets the next pairs of a request and its response.
// A request gets the response of the first pair that it matches, and uses that pair up. Requests are written without
// key, timeout and request id. The request "*" matches anything.
func (s *script) expect(steps ...string) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.steps) > 0 {
		s.t.Errorf("never sent: %s", s.steps[0])
	}
	s.steps, s.ids = steps, nil
}

func (s *script) answer(_ context.Context, _ *member, r *request) *response {
	s.mu.Lock()
	defer s.mu.Unlock()
	r = proto.CloneOf(r)
	r.Id = 0
	s.strip(r.ProtoReflect())
	for i := 0; i < len(s.steps); i += 2 {
		if s.steps[i] == "*" || proto.Equal(r, parse(new(request), s.steps[i])) {
			out := parse(new(response), s.steps[i+1])
			s.steps = slices.Delete(s.steps, i, i+2)
			return out
		}
	}
	s.t.Errorf("sent %v, expected %q", r, s.steps)
	return refuse(codes.InvalidArgument)
}

// strip checks and removes the fields that scripts leave out.
func (s *script) strip(m protoreflect.Message) {
	for i := range m.Descriptor().Fields().Len() {
		field := m.Descriptor().Fields().Get(i)
		ok := true
		switch field.Name() {
		case "key":
			ok = proto.Equal(m.Get(field).Message().Interface(), parse(new(ringdv1.Key), `bucket_type:"t" bucket:"b" key:"k"`))
		case "timeout":
			ok = proto.Size(m.Get(field).Message().Interface()) > 0
		case "request_id":
			id := m.Get(field).Bytes()
			s.ids, ok = append(s.ids, fmt.Sprintf("%x", id)), len(id) == 16 && [16]byte(id) != [16]byte{}
		default:
			if field.Message() != nil && field.Cardinality() != protoreflect.Repeated && m.Has(field) {
				s.strip(m.Get(field).Message())
			}
			continue
		}
		if !ok {
			s.t.Errorf("wrong %s in %v", field.Name(), m.Interface())
		}
		m.Clear(field)
	}
}

func parse[M proto.Message](m M, text string) M {
	if err := prototext.Unmarshal([]byte(text), m); err != nil {
		panic(err)
	}
	return m
}

// Responses that refuse a request.
const (
	denied      = `error{code:7}`
	unavailable = `error{code:14}`
	timedOut    = `error{code:4}`
	tooLarge    = `error{code:3 too_large:true}`
)

// results collects the results of a call for same.
func results(values ...any) []any { return values }

// same compares results. It compares errors with errors.Is.
func same(t *testing.T, got []any, want ...any) {
	t.Helper()
	for i, w := range want {
		err, _ := got[i].(error)
		if target, ok := w.(error); ok && errors.Is(err, target) || reflect.DeepEqual(got[i], w) {
			continue
		}
		t.Errorf("result %d is %+v, want %+v", i, got[i], w)
	}
}

// is checks that err is want, which may be nil.
func is(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("error %v, want %v", err, want)
	}
}

func errOf[T any](_ T, err error) error { return err }

func details(t *testing.T, err error) *client.Error {
	t.Helper()
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		t.Fatalf("%v is not a *client.Error", err)
	}
	return e
}

// intercept makes a client pass each unary call to see first. If see returns an error, the call fails with it.
func intercept(see func(ctx context.Context, method string, args any) error) func(*client.Config) {
	return func(c *client.Config) {
		c.DialOptions = append(c.DialOptions, grpc.WithUnaryInterceptor(
			func(ctx context.Context, method string, args, reply any, cc *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				if err := see(ctx, path.Base(method), args); err != nil {
					return err
				}
				return next(ctx, method, args, reply, cc, opts...)
			}))
	}
}

// after returns a hook that waits for d, and then gives the response in text.
func after(d time.Duration, text string) hook {
	return func(ctx context.Context, _ *member, _ *request) *response {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
		return parse(new(response), text)
	}
}
