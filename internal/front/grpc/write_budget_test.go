package grpc

import (
	"context"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// stalled is a member whose writes block until may is closed.
type stalled struct {
	ready
	may chan struct{}
}

func (m *stalled) Write(context.Context, replica.Write) (quorum.Result, error) {
	<-m.may
	return quorum.Result{}, nil
}

// A member whose disks are slower than its clients refuses writes above writeBytesMax, through any RPC.
func TestWritesHaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer dismiss()
		m := &stalled{ready: ready{state: sets{}.State()}, may: make(chan struct{})}
		kv := newKV(m, admitAll{})
		s := &lazy{ctx: t.Context(), requests: make(chan *ringdv1.PipelineRequests), may: make(chan struct{})}
		close(s.may)
		done := make(chan error, 1)
		go func() { done <- kv.Pipeline(s) }()
		put := &ringdv1.PutRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}, Value: oneMiB}
		batch := new(ringdv1.PipelineRequests)
		for range 300 {
			batch.Requests = append(batch.Requests, &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Put{Put: put}})
		}
		s.requests <- batch
		synctest.Wait()
		const refused = 300 - writeBytesMax>>20
		if len(s.took) != refused {
			t.Errorf("%d of 300 writes were refused, want %d", len(s.took), refused)
		}
		for _, r := range s.took {
			if e := r.GetError(); codes.Code(e.GetCode()) != codes.ResourceExhausted || e.GetMaybeApplied() || e.GetRetryAfter() == nil {
				t.Fatalf("refused with %v", e)
			}
		}
		if _, err := kv.Put(t.Context(), put); status.Code(err) != codes.ResourceExhausted {
			t.Errorf("a put by itself: %v", err)
		}
		if _, err := kv.BatchPut(t.Context(), &ringdv1.BatchPutRequest{Requests: []*ringdv1.PutRequest{put}}); status.Code(err) != codes.ResourceExhausted {
			t.Errorf("a batch: %v", err)
		}
		close(m.may)
		synctest.Wait()
		if _, err := kv.Put(t.Context(), put); err != nil || kv.core.Load().WriteBytes != 0 {
			t.Errorf("once all is written: %v, %d bytes are still counted", err, kv.core.Load().WriteBytes)
		}
		close(s.requests)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	})
}

// A write that is refused because its stream is full releases its bytes.
func TestRefusedWritesLeaveTheirRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer dismiss()
		m := &stalled{ready: ready{state: sets{}.State()}, may: make(chan struct{})}
		kv := newKV(m, admitAll{})
		s := &lazy{ctx: t.Context(), requests: make(chan *ringdv1.PipelineRequests), may: make(chan struct{})}
		close(s.may)
		done := make(chan error, 1)
		go func() { done <- kv.Pipeline(s) }()
		key := &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}
		send := func(n int, value []byte) {
			batch := new(ringdv1.PipelineRequests)
			for range n {
				put := &ringdv1.PutRequest{Key: key, Value: value}
				batch.Requests = append(batch.Requests, &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Put{Put: put}})
			}
			s.requests <- batch
			synctest.Wait()
		}
		send(pipelineMax, nil)
		small := kv.core.Load().WriteBytes
		send(10, oneMiB)
		if now := kv.core.Load().WriteBytes; len(s.took) != 10 || now != small {
			t.Errorf("%d writes were refused, and %d bytes are counted, %d before", len(s.took), now, small)
		}
		close(m.may)
		close(s.requests)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	})
}
