package peer

import (
	"errors"
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func genPosition(t *rapid.T) replica.Position {
	millis := rapid.Int64Range(0, 1<<53)
	return replica.Position{
		Told: genVector(t), At: millis.Draw(t, "at"), Until: millis.Draw(t, "until"), Owner: id(1),
		Last: causal.Dot{Actor: causal.Actor(rapid.Uint64().Draw(t, "actor")), Counter: rapid.Uint64Max(math.MaxInt64).Draw(t, "counter")},
		Pass: replica.Pass{
			Began: millis.Draw(t, "began"), Goal: genVector(t), Life: rapid.Uint64().Draw(t, "life"),
			Scans: rapid.Bool().Draw(t, "scans"), Bucket: genText(t, "bucket"), Key: genText(t, "key"),
		},
	}
}

func genChanges(t *rapid.T) replica.Message {
	if rapid.Bool().Draw(t, "answer") {
		return replica.ChangesAnswer{Keys: genList(t, genKey), Next: genPosition(t)}
	}
	return replica.Changes{
		Type: genText(t, "type"), Bucket: genText(t, "bucket"), Feed: rapid.Uint64().Draw(t, "feed"),
		From: genPosition(t), Now: rapid.Bool().Draw(t, "now"),
	}
}

func genCall(t *rapid.T) replica.Message {
	if rapid.Bool().Draw(t, "answer") {
		return replica.CallAnswer{Body: genBytes(t, "body"), Failed: rapid.Bool().Draw(t, "failed"), Code: genText(t, "code")}
	}
	c := replica.Call{
		Service: genText(t, "service"), Target: replica.CallTarget(rapid.IntRange(0, int(replica.TargetTimers)).Draw(t, "target")),
		Key: genText(t, "key"), Partition: rapid.Uint32().Draw(t, "partition"), Method: genText(t, "method"), Body: genBytes(t, "body"),
		Once: rapid.Bool().Draw(t, "once"), AtMostOnce: rapid.Bool().Draw(t, "at most once"),
	}
	copy(c.Request[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "request"))
	return c
}

// goldenFrameOfCalls has the messages of change feeds and of services, which version 6 adds.
func goldenFrameOfCalls(t testing.TB) *peerpb.Frame {
	v := causal.Vector{{Actor: 0xf102030405060708, Counter: 300}}
	at := replica.Position{
		Told: v, At: 1 << 40, Until: 1 << 41, Owner: id(1), Last: causal.Dot(v[0]),
		Pass: replica.Pass{Began: 1 << 42, Goal: v, Life: math.MaxUint64, Scans: true, Bucket: "b\xff", Key: "k\x00"},
	}
	return frameOf(t, []replica.Message{
		replica.Changes{Type: "orders", Bucket: "b\xff", Feed: 0x0102030405060708, From: at, Now: true},
		replica.ChangesAnswer{Keys: []replica.Key{{Type: "orders", Bucket: "b\xff", Key: "k\x00"}}, Next: at},
		replica.Call{Service: "carts", Key: "k\xff", Method: "add", Body: []byte("{}"), Request: causal.RequestID{1, 15: 16}, Once: true},
		replica.Call{Service: "carts", Target: replica.TargetPartition, Partition: 255, Method: "count", AtMostOnce: true},
		replica.Call{Service: "carts", Target: replica.TargetTimers, Key: "k"},
		replica.CallAnswer{Body: []byte("sold out"), Failed: true, Code: "stock"},
	}, false)
}

func TestFeedsAndCallsNeedVersion6(t *testing.T) {
	for _, m := range []replica.Message{replica.Changes{}, replica.Call{}} {
		env := &replica.Envelope{Message: m}
		if old, present := describe(env.Message).checkWire(env.Message, 5), describe(env.Message).checkWire(env.Message, 6); !errors.Is(old, ErrUnsendable) || present != nil {
			t.Errorf("%T: with version 5: %v; with version 6: %v", m, old, present)
		}
	}
}
