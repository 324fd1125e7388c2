package grpc

import (
	"bytes"
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// large is a member whose keys all have a MiB.
type large struct {
	sets
	gets  atomic.Int64
	takes time.Duration
}

func (*large) BucketType(context.Context, string) (replica.BucketType, error) {
	return replica.NewBucketType("default", 3), nil
}

func (m *large) Get(context.Context, replica.Get) (quorum.Result, error) {
	m.gets.Add(1)
	time.Sleep(m.takes)
	s := causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: 1}, Value: oneMiB, ValueSize: len(oneMiB)}
	return quorum.Result{Object: causal.Write(causal.Object{}, causal.Context{}, s)}, nil
}

var oneMiB = make([]byte, 1<<20)

// gets asks for one key n times.
func gets(n int) *ringdv1.PipelineRequests {
	get := &ringdv1.PipelineRequest_Get{Get: &ringdv1.GetRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}}}
	out := new(ringdv1.PipelineRequests)
	for range n {
		out.Requests = append(out.Requests, &ringdv1.PipelineRequest{Request: get})
	}
	return out
}

// A client that does not read its answers can't fill the member's memory, even if all its requests begin at
// once.
func TestSlowReaderIsBounded(t *testing.T) {
	const room = waitingBytesMax>>20 - 1 // each answer has a little more than a MiB
	for _, takes := range []time.Duration{0, time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			defer dismiss()
			m := &large{takes: takes}
			s := &lazy{ctx: t.Context(), requests: make(chan *ringdv1.PipelineRequests), may: make(chan struct{})}
			done := make(chan error, 1)
			go func() { done <- newKV(m, admitAll{}).Pipeline(s) }()
			ask := func(n int) {
				s.requests <- gets(n)
				time.Sleep(time.Second)
			}
			ask(1000)
			read := m.gets.Load()
			ask(100)
			if n := m.gets.Load(); n > read {
				t.Errorf("%d MiB more were read for a client that takes none", n-read)
			}
			close(s.may)
			synctest.Wait()
			ask(10)
			close(s.requests)
			if err := <-done; err != nil {
				t.Fatal(err)
			}
			answered := 0
			for _, r := range s.took {
				if r.GetGet() != nil {
					answered++
				}
			}
			if len(s.took) != 1110 || answered < room/2 || answered > room+11 {
				t.Errorf("%d answers, %d of them with a MiB", len(s.took), answered)
			}
		})
	}
}

func (m *large) Write(ctx context.Context, _ replica.Write) (quorum.Result, error) {
	return m.Get(ctx, replica.Get{})
}

// TestDoneWritesAreNotRefused: a slow client is refused reads. A write that was carried out is answered as such, or the
// client would repeat it.
func TestDoneWritesAreNotRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer dismiss()
		s := &lazy{ctx: t.Context(), requests: make(chan *ringdv1.PipelineRequests), may: make(chan struct{})}
		done := make(chan error, 1)
		go func() { done <- newKV(&large{}, admitAll{}).Pipeline(s) }()
		const writes = 2 * waitingBytesMax >> 20
		put := &ringdv1.PutRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}, Return: ringdv1.PutRequest_RETURN_BODY}
		batch := new(ringdv1.PipelineRequests)
		for range writes {
			batch.Requests = append(batch.Requests, &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Put{Put: put}})
		}
		s.requests <- batch
		time.Sleep(time.Second)
		close(s.may)
		close(s.requests)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		for _, r := range s.took {
			if r.GetPut() == nil {
				t.Fatalf("a write that was carried out is answered with %v", r.GetError())
			}
		}
		if len(s.took) != writes {
			t.Errorf("%d of %d writes were answered", len(s.took), writes)
		}
	})
}

// dismiss waits, in a bubble, until no worker waits for a job any more.
func dismiss() {
	time.Sleep(2 * idleFor)
	synctest.Wait()
}

// goroutines counts the goroutines of the synctest bubble that the caller is in. Others come and go at any time.
func goroutines() int {
	buf := make([]byte, 4<<20)
	all := buf[:runtime.Stack(buf, true)]
	self, _, _ := bytes.Cut(all, []byte("\n")) // such as "goroutine 9 [running, synctest bubble 8]:"
	return bytes.Count(all, self[bytes.Index(self, []byte(", synctest bubble")):])
}

// The workers of a burst end within twice idleFor, even if the stream stays open.
func TestBurstLeavesNoGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer dismiss()
		s := &lazy{ctx: t.Context(), requests: make(chan *ringdv1.PipelineRequests), may: make(chan struct{})}
		close(s.may)
		done := make(chan error, 1)
		go func() { done <- newKV(&large{takes: time.Millisecond}, admitAll{}).Pipeline(s) }()
		synctest.Wait()
		before := goroutines()
		s.requests <- repeated(200, message[ringdv1.PipelineRequest](`delete{key{bucket:"b" key:"k"} if_match:true}`)) // each gets a worker
		time.Sleep(time.Second)
		if n := goroutines() - before; n < 100 {
			t.Errorf("%d goroutines wait for the next burst", n)
		}
		dismiss()
		if n := goroutines() - before; n > 0 {
			t.Errorf("%d goroutines are left of a burst", n)
		}
		close(s.requests)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	})
}

// TestBatchGetKeepsToItsBytes however many of its keys are read at the same time.
func TestBatchGetKeepsToItsBytes(t *testing.T) {
	m := new(large)
	r := new(ringdv1.BatchGetRequest)
	for range eachParallel {
		r.Requests = append(r.Requests, &ringdv1.GetRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}})
	}
	out, err := newKV(m, admitAll{}).BatchGet(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	most, size := m.State().Settings.BatchBytesMax, 0
	for _, r := range out.Results {
		for _, s := range r.GetResponse().GetSiblings() {
			size += len(s.Value)
		}
	}
	if size > most || size < most/2 {
		t.Errorf("the answers have %d bytes, and may have %d", size, most)
	}
}
