package quorum_test

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// transcript runs op against owners that all have the object o. It returns copies of what op has sent, and of its result.
func transcript(now time.Time, op quorum.Op, o causal.Object) (sent []replica.Send, result quorum.Result) {
	encoded := causal.AppendObject(nil, o)
	for events := []replica.Event{replica.Begin{}}; len(events) > 0; events = events[1:] {
		fx := op.Step(now, events[0])
		if sent = slices.Concat(sent, fx.Sends); fx.Result != nil {
			result = *fx.Result
		}
		for _, s := range fx.Sends {
			answer := func(m replica.Message) { events = append(events, replica.Answer{Seq: s.Seq, Message: m}) }
			switch s.Message.(type) {
			case replica.Read:
				answer(replica.ReadAnswer{Object: encoded, Context: o.Context, Digest: o.Digest()})
			case replica.Coordinate:
				answer(replica.Prepared{Object: encoded, Dot: o.Siblings[0].Dot})
				answer(replica.Committed{})
			default:
				answer(replica.StoreAnswer{Durable: true})
			}
		}
	}
	return sent, result
}

// An op in a used workspace does what a new one does, and later ops don't change what it has returned.
func TestWorkspace(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	view, ws := plainView(now), new(quorum.Workspace)
	var got, want []any
	for i, name := range []string{"a", "b", "c", "d", "e", "f"} {
		k := replica.Key{Type: "default", Bucket: "b", Key: name}
		s := causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: uint64(i + 1)}, Value: []byte(name), ValueSize: 1}
		o, w := causal.Write(causal.Object{}, causal.Context{}, s), replica.Write{Key: k, Value: s.Value}
		var reused, fresh quorum.Op
		if i%2 == 0 {
			reused, fresh = ws.NewRead(view, k), quorum.NewRead(view, k)
		} else {
			reused, fresh = ws.NewWrite(view, w, false), quorum.NewWrite(view, w, false)
		}
		sent, result := transcript(now, reused, o)
		ws.Clear()
		got = append(got, sent, result)
		if sent, result = transcript(now, fresh, o); result.Context.Empty() {
			t.Fatalf("key %s: %+v", name, result)
		}
		want = append(want, sent, result)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if n := testing.AllocsPerRun(100, func() {
		ws.NewRead(view, testKey)
		ws.Clear()
		ws.NewWrite(view, replica.Write{Key: testKey}, false)
		ws.Clear()
	}); n > 0 {
		t.Errorf("a read and a write in a used workspace take %v allocations", n)
	}
}
