//go:build !race

// The race detector makes the runtime allocate more.

package requests_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/replica"
)

// rawCodec passes encoded messages through, so that a client allocates next to nothing.
type rawCodec struct{}

func (rawCodec) Name() string { return "proto" }

func (rawCodec) Marshal(v any) ([]byte, error) { return v.([]byte), nil }

// Unmarshal appends to v. Messages that are joined decode as one with the items of all.
func (rawCodec) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = append(*v.(*[]byte), data...)
	return nil
}

// allocationsOf sends a frame of requests for each key, and returns the allocations and bytes of this process for one request.
func allocationsOf(t *testing.T, stream grpc.ClientStream, request func(*ringdv1.Key) *ringdv1.PipelineRequest) (count, bytes float64) {
	t.Helper()
	const frames, perFrame = 4, 128
	var encoded [frames][]byte
	for i := range encoded {
		frame := new(ringdv1.PipelineRequests)
		for id := i * perFrame; id < (i+1)*perFrame; id++ {
			r := request(&ringdv1.Key{BucketType: "newest", Bucket: []byte("bucket"), Key: fmt.Appendf(nil, "key-%06d", id)})
			r.Id = uint64(id)
			frame.Requests = append(frame.Requests, r)
		}
		var err error
		encoded[i], err = proto.Marshal(frame)
		expect.NoError(t, err)
	}
	received, counted := make([]byte, 0, frames*perFrame*256), 0
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, frame := range encoded {
		expect.NoError(t, stream.SendMsg(frame))
		for range perFrame {
			for counted == len(received) {
				expect.NoError(t, stream.RecvMsg(&received))
			}
			_, _, size := protowire.ConsumeField(received[counted:])
			counted += size
		}
	}
	runtime.ReadMemStats(&after)
	answers := new(ringdv1.PipelineResponses)
	expect.NoError(t, proto.Unmarshal(received, answers))
	for _, a := range answers.Responses {
		if a.GetPut() == nil && !a.GetGet().GetFound() {
			t.Fatalf("an answer: %v", a)
		}
	}
	return float64(after.Mallocs-before.Mallocs) / (frames * perFrame), float64(after.TotalAlloc-before.TotalAlloc) / (frames * perFrame)
}

// TestAllocationsOfThreeMembers bounds what all members together allocate for a request as the Go client sends it: 100 B,
// last_write_wins, n=3, many in flight. It prints the counts with -v. It is not parallel, because it counts the whole
// process. Each figure is the lowest of several rounds, since background work only adds to it.
func TestAllocationsOfThreeMembers(t *testing.T) {
	c := membertest.StartCluster(t, 3)
	newest := replica.NewBucketType("newest", 3)
	newest.LastWriteWins = true
	c.Create(t, newest)
	stream, err := membertest.Dial(t, c.Members[0], "").NewStream(t.Context(), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true},
		ringdv1.KV_Pipeline_FullMethodName, grpc.ForceCodec(rawCodec{}))
	expect.NoError(t, err)
	timeout, writes := durationpb.New(time.Minute), 0
	for _, kind := range []struct {
		name    string
		most    float64
		request func(*ringdv1.Key) *ringdv1.PipelineRequest
	}{
		{"put", 66, func(k *ringdv1.Key) *ringdv1.PipelineRequest {
			writes++
			return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Put{Put: &ringdv1.PutRequest{
				Key: k, Value: make([]byte, 100), RequestId: fmt.Appendf(nil, "%016d", writes), Options: &ringdv1.WriteOptions{Timeout: timeout},
			}}}
		}},
		{"get", 41, func(k *ringdv1.Key) *ringdv1.PipelineRequest {
			return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Get{Get: &ringdv1.GetRequest{Key: k, Timeout: timeout}}}
		}},
	} {
		allocationsOf(t, stream, kind.request) // creates the keys, and fills the buffers
		count, bytes := allocationsOf(t, stream, kind.request)
		for round := 0; round < 2 || count > kind.most && round < 10; round++ {
			n, b := allocationsOf(t, stream, kind.request)
			count, bytes = min(count, n), min(bytes, b)
		}
		t.Logf("%s: %.1f allocations, %.0f bytes", kind.name, count, bytes)
		if count > kind.most {
			t.Errorf("%s: %.1f allocations, want at most %v", kind.name, count, kind.most)
		}
	}
}
