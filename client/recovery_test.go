package client_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// A unary call survives the end of the stream beside it, and is canceled when the caller gives up.
func TestLifetimeOfAUnaryCall(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.connect(t, c)
		large := make([]byte, 300<<10)
		f.setHook(after(time.Second, `put{}`))
		time.AfterFunc(time.Millisecond, f.members[0].breakStreams)
		is(t, errOf(c.Bucket("b").Put(t.Context(), "k", large, client.Deliver(client.AtMostOnce))), nil)
		var canceled atomic.Bool
		f.setHook(func(ctx context.Context, _ *member, _ *request) *response {
			<-ctx.Done()
			canceled.Store(true)
			return nil
		})
		is(t, errOf(c.Bucket("b").Put(t.Context(), "k", large)), client.ErrUnknown)
		synctest.Wait()
		same(t, results(canceled.Load()), true)
	})
}

// Answered calls keep a batch going beyond Config.Timeout. A batch does not wait for a retry that would come too
// late, and it does not trust a response with too few results.
func TestAnswersToBatchCalls(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		var short atomic.Bool
		c := f.client(t, intercept(func(_ context.Context, _ string, args any) error {
			if b, ok := args.(*ringdv1.BatchPutRequest); ok {
				<-time.After(1900 * time.Millisecond)
				if short.Load() {
					b.Requests = b.Requests[1:]
				}
			}
			return nil
		}))
		defer c.Close()
		last := func(n int, o ...client.PutOption) error {
			return c.Bucket("b").BatchPut(t.Context(), slices.Repeat([]client.PutItem{{Key: "k"}}, n), o...)[n-1].Err
		}
		f.setHook(after(0, `put{}`))
		is(t, last(4002), nil) // three rounds of calls
		f.setHook(after(0, `error{code:8 retry_after{seconds:60}}`))
		is(t, last(2), client.ErrOverloaded)
		short.Store(true)
		is(t, last(2, client.Deliver(client.AtMostOnce)), client.ErrUnknown)
	})
}

// Once the client has stopped hedging and passing on refused requests, successful requests make it resume both.
func TestBudgetsRecover(t *testing.T) {
	for _, trouble := range []hook{after(4*time.Second, denied), after(0, `error{code:8 retry_after{seconds:60}}`)} {
		with(t, 2, func(t *testing.T, f *cluster) {
			c := f.client(t, nil)
			defer c.Close()
			value := make([]byte, 64<<10) // large enough for a probe, which shows that the member is only slow
			attempts := func() int { return details(t, errOf(c.Bucket("b").Put(t.Context(), "k", value))).Attempts }
			f.setHook(trouble)
			for i := 0; attempts() > 1; i++ {
				if i > 200 {
					t.Fatal("second attempts never stop")
				}
			}
			f.setHook(nil)
			fill(t, c.Bucket("b"), 20)
			f.setHook(trouble)
			same(t, results(attempts()), 2)
		})
	}
}

// A read whose last attempt got no answer is reported as a timeout, not with the error of an earlier attempt.
func TestReadThatFailsAndThenTimesOut(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.members[0].setHook(after(0, unavailable))
		f.members[1].setHook(after(time.Hour, ``))
		is(t, errOf(c.Bucket("b").Get(t.Context(), f.keyAt(0))), client.ErrUnknown)
	})
}

// gatedStream calls a function before each Send, and may replace the result of Recv by an error.
type gatedStream struct {
	grpc.ClientStream
	beforeSend func()
	recvErr    error
}

func (s gatedStream) SendMsg(m any) error {
	s.beforeSend()
	return s.ClientStream.SendMsg(m)
}

func (s gatedStream) RecvMsg(m any) error {
	if err := s.ClientStream.RecvMsg(m); err != nil {
		return err
	}
	return s.recvErr
}

// configure makes a client wrap its streams like s.
func (s gatedStream) configure(c *client.Config) {
	c.DialOptions = append(c.DialOptions, grpc.WithStreamInterceptor(
		func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, next grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			inner, err := next(ctx, d, cc, method, opts...)
			return gatedStream{inner, s.beforeSend, s.recvErr}, err
		}))
}

// The status that ends a stream says nothing about the keys of its requests. Only a denial is passed on.
func TestStatusOfABrokenStream(t *testing.T) {
	for code, want := range map[codes.Code]error{codes.NotFound: client.ErrUnavailable, codes.PermissionDenied: client.ErrDenied} {
		with(t, 1, func(t *testing.T, f *cluster) {
			c := f.client(t, gatedStream{beforeSend: func() {}, recvErr: status.Error(code, "injected")}.configure)
			defer c.Close()
			is(t, errOf(c.Bucket("b").Get(t.Context(), "k")), want)
			is(t, errOf(c.Bucket("b").Put(t.Context(), "k", nil)), client.ErrUnknown)
		})
	}
}

// At their deadline, the writes in a frame that is being sent are unknown. Those that did not fit into the frame
// certainly failed.
func TestDeadlineBetweenTwoFrames(t *testing.T) {
	for _, test := range []struct{ size, perFrame int }{{0, 256}, {200 << 10, 2}} {
		with(t, 1, func(t *testing.T, f *cluster) {
			c := f.client(t, gatedStream{beforeSend: func() { <-time.After(time.Minute) }}.configure)
			defer c.Close()
			f.members[0].pause()
			time.AfterFunc(time.Millisecond, f.members[0].listen)
			var unknown atomic.Int64
			is(t, together(test.perFrame+3, func(int) error {
				_, err := c.Bucket("b").Put(t.Context(), "k", make([]byte, test.size))
				if errors.Is(err, client.ErrUnknown) {
					unknown.Add(1)
				}
				return err
			}), client.ErrUnavailable)
			same(t, results(int(unknown.Load())), test.perFrame)
		})
	}
}
