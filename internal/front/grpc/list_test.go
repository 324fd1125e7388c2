package grpc

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// barren is a member whose partitions hold many tombstones and no values.
type barren struct {
	ready
	pages int // of each partition
}

func (m *barren) List(_ context.Context, _ ring.PartitionID, ask replica.List, _ replica.Options) (quorum.List, error) {
	time.Sleep(10 * time.Millisecond)
	var page int
	_, _ = fmt.Sscan(ask.After, &page)
	return quorum.List{Through: fmt.Sprint(page + 1), Done: page+1 == m.pages}, nil
}

// heard is the stream of a listing. It measures the longest time between two messages.
type heard[T any] struct {
	grpc.ServerStreamingServer[T]
	ctx     context.Context
	last    time.Time
	silence time.Duration
	took    []*T
}

func (s *heard[T]) Context() context.Context { return s.ctx }

func (s *heard[T]) Send(r *T) error {
	s.silence, s.last = max(s.silence, time.Since(s.last)), time.Now()
	s.took = append(s.took, r)
	return nil
}

// A listing sends empty pages while it finds no names, so that its client does not time out. Their cursors
// advance.
func TestListingIsNeverSilent(t *testing.T) {
	r, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 1})
	if err != nil {
		t.Fatal(err)
	}
	m := &barren{ready: ready{state: &state.State{Settings: state.DefaultSettings(), Ring: r}}, pages: 500}
	const most = 200 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		defer dismiss()
		kv := newKV(m, admitAll{})
		keys := &heard[ringdv1.ListKeysResponse]{ctx: t.Context(), last: time.Now()}
		if err := kv.ListKeys(&ringdv1.ListKeysRequest{Bucket: []byte("b")}, keys); err != nil {
			t.Fatal(err)
		}
		if silence := max(keys.silence, time.Since(keys.last)); silence > most {
			t.Errorf("nothing was heard of the keys for %v", silence)
		}
		began := time.Now()
		if n := len(keys.took); n > 0 {
			last := keys.took[n-1].Cursor
			if err := kv.ListKeys(&ringdv1.ListKeysRequest{Bucket: []byte("b"), Cursor: last}, keys); err != nil || time.Since(began) > most {
				t.Errorf("behind the last cursor there was still %v to list, %v", time.Since(began), err)
			}
		}
		buckets := &heard[ringdv1.ListBucketsResponse]{ctx: t.Context(), last: time.Now()}
		if err := kv.ListBuckets(&ringdv1.ListBucketsRequest{}, buckets); err != nil {
			t.Fatal(err)
		}
		if silence := max(buckets.silence, time.Since(buckets.last)); silence > most {
			t.Errorf("nothing was heard of the buckets for %v", silence)
		}
	})
}

// few is a member whose partitions all hold keys of these buckets.
type few struct {
	ready
	buckets []string
}

func (m *few) List(_ context.Context, _ ring.PartitionID, ask replica.List, _ replica.Options) (quorum.List, error) {
	names := m.buckets
	for ask.Started && len(names) > 0 && names[0] <= ask.After {
		names = names[1:]
	}
	return quorum.List{Names: names, Done: true}, nil
}

// A listing that resumes at the last cursor is empty. It does not begin again.
func TestBehindTheLastBucket(t *testing.T) {
	r, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 1})
	if err != nil {
		t.Fatal(err)
	}
	m := &few{ready: ready{state: &state.State{Settings: state.DefaultSettings(), Ring: r}}, buckets: []string{"a", "b"}}
	kv := newKV(m, admitAll{})
	first, second := &heard[ringdv1.ListBucketsResponse]{ctx: t.Context()}, &heard[ringdv1.ListBucketsResponse]{ctx: t.Context()}
	if err := kv.ListBuckets(&ringdv1.ListBucketsRequest{}, first); err != nil || len(first.took) != 1 || len(first.took[0].Buckets) != 2 {
		t.Fatalf("%v, %v", first.took, err)
	}
	if err := kv.ListBuckets(&ringdv1.ListBucketsRequest{Cursor: first.took[0].Cursor}, second); err != nil || len(second.took) != 0 {
		t.Errorf("behind the last: %v, %v", second.took, err)
	}
}

// busy is a member that takes its time for each page. Every partition but the first holds two keys;
// the first holds several pages of them.
type busy struct {
	ready
	atOnce, most atomic.Int64
}

func (m *busy) List(ctx context.Context, p ring.PartitionID, ask replica.List, _ replica.Options) (quorum.List, error) {
	m.most.Store(max(m.most.Load(), m.atOnce.Add(1)))
	defer m.atOnce.Add(-1)
	time.Sleep(50 * time.Millisecond)
	var out quorum.List
	n := 2
	if p == 0 {
		n = 3*listPage - 1
	}
	for i := range n {
		name := fmt.Sprintf("%03d-%04d", p, i)
		if ask.Started && name <= ask.After {
			continue
		}
		if len(out.Names) == ask.Limit {
			return out, ctx.Err()
		}
		out.Names, out.Through = append(out.Names, name), name
	}
	out.Done = true
	return out, ctx.Err()
}

// TestListingAsksSeveralPartitionsAtOnce: a bucket of few keys is listed in moments also where each
// partition takes its time. The keys come partition by partition, in byte order within each.
func TestListingAsksSeveralPartitionsAtOnce(t *testing.T) {
	r, err := ring.New(ring.Config{Seed: 1, Partitions: 256, Replicas: 1})
	if err != nil {
		t.Fatal(err)
	}
	m := &busy{ready: ready{state: &state.State{Settings: state.DefaultSettings(), Ring: r}}}
	synctest.Test(t, func(t *testing.T) {
		defer dismiss()
		kv := newKV(m, admitAll{})
		list := func(behind []byte) (keys []string, cursors [][]byte) {
			stream := &heard[ringdv1.ListKeysResponse]{ctx: t.Context()}
			if err := kv.ListKeys(&ringdv1.ListKeysRequest{Bucket: []byte("b"), Cursor: behind}, stream); err != nil {
				t.Fatal(err)
			}
			for _, r := range stream.took {
				for _, k := range r.Keys {
					keys, cursors = append(keys, string(k)), append(cursors, r.Cursor)
				}
			}
			return keys, cursors
		}
		began := time.Now()
		keys, cursors := list(nil)
		if took := time.Since(began); took > time.Second {
			t.Errorf("the listing took %v", took)
		}
		if want := 3*listPage - 1 + 2*255; len(keys) != want || !slices.IsSorted(keys) || len(slices.Compact(slices.Clone(keys))) != want {
			t.Errorf("%d keys of %d, in order: %v", len(keys), want, slices.IsSorted(keys))
		}
		if most := m.most.Load(); most > eachParallel {
			t.Errorf("%d partitions were asked at once", most)
		}
		// A cursor from the middle goes on with the page behind its own.
		for _, i := range []int{0, listPage, len(keys) / 2, len(keys) - 1} {
			next := slices.IndexFunc(cursors, func(c []byte) bool { return string(c) == string(cursors[i]) })
			for next < len(cursors) && string(cursors[next]) == string(cursors[i]) {
				next++
			}
			if rest, _ := list(cursors[i]); !slices.Equal(rest, keys[next:]) {
				t.Errorf("behind the page of %s there are %d keys, want %d", keys[i], len(rest), len(keys)-next)
			}
		}
	})
}
