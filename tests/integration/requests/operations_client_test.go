package requests_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// withoutKind is a pipeline to a member that does not know one kind of request. Like a member of an earlier release, it
// finds such a request empty.
type withoutKind struct {
	grpc.ClientStream
	kind protoreflect.Name
}

func (s withoutKind) SendMsg(m any) error {
	if requests, ok := m.(*ringdv1.PipelineRequests); ok {
		requests = proto.CloneOf(requests)
		for _, r := range requests.Requests {
			r.ProtoReflect().Clear(r.ProtoReflect().Descriptor().Fields().ByName(s.kind))
		}
		m = requests
	}
	return s.ClientStream.SendMsg(m)
}

// clientWithout returns a Go client whose requests of one kind the member refuses.
func (p protocol) clientWithout(t *testing.T, kind protoreflect.Name) *client.Client {
	config := client.DefaultConfig()
	config.TLSDir, config.Timeout = p.DirOf(t, "admin"), proctest.Within
	config.DialOptions = []grpc.DialOption{grpc.WithStreamInterceptor(
		func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			stream, err := open(ctx, desc, cc, method, opts...)
			return withoutKind{stream, kind}, err
		})}
	c := expect.Got(client.DialConfig(t.Context(), config, p.Endpoints().GRPC))(t)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// testClientExpires runs without one kind of request. Without gets, the client can't fetch the value.
func (p protocol) testClientExpires(t *testing.T, without protoreflect.Name) {
	c, ctx := p.clientWithout(t, without), t.Context()
	k := newKey("strict")
	b, key := c.BucketType("strict").Bucket("b"), string(k.Key)
	expect.ErrorIs(t, expect.ErrOf(b.Expire(ctx, key, time.Hour)), client.ErrNotFound)
	expect.ErrorIs(t, expect.ErrOf(b.Expire(ctx, key, time.Hour, client.IfMatch(nil))), client.ErrPrecondition)
	put := expect.Got(b.Put(ctx, key, []byte("v"), client.ContentType("text/plain"), client.Metadata(map[string]string{"by": "alice"})))(t)

	written := expect.Got(b.Expire(ctx, key, time.Hour, client.IfMatch(put.Context)))(t)
	s := p.has(t, k, "v")[0]
	expect.Equal(t, "what is stored with the value", s.ContentType+" "+s.Metadata["by"], "text/plain alice")
	expect.Equal(t, "the time left", time.Until(time.UnixMilli(s.ExpiryUnixMs)).Round(time.Hour), time.Hour)
	expect.Equal(t, "the version", written.Version, s.Version)

	expect.ErrorIs(t, expect.ErrOf(b.ExpireAt(ctx, key, time.Unix(1, 0), client.IfMatch(put.Context))), client.ErrPrecondition)
	expect.ErrorIs(t, expect.ErrOf(b.Expire(ctx, key, 0)), client.ErrInvalid)
	expect.ErrorIs(t, expect.ErrOf(b.Expire(ctx, key, time.Hour, client.Deliver(client.ExactlyOnce))), client.ErrInvalid)
	expect.NoError(t, expect.ErrOf(b.ExpireAt(ctx, key, time.Time{}, client.IfMatch(written.Context))))
	expect.Equal(t, "the expiry after its removal", p.has(t, k, "v")[0].ExpiryUnixMs, 0)
	expect.NoError(t, expect.ErrOf(b.ExpireAt(ctx, key, time.Unix(1, 0))))
	p.has(t, k)
}

func (p protocol) testClientIncrements(t *testing.T) {
	ctx, key, once := t.Context(), string(newKey("counters").Key), client.Deliver(client.ExactlyOnce)
	counter := p.clientWithout(t, "increment").BucketType("counters").Bucket("b").Counter(key)
	expect.Equal(t, "the first count", expect.Got(counter.IncrementAndGet(ctx, 5))(t), 5)
	expect.ErrorIs(t, expect.ErrOf(counter.IncrementAndGet(ctx, 1, client.Deliver(client.AtMostOnce))), client.ErrInvalid)

	_, err := p.clientWithout(t, "fetch").BucketType("counters").Bucket("b").Counter(key).IncrementAndGet(ctx, 2, once)
	e, ok := errors.AsType[*client.Error](err)
	if !ok || e.Code != client.CodeUnknown || !e.MaybeApplied {
		t.Fatalf("an increment whose count can't be read: %v", err)
	}
	expect.Equal(t, "the count of a retry", expect.Got(counter.IncrementAndGet(ctx, 2, once, client.WithRequestID(e.RequestID)))(t), 7)
}
