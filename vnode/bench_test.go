package vnode_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode"
)

// stepOf is the number of requests in each step of the benchmarks. About as many wait for an executor of a busy member.
const stepOf = 16

// hotPaths are the messages that clients' requests cause. Allocs is how often each may allocate.
var hotPaths = []struct {
	name   string
	allocs float64
	// message returns request i. Have is the object that the vnode has of key i, if old is set.
	message func(i int, have []byte) replica.Message
	old     bool
}{
	{"coordinate-new", 12, func(i int, _ []byte) replica.Message { return coordinate(i, causal.Vector{}) }, false},
	{"coordinate-over", 15, func(i int, have []byte) replica.Message {
		o, _ := causal.DecodeObject(have)
		return coordinate(i, o.Context)
	}, true},
	{"store-new", 12, func(i int, _ []byte) replica.Message {
		return replica.Store{Key: benchKey(i), Object: causal.AppendObject(nil, written(causal.Object{}, i, 2))}
	}, false},
	{"store-over", 15, func(i int, have []byte) replica.Message {
		o, _ := causal.DecodeObject(have)
		return replica.Store{Key: benchKey(i), Object: causal.AppendObject(nil, written(o, i, 2))}
	}, true},
	{"read", 7, func(i int, _ []byte) replica.Message { return replica.Read{Key: benchKey(i), Full: true} }, true},
	{"read-digest", 7, func(i int, _ []byte) replica.Message { return replica.Read{Key: benchKey(i)} }, true},
}

func benchKey(i int) replica.Key { return testKey(fmt.Sprintf("key-%08d", i)) }

func coordinate(i int, seen causal.Vector) replica.Message {
	w := replica.Write{Key: benchKey(i), Value: make([]byte, 100), Context: causal.Context{Seen: seen}, Request: causal.RequestID{1, byte(i)}}
	return replica.Coordinate{Write: w, SiblingsMax: 100, ObjectBytesMax: 1 << 20}
}

// written returns o after an actor of another member replaced its siblings.
func written(o causal.Object, i int, actor causal.Actor) causal.Object {
	s := causal.Sibling{Dot: causal.Dot{Actor: actor, Counter: uint64(i + 1)}, Value: make([]byte, 100), ValueSize: 100, Request: causal.RequestID{2, byte(i)}}
	return causal.Write(o, causal.Context{Seen: o.Context}, s)
}

// steps returns a function that steps an executor with stepOf requests, and again when their batch is durable. It can be
// called again and again, because the batches are not applied to the disk.
func steps(tb testing.TB, message func(int, []byte) replica.Message, old bool) func() {
	c := vnode.DefaultConfig()
	c.Self, c.Ring, c.StartCount, c.Proven = self, testRing(tb, []ring.MemberID{self, other}), 1, true
	c.BucketTypes = map[string]replica.BucketType{"default": {N: 2}}
	c.Random = func() uint64 { return 7 }
	disk := simstore.New()
	machine := vnode.NewExecutor(c)
	now := time.Unix(1_000_000, 0)
	have := make([][]byte, stepOf)
	var events []vnode.Event
	for i := range have {
		if old {
			have[i] = causal.AppendObject(nil, written(causal.Object{}, i, 3))
			events = append(events, request("old", replica.Store{Key: benchKey(i), Object: have[i]}))
		}
	}
	// The first step loads the state of the vnode.
	events = append(events, put("first", "another", "v", nil))
	fx := machine.Step(now, events, disk)
	if _, err := disk.Apply(fx.Batch); err != nil {
		tb.Fatal(err)
	}
	machine.Step(now, []vnode.Event{vnode.Synced{Batch: fx.ID}}, disk)
	events = nil
	for i := range have {
		events = append(events, request("r", message(i, have[i])))
	}
	return func() {
		fx := machine.Step(now, events, disk)
		if fx.ID != 0 {
			fx = machine.Step(now, []vnode.Event{vnode.Synced{Batch: fx.ID}}, disk)
		}
		if len(fx.Answers) != stepOf {
			tb.Fatalf("%d answers", len(fx.Answers))
		}
	}
}

// BenchmarkStep measures how long a vnode takes for one request, without the disk.
func BenchmarkStep(b *testing.B) {
	for _, p := range hotPaths {
		b.Run(p.name, func(b *testing.B) {
			step := steps(b, p.message, p.old)
			b.ReportAllocs()
			b.ResetTimer()
			for i := 0; i < b.N; i += stepOf {
				step()
			}
		})
	}
}

// TestAllocations bounds the allocations of the hot paths, which are the same on every machine.
func TestAllocations(t *testing.T) {
	for _, p := range hotPaths {
		step := steps(t, p.message, p.old)
		if n := testing.AllocsPerRun(100, step) / stepOf; n > p.allocs {
			t.Errorf("%s allocates %.1f times, and may %.0f times", p.name, n, p.allocs)
		} else {
			t.Logf("%s: %.1f", p.name, n)
		}
	}
}
