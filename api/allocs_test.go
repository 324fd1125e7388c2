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

func (m *ready) BeginGet(_ context.Context, _ replica.Get, done func(quorum.Result, error)) {
	done(m.result, nil)
}

func (m *ready) BeginWrite(_ context.Context, _ replica.Write, done func(quorum.Result, error)) {
	done(m.result, nil)
}

// TestAllocations bounds the allocations of a get and a put. Unlike time, they are the same on every machine.
func TestAllocations(t *testing.T) {
	s := causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: 1}, Value: make([]byte, 100), ValueSize: 100}
	object := causal.Write(causal.Object{}, causal.Context{}, s)
	m := &ready{
		state: sets{}.State(), key: causal.NewContextKey([]byte("secret")),
		result: quorum.Result{Object: object, Context: causal.Context{Seen: object.Context}},
	}
	kv := newKV(m, admitAll{})
	key := &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}
	get := &ringdv1.GetRequest{Key: key}
	read := must(kv.get(t.Context(), get, answerBytesMax))
	put := &ringdv1.PutRequest{Key: key, Value: s.Value, Context: read.Context, RequestId: []byte("sixteen bytes, 1"), Options: &ringdv1.WriteOptions{}}
	if n := testing.AllocsPerRun(100, func() { must(kv.get(t.Context(), get, answerBytesMax)) }); n > 5 {
		t.Errorf("a get allocates %v times", n)
	}
	if n := testing.AllocsPerRun(100, func() { must(kv.put(t.Context(), put)) }); n > 6 {
		t.Errorf("a put allocates %v times", n)
	}

	// The requests of a stream or batch run as steps of a group.
	g := &group{workers: kv.workers}
	answered := make(chan error, 1)
	gotten, written := func(_ *ringdv1.GetResponse, err error) { answered <- err }, func(_ *ringdv1.PutResponse, err error) { answered <- err }
	for name, c := range map[string]struct {
		begin func()
		most  float64
	}{
		"get": {func() { kv.beginGet(t.Context(), g, get, gotten) }, 9},
		"put": {func() { kv.beginPut(t.Context(), g, put, written) }, 9},
	} {
		if n := testing.AllocsPerRun(100, func() {
			g.gather(c.begin)
			if err := <-answered; err != nil {
				t.Fatal(err)
			}
		}); n > c.most {
			t.Errorf("a %s in a group allocates %v times", name, n)
		}
	}
}
