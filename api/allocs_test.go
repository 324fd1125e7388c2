package api

import (
	"context"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// ready is a member that has every answer at hand.
type ready struct {
	sets
	state  *state.State
	key    causal.ContextKey
	result quorum.Result
}

func (m *ready) State() *state.State { return m.state }

func (m *ready) ContextKey() causal.ContextKey { return m.key }

func (*ready) BucketType(context.Context, string) (replica.BucketType, error) {
	return replica.NewBucketType("default", 3), nil
}

func (m *ready) Get(context.Context, replica.Get) (quorum.Result, error) { return m.result, nil }

func (m *ready) Write(context.Context, replica.Write) (quorum.Result, error) { return m.result, nil }

// TestAllocations bounds the allocations of a get and a put. Unlike time, they are the same on every machine.
func TestAllocations(t *testing.T) {
	s := causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: 1}, Value: make([]byte, 100), ValueSize: 100}
	object := causal.Write(causal.Object{}, causal.Context{}, s)
	m := &ready{
		state: sets{}.State(), key: causal.NewContextKey([]byte("secret")),
		result: quorum.Result{Object: object, Context: causal.Context{Seen: object.Context}},
	}
	kv := NewKV(m, admitAll{})
	key := &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}
	read := kv.pipelined(t.Context(), &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Get{Get: &ringdv1.GetRequest{Key: key}}})
	put := &ringdv1.PutRequest{Key: key, Value: s.Value, Context: read.GetGet().GetContext(), RequestId: []byte("sixteen bytes, 1"), Options: &ringdv1.WriteOptions{}}
	for _, c := range []struct {
		name   string
		r      *ringdv1.PipelineRequest
		allocs float64
	}{
		{"get", &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Get{Get: &ringdv1.GetRequest{Key: key}}}, 7},
		{"put", &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Put{Put: put}}, 8},
	} {
		if e := kv.pipelined(t.Context(), c.r).GetError(); e != nil {
			t.Fatalf("%s: %v", c.name, e)
		}
		if n := testing.AllocsPerRun(100, func() { kv.pipelined(t.Context(), c.r) }); n > c.allocs {
			t.Errorf("a %s allocates %v times, and may %v times", c.name, n, c.allocs)
		}
	}
}
