package grpc

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// deferring is a member whose writes end when the test says so. It has no blocking Write.
type deferring struct {
	large
	mu   sync.Mutex
	ends map[string]func(quorum.Result, error) // by key
}

func (m *deferring) BeginWrite(_ context.Context, w replica.Write, done func(quorum.Result, error)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ends[w.Key.Key] = done
}

// begun returns the function that ends each write, by key.
func (m *deferring) begun() map[string]func(quorum.Result, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.ends)
}

// endAll ends the writes of the keys 0 to n-1, the last one first. Odd ones fail, and even ones get their number as the
// count of siblings.
func (m *deferring) endAll(n int) {
	for i := n - 1; i >= 0; i-- {
		var err error
		if i%2 == 1 {
			err = replica.Errorf(replica.KindPrecondition, "failure %d", i)
		}
		m.begun()[fmt.Sprint(i)](quorum.Result{Siblings: i}, err)
	}
}

// Puts that arrive together are all in progress at once, without a worker for each. Each gets its own outcome.
func TestPutsThatArriveTogether(t *testing.T) {
	const n = 50
	var puts []*ringdv1.PutRequest
	var want []string
	for i := range n {
		puts = append(puts, &ringdv1.PutRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: fmt.Append(nil, i)}, Value: []byte("v")})
		want = append(want, []string{fmt.Sprint(i), fmt.Sprint("0failure ", i)}[i%2])
	}
	outcome := func(a *ringdv1.PutResponse, e *ringdv1.ErrorDetail) string {
		return fmt.Sprint(a.GetSiblingCount(), e.GetMessage())
	}
	for name, send := range map[string]func(context.Context, *KV) []string{
		"in a batch": func(ctx context.Context, kv *KV) (got []string) {
			for _, r := range must(kv.BatchPut(ctx, &ringdv1.BatchPutRequest{Requests: puts})).Results {
				got = append(got, outcome(r.Response, r.Error))
			}
			return got
		},
		"on a stream": func(ctx context.Context, kv *KV) []string {
			s := (&fixture{kv: kv, ctx: ctx}).openPipeline()
			frame := new(ringdv1.PipelineRequests)
			for i, put := range puts {
				frame.Requests = append(frame.Requests, &ringdv1.PipelineRequest{Id: uint64(i), Request: &ringdv1.PipelineRequest_Put{Put: put}})
			}
			s.requests <- frame
			got := make([]string, n)
			for _, r := range must(s.finish()) {
				got[r.Id] = outcome(r.GetPut(), r.GetError())
			}
			return got
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer dismiss()
				m := &deferring{ends: make(map[string]func(quorum.Result, error))}
				kv := kvOf(m, admitAll{})
				got, before := make(chan []string), goroutines()
				go func() { got <- send(t.Context(), kv) }()
				synctest.Wait()
				equal(t, "writes under way", len(m.begun()), n)
				if workers := goroutines() - before; workers > n/2 {
					t.Errorf("%d workers were started", workers)
				}
				m.endAll(n)
				equal(t, "outcomes", <-got, want)
			})
		})
	}
}

// Deletions, and updates that need not read first, are in progress without a worker, too.
func TestOtherWritesRunInGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer dismiss()
		m := &deferring{ends: make(map[string]func(quorum.Result, error))}
		s := (&fixture{kv: kvOf(setsOf{m}, admitAll{}), ctx: t.Context()}).openPipeline()
		s.submit(1, requestFor("delete", "", ""))
		s.submit(1, requestFor("update", "sets", `changes{add:"a"}`))
		equal(t, "writes under way", len(m.begun()), 2)
		for _, end := range m.begun() {
			end(quorum.Result{}, nil)
		}
		for _, r := range must(s.finish()) {
			equal(t, "the error", r.GetError(), nil)
		}
	})
}

// setsOf is a member whose bucket types are all of sets.
type setsOf struct{ *deferring }

func (setsOf) BucketType(context.Context, string) (replica.BucketType, error) { return setType, nil }

// A client that does not read the refusals of its malformed requests does not delay the end of its other requests.
// They would keep their places in admission.
func TestUnreadRefusalsHoldNoRequest(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.latency = time.Second
		s := f.openPipeline()
		s.submit(1, "") // its refusal blocks the sender
		frame := repeated(outboxMax+2, new(ringdv1.PipelineRequest))
		frame.Requests[0] = message[ringdv1.PipelineRequest](requestFor("put", "", `value:"v"`))
		s.requests <- frame
		time.Sleep(2 * f.latency)
		f.mu.Lock()
		equal(t, "calls of the backend", len(f.calls), 1)
		equal(t, "requests under way", f.underWay, [admission.Classes]int{})
		f.mu.Unlock()
		must(s.finish())
	})
}
