package client_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

func TestBatches(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		b := c.Bucket("b")
		var items []client.PutItem
		keys := []string{"missing"}
		for i := range 1000 {
			items = append(items, client.PutItem{Key: fmt.Sprint(i), Value: []byte(fmt.Sprint("v", i))})
			keys = append(keys, fmt.Sprint(i))
		}
		items[7].Key = ""
		for i, r := range b.BatchPut(t.Context(), items, client.W(2)) {
			if i == 7 {
				if !errors.Is(r.Err, client.ErrInvalid) {
					t.Errorf("an empty key in a batch: %v", r.Err)
				}
				continue
			}
			if r.Err != nil {
				t.Fatalf("item %d: %v", i, r.Err)
			}
			f.appliedOnce(t, r.Written.RequestID)
		}
		for i, r := range b.BatchGet(t.Context(), keys) {
			if i == 0 || i == 8 {
				if !errors.Is(r.Err, client.ErrNotFound) {
					t.Errorf("missing key: %v", r.Err)
				}
				continue
			}
			if v, err := r.Object.Value(); err != nil || string(v) != fmt.Sprint("v", i-1) {
				t.Errorf("item %d: %q %v", i, v, err)
			}
		}
		for _, r := range f.log() {
			if r.via != "batch" || r.member != f.owner(partitionOf("default", "b", r.key), 0) {
				t.Fatalf("%+v", r)
			}
		}
		if r := b.BatchPut(t.Context(), nil); len(r) != 0 {
			t.Errorf("empty batch: %v", r)
		}
	})
}

func TestBatchItemsAreRetriedOneByOne(t *testing.T) {
	for name, trouble := range map[string]func(*cluster){
		"killed": func(f *cluster) { f.members[1].kill() },
		"paused": func(f *cluster) { f.members[1].pause() },
		"refused": func(f *cluster) {
			f.members[1].setHook(func(context.Context, *member, *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
				return refuse(codes.Unavailable)
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			with(t, 3, func(t *testing.T, f *cluster) {
				c := f.client(t, nil)
				defer c.Close()
				f.connect(t, c)
				trouble(f)
				var items []client.PutItem
				for i := range 100 {
					items = append(items, client.PutItem{Key: fmt.Sprint("x", i)})
				}
				began := time.Now()
				for i, r := range c.Bucket("b").BatchPut(t.Context(), items) {
					if r.Err != nil {
						t.Fatalf("item %d: %v", i, r.Err)
					}
					f.appliedOnce(t, r.Written.RequestID)
				}
				if took := time.Since(began); took > 3*time.Second {
					t.Errorf("took %v", took)
				}
			})
		})
	}
}

// TestBatchItemsThatWereRefused come back no sooner than they were told to, and not at all once
// many are refused.
func TestBatchItemsThatWereRefused(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.connect(t, c)
		began := time.Now()
		var asked atomic.Int64
		f.setHook(func(context.Context, *member, *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
			asked.Add(1)
			if time.Since(began) < time.Second {
				return refuse(codes.ResourceExhausted, retryAfter(time.Second))
			}
			return nil
		})
		put := func(n int) (failed int) {
			var items []client.PutItem
			for i := range n {
				items = append(items, client.PutItem{Key: fmt.Sprint("x", i)})
			}
			for i, r := range c.Bucket("b").BatchPut(t.Context(), items) {
				if r.Err != nil {
					failed++
					if !errors.Is(r.Err, client.ErrOverloaded) {
						t.Errorf("item %d: %v", i, r.Err)
					}
				}
			}
			return failed
		}
		if failed := put(30); failed > 0 || asked.Load() != 60 {
			t.Errorf("%d of 30 items failed after %d requests", failed, asked.Load())
		}
		began = time.Now().Add(time.Hour)
		asked.Store(0)
		if failed := put(1000); failed != 1000 || asked.Load() > 1200 {
			t.Errorf("%d of 1000 items failed after %d requests", failed, asked.Load())
		}
	})
}

// An item whose batch went unanswered and whose retry is refused is unknown.
func TestBatchKeepsDoubt(t *testing.T) {
	for name, first := range map[string]func(f *cluster, r *ringdv1.PipelineRequest) *ringdv1.PipelineResponse{
		"a timeout": func(*cluster, *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
			return refuse(codes.DeadlineExceeded)
		},
		"an answer too large to be taken": func(f *cluster, r *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
			f.do(r)
			return &ringdv1.PipelineResponse{Response: &ringdv1.PipelineResponse_Put{Put: &ringdv1.PutResponse{
				Siblings: []*ringdv1.Sibling{{Value: make([]byte, 17<<20)}},
			}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			with(t, 2, func(t *testing.T, f *cluster) {
				c := f.client(t, nil)
				defer c.Close()
				a, b := f.keyAt(0), f.keyAt(0)+"0"
				for i := 0; f.owner(partitionOf("default", "b", b), 0) != 0; i++ {
					b = fmt.Sprint("z", i)
				}
				var asked sync.Map
				f.setHook(func(_ context.Context, _ *member, r *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
					if _, again := asked.LoadOrStore(string(r.GetPut().GetKey().GetKey()), true); again {
						return refuse(codes.Aborted)
					}
					return first(f, r)
				})
				for _, r := range c.Bucket("b").BatchPut(t.Context(), []client.PutItem{{Key: a}, {Key: b}}, client.ReturnBody()) {
					if !errors.Is(r.Err, client.ErrUnknown) {
						t.Errorf("answered %v", r.Err)
					}
				}
			})
		})
	}
}

// TestBatchIsNotRepeatedAtMostOnce: a member ends while it carries out a batch. It may have applied any item, so that
// none is sent again.
func TestBatchIsNotRepeatedAtMostOnce(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.connect(t, c)
		var asked sync.Map
		var twice, lost atomic.Int64
		f.setHook(func(ctx context.Context, m *member, r *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
			if _, again := asked.LoadOrStore(string(r.GetPut().GetKey().GetKey()), true); again {
				twice.Add(1)
			}
			if m == f.members[1] {
				if lost.Add(1) == 1 {
					go m.kill()
				}
				<-ctx.Done()
			}
			return nil
		})
		var items []client.PutItem
		for i := range 50 {
			items = append(items, client.PutItem{Key: fmt.Sprint("x", i)})
		}
		unknown := 0
		for i, r := range c.Bucket("b").BatchPut(t.Context(), items, client.Deliver(client.AtMostOnce)) {
			switch {
			case errors.Is(r.Err, client.ErrUnknown):
				unknown++
			case r.Err != nil:
				t.Errorf("item %d: %v", i, r.Err)
			}
		}
		if lost.Load() == 0 || unknown == 0 || twice.Load() > 0 {
			t.Errorf("%d items came to the member that ended, %d are unknown, and %d were sent twice", lost.Load(), unknown, twice.Load())
		}
	})
}
