package grpc

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"runtime"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/pipewire"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// careless is the codec of a client that does not check whether text is UTF-8.
type careless struct{ encoding.CodecV2 }

func (c careless) Marshal(v any) (mem.BufferSlice, error) {
	data, err := c.CodecV2.Marshal(v)
	return mem.BufferSlice{mem.SliceBuffer(bytes.ReplaceAll(data.Materialize(), []byte("caf?"), []byte("caf\xe9")))}, err
}

// TestBadTextFailsAlone: a request with text that is not UTF-8 is refused, and no other of its frame.
func TestBadTextFailsAlone(t *testing.T) {
	l := bufconn.Listen(1 << 20)
	s := grpc.NewServer(ServerOptions()...)
	ringdv1.RegisterKVServer(s, newKV(new(large), admitAll{}))
	go s.Serve(l)
	defer s.Stop()
	conn, err := grpc.NewClient("passthrough:///", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(careless{encoding.GetCodecV2("proto")})))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	stream, err := ringdv1.NewKVClient(conn).Pipeline(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	frame := gets(3)
	for i, r := range frame.Requests {
		r.Id = uint64(i + 1)
	}
	frame.Requests[1].Request = &ringdv1.PipelineRequest_Put{Put: &ringdv1.PutRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}, ContentType: "caf?"}}
	if err := stream.Send(frame); err != nil {
		t.Fatal(err)
	}
	for answered := 0; answered < len(frame.Requests); {
		got, err := stream.Recv()
		if err != nil {
			t.Fatalf("after %d answers: %v", answered, err)
		}
		for _, r := range got.Responses {
			answered++
			if bad := r.Id == 2; bad != (codes.Code(r.GetError().GetCode()) == codes.InvalidArgument) || bad == (r.GetGet() != nil) {
				t.Errorf("request %d: error %v", r.Id, r.GetError())
			}
		}
	}
}

// vast is a member with an object that is too large for an answer on a stream.
type vast struct{ large }

func (m *vast) Get(_ context.Context, g replica.Get) (quorum.Result, error) {
	if g.Key.Key != "vast" {
		return m.large.Get(context.Background(), g)
	}
	return m.Write(context.Background(), replica.Write{})
}

func (*vast) Write(context.Context, replica.Write) (quorum.Result, error) {
	var o causal.Object
	for i := range uint64(33) {
		o = causal.Write(o, causal.Context{}, causal.Sibling{
			Dot: causal.Dot{Actor: 1, Counter: i + 1}, Value: oneMiB, ValueSize: len(oneMiB), ContentType: fmt.Sprint("type ", i),
		})
	}
	return quorum.Result{Object: o}, nil
}

// TestLargeAnswerFailsAlone: an error replaces an answer that is too large for a stream. If it was the answer
// to a write, the error does not say that the write was refused, because it was carried out.
func TestLargeAnswerFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer dismiss()
		s := &lazy{ctx: t.Context(), requests: make(chan *ringdv1.PipelineRequests), may: make(chan struct{})}
		close(s.may)
		done := make(chan error, 1)
		go func() { done <- newKV(new(vast), admitAll{}).Pipeline(s) }()
		frame := gets(3)
		for i, r := range frame.Requests {
			r.Id = uint64(i + 1)
		}
		key := &ringdv1.Key{Bucket: []byte("b"), Key: []byte("vast")}
		frame.Requests[1].Request = &ringdv1.PipelineRequest_Get{Get: &ringdv1.GetRequest{Key: key}}
		frame.Requests[2].Request = &ringdv1.PipelineRequest_Put{Put: &ringdv1.PutRequest{Key: key, Return: ringdv1.PutRequest_RETURN_BODY}}
		s.requests <- frame
		close(s.requests)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		for _, r := range s.took {
			if size := proto.Size(r); size > answerBytesMax {
				t.Errorf("answer %d has %d bytes", r.Id, size)
			}
			if e := r.GetError(); (r.Id == 1) != (e == nil) || r.Id > 1 && codes.Code(e.Code) != codes.InvalidArgument || e.GetMaybeApplied() != (r.Id == 3) {
				t.Errorf("answer %d: error %v", r.Id, e)
			}
		}
	})
}

// TestIdleStreamIsSmall: a stream that nobody uses costs little, also after a burst.
func TestIdleStreamIsSmall(t *testing.T) {
	const streams, most = 100, 16 << 10
	kv := newKV(&large{}, admitAll{})
	heap := func() int64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	done := make(chan error)
	var all []*lazy
	for range streams {
		s := &lazy{ctx: t.Context(), requests: make(chan *ringdv1.PipelineRequests), may: make(chan struct{})}
		all = append(all, s)
		go func() { done <- kv.Pipeline(s) }()
		s.requests <- &ringdv1.PipelineRequests{} // it has begun
	}
	if each := (heap() - before) / streams; each > most {
		t.Errorf("an idle stream takes %d bytes, and may take %d", each, most)
	}
	for _, s := range all {
		close(s.requests)
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// The codec skips unknown fields of a frame that has a malformed request, but refuses a frame that is cut off.
func TestDamagedFrames(t *testing.T) {
	c := itemLimitCodec{pipewire.Codec()}
	frame := message[ringdv1.PipelineRequests](`requests{id:1 get{}} requests{id:2 put{content_type:"caf?"}}`)
	data := must(careless{c}.Marshal(frame)).Materialize()
	decode := func(tail string) error {
		return c.Unmarshal(mem.BufferSlice{mem.SliceBuffer(string(data) + tail)}, frame)
	}
	equal(t, "with an unknown field", decode("\x7a\x00"), nil)
	wantMessage(t, frame, "requests{id:1 get{}} requests{id:2}")
	equal(t, "refused if cut in a tag", decode("\x80") != nil, true)
	equal(t, "refused if cut in a request", decode("\x0a\x05") != nil, true)
	equal(t, "other damaged messages are refused", c.Unmarshal(mem.BufferSlice{mem.SliceBuffer("\x80")}, new(ringdv1.PutRequest)) != nil, true)
}
