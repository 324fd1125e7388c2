package wire

import (
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

func genPosition(t *rapid.T) replica.Position {
	millis := rapid.Int64Range(0, 1<<53)
	return replica.Position{
		Told: genVector(t), At: millis.Draw(t, "at"), Until: millis.Draw(t, "until"), Owner: id(1),
		Last: causal.Dot{Actor: causal.Actor(rapid.Uint64().Draw(t, "actor")), Counter: rapid.Uint64Max(math.MaxInt64).Draw(t, "counter")},
		Pass: replica.Pass{
			Began: millis.Draw(t, "began"), Goal: genVector(t), Incarnation: rapid.Uint64().Draw(t, "incarnation"),
			Scans: rapid.Bool().Draw(t, "scans"), Bucket: genText(t, "bucket"), Key: genText(t, "key"),
		},
	}
}

func genChanges(t *rapid.T) replica.Message {
	number := func(t *rapid.T) uint64 { return rapid.Uint64().Draw(t, "number") }
	subject := func(t *rapid.T) replica.FeedSubject { return replica.FeedSubject(number(t)) }
	stamp := replica.FeedStamp{Incarnation: number(t), Serial: number(t)}
	switch rapid.IntRange(0, 5).Draw(t, "kind") {
	case 0:
		objects := genList(t, func(t *rapid.T) []byte { return append(genBytes(t, "object"), 1) })
		return replica.ChangesAnswer{Keys: genList(t, genKey), Next: genPosition(t), Objects: objects}
	case 1:
		return replica.Digests{Keys: genList(t, genKey)}
	case 2:
		return replica.DigestsAnswer{Digests: genList(t, number)}
	case 3:
		subjects := slices.Compact(slices.Sorted(slices.Values(genList(t, subject))))
		return replica.AwaitChanges{Subjects: subjects, Heard: stamp, Hold: time.Duration(uint32(number(t))) * time.Millisecond}
	case 4:
		return replica.AwaitChangesAnswer{Stamp: stamp, Marks: genList(t, func(t *rapid.T) replica.FeedMark {
			return replica.FeedMark{Subject: subject(t), Partition: ring.PartitionID(number(t))}
		})}
	}
	return replica.Changes{
		Type: genText(t, "type"), Bucket: genText(t, "bucket"), Feed: rapid.Uint64().Draw(t, "feed"),
		From: genPosition(t), Now: rapid.Bool().Draw(t, "now"),
		Collection: genText(t, "collection"), WithObjects: rapid.Bool().Draw(t, "objects"), BytesMax: int(number(t) >> 33),
		KeysMax: int(number(t) >> 33),
	}
}

func genCall(t *rapid.T) replica.Message {
	if rapid.Bool().Draw(t, "answer") {
		return replica.CallAnswer{Body: genBytes(t, "body"), Failed: rapid.Bool().Draw(t, "failed"), Code: genText(t, "code")}
	}
	c := replica.Call{
		Service: genText(t, "service"), Target: replica.CallTarget(rapid.IntRange(0, int(replica.TargetMessages)).Draw(t, "target")),
		Key: genText(t, "key"), Partition: rapid.Uint32().Draw(t, "partition"), Method: genText(t, "method"), Body: genBytes(t, "body"),
		Once: rapid.Bool().Draw(t, "once"), AtMostOnce: rapid.Bool().Draw(t, "at most once"),
		Resent: rapid.Bool().Draw(t, "resent"), IsFirst: rapid.Bool().Draw(t, "first"), Nested: rapid.Bool().Draw(t, "nested"), User: genText(t, "user"),
	}
	copy(c.Request[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "request"))
	return c
}

// goldenFrameOfCalls has the messages of change feeds and of services, which version 6 adds.
func goldenFrameOfCalls(t testing.TB) *peerpb.Frame {
	v := causal.Vector{{Actor: 0xf102030405060708, Counter: 300}}
	at := replica.Position{
		Told: v, At: 1 << 40, Until: 1 << 41, Owner: id(1), Last: causal.Dot(v[0]),
		Pass: replica.Pass{Began: 1 << 42, Goal: v, Incarnation: math.MaxUint64, Scans: true, Bucket: "b\xff", Key: "k\x00"},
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

// goldenFrameOfWaits has the messages and fields that version 7 adds to change feeds.
func goldenFrameOfWaits(t testing.TB) *peerpb.Frame {
	keys, stamp := []replica.Key{{Type: "orders", Bucket: "b\xff", Key: "k\x00"}}, replica.FeedStamp{Incarnation: math.MaxUint64, Serial: 300}
	return frameOf(t, []replica.Message{
		replica.Changes{Type: "orders", Bucket: "b", Collection: "c\xff/", WithObjects: true, BytesMax: 1 << 20},
		replica.ChangesAnswer{Keys: keys, Objects: [][]byte{{1, 2}}},
		replica.Digests{Keys: keys},
		replica.DigestsAnswer{Digests: []uint64{0x0102030405060708}},
		replica.AwaitChanges{Subjects: []replica.FeedSubject{1, 0xf1020304}, Heard: stamp, Hold: time.Second},
		replica.AwaitChangesAnswer{Marks: []replica.FeedMark{{Subject: 1, Partition: 255}, {Subject: 2, Partition: replica.AnyPartition}}, Stamp: stamp},
	}, false)
}
