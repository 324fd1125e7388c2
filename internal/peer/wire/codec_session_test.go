package wire

import (
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// genList returns up to three values from gen. An empty list is nil.
func genList[T any](t *rapid.T, gen func(*rapid.T) T) []T {
	var out []T
	for range rapid.IntRange(0, 3).Draw(t, "length") {
		out = append(out, gen(t))
	}
	return out
}

func genNumber(t *rapid.T) uint64 { return rapid.Uint64().Draw(t, "number") }
func genMove(t *rapid.T) uint64   { return rapid.Uint64Min(1).Draw(t, "move") }
func genClass(t *rapid.T) int     { return rapid.IntRange(0, classMax).Draw(t, "class") }
func genLimit(t *rapid.T) int     { return rapid.IntRange(0, maxUint32).Draw(t, "limit") }
func genLeaf(t *rapid.T) uint32   { return rapid.Uint32Range(0, leavesMax-1).Draw(t, "leaf") }

func genRange(t *rapid.T) replica.LeafRange {
	from := genLeaf(t)
	return replica.LeafRange{From: from, To: rapid.Uint32Range(from+1, leavesMax).Draw(t, "to")}
}

func genHead(t *rapid.T) replica.Head {
	if rapid.Bool().Draw(t, "bad") {
		return replica.Head{Bad: true}
	}
	return replica.Head{Object: genObject(t).Header()}
}

func genCursor(t *rapid.T) (bool, replica.Key) {
	if rapid.Bool().Draw(t, "started") {
		return true, genKey(t)
	}
	return false, replica.Key{}
}

const exchangeKinds = 26

func genItem(t *rapid.T) replica.Item {
	return replica.Item{Key: genKey(t), Object: rapid.SliceOfN(rapid.Byte(), 1, 20).Draw(t, "object")}
}

func genExchange(t *rapid.T, kind int) replica.Message {
	switch kind {
	case 0:
		if rapid.Bool().Draw(t, "begin") {
			return replica.BeginSession{}
		}
		return replica.Status{}
	case 1:
		a := replica.StatusAnswer{Seen: genVector(t), Incarnation: genNumber(t), Incomplete: rapid.Bool().Draw(t, "incomplete"), Closed: rapid.Int64Min(0).Draw(t, "closed")}
		for _, class := range rapid.SliceOfNDistinct(rapid.IntRange(0, classMax), 0, 3, rapid.ID[int]).Draw(t, "classes") {
			a.Roots = append(a.Roots, replica.Root{Class: class, Hash: genNumber(t)})
		}
		return a
	case 2:
		return replica.Hashes{Class: genClass(t), Ranges: genList(t, genRange)}
	case 3:
		return replica.HashesAnswer{Hashes: genList(t, genNumber)}
	case 4:
		m := replica.Entries{Class: genClass(t), Leaves: genList(t, genLeaf), Limit: genLimit(t), Quick: rapid.Bool().Draw(t, "quick")}
		if len(m.Leaves) > 0 {
			m.Started, m.After = genCursor(t)
		}
		return m
	case 5:
		return replica.EntriesAnswer{More: rapid.Bool().Draw(t, "more"), Rests: genList(t, genNumber), Entries: genList(t, func(t *rapid.T) replica.Entry {
			return replica.Entry{Leaf: genLeaf(t), Key: genKey(t), Version: genNumber(t)}
		})}
	case 6:
		return replica.Heads{Keys: genList(t, genKey)}
	case 7:
		return replica.HeadsAnswer{Heads: genList(t, genHead), Seen: genVector(t)}
	case 8:
		m := replica.ScanHeads{Class: genClass(t), Limit: genLimit(t)}
		m.Started, m.After = genCursor(t)
		return m
	case 9:
		a := replica.ScanHeadsAnswer{Heads: genList(t, genHead), Seen: genVector(t), Done: rapid.Bool().Draw(t, "done")}
		for range a.Heads {
			a.Keys = append(a.Keys, genKey(t))
		}
		return a
	case 10:
		return replica.Fetch{Keys: genList(t, genKey)}
	case 11:
		return replica.FetchAnswer{Objects: genList(t, func(t *rapid.T) []byte { return genBytes(t, "object") })}
	case 12:
		m := replica.Transfer{Items: genList(t, genItem), Run: genNumber(t)}
		if len(m.Items) > 0 {
			m.More = m.Run != 0 && rapid.Bool().Draw(t, "more")
			m.Move = genNumber(t)
		}
		return m
	case 13:
		return replica.TransferAnswer{Changed: genLimit(t)}
	case 14:
		return replica.AddSeen{From: id(rapid.Byte().Draw(t, "from")), Incarnation: genNumber(t), Seen: genVector(t), Complete: rapid.Bool().Draw(t, "complete"), Closed: rapid.Int64Min(0).Draw(t, "closed")}
	case 15:
		return replica.AddSeenAnswer{}
	case 16:
		return replica.EndSession{}
	case 17:
		return replica.EndSessionAnswer{}
	case 18:
		return replica.BeginMove{Move: genMove(t)}
	case 19:
		var a replica.BeginMoveAnswer
		a.Started, a.After = genCursor(t)
		return a
	case 20:
		return replica.CompleteMove{Move: genMove(t), Incarnation: genNumber(t)}
	case 21:
		return replica.TrimTrees{After: genKey(t)}
	case 22:
		return replica.TrimTreesAnswer{Next: genKey(t)}
	case 23:
		return replica.FindStrays{Members: genNumber(t)}
	case 24:
		return replica.FindStraysAnswer{Any: rapid.Bool().Draw(t, "any"), HasHints: rapid.Bool().Draw(t, "hints")}
	}
	return replica.CompleteMoveAnswer{}
}

// goldenFrame2 has the messages and fields that version 2 added.
func goldenFrame2(t testing.TB) *peerpb.Frame {
	key := replica.Key{Type: "default", Bucket: "b\xff", Key: "k\x00"}
	v := causal.Vector{{Actor: 0x0102030405060708, Counter: 9}, {Actor: 0xf102030405060708, Counter: 300}}
	seen := causal.Vector{{Actor: 7, Counter: 1 << 40}}
	head := replica.Head{Object: causal.Object{Context: v, Siblings: []causal.Sibling{
		{Dot: causal.Dot(v[0]), Tombstone: true, Time: 0x123456789abc},
		{Dot: causal.Dot(v[1]), Apart: true, ValueSize: 5000, ContentType: "text/plain", Time: 0x123456789abd, Expiry: 1_700_000_000_000},
	}}}
	heads := []replica.Head{head, {}, {Bad: true}}
	return frameOf(t, []replica.Message{
		replica.Read{Key: key},
		replica.ReadAnswer{Object: []byte("object"), Context: v, Digest: 0xdeadbeef, Seen: seen},
		replica.Store{Key: key, Object: []byte("object"), Slot: 2},
		replica.Forward{Write: replica.Write{Key: key, Value: []byte("value"), Expiry: 1_700_000_000_000}},
		replica.Status{},
		replica.StatusAnswer{Seen: seen, Incarnation: 0xabcdef, Roots: []replica.Root{{Class: 1, Hash: 2}, {Class: 3, Hash: 1 << 63}}, Incomplete: true},
		replica.Hashes{Class: 3, Ranges: []replica.LeafRange{{From: 0, To: 4096}, {From: 64, To: 65}}},
		replica.HashesAnswer{Hashes: []uint64{0, 1, math.MaxUint64}},
		replica.Entries{Class: 3, Leaves: []uint32{1, 4095}, Started: true, After: key, Limit: 100},
		replica.EntriesAnswer{Entries: []replica.Entry{{Leaf: 4095, Key: key, Version: 0xdeadbeef}}, More: true},
		replica.Heads{Keys: []replica.Key{key, {}}},
		replica.HeadsAnswer{Heads: heads, Seen: seen},
		replica.ScanHeads{Class: 1, Started: true, After: key, Limit: 100},
		replica.ScanHeadsAnswer{Keys: []replica.Key{key, {Key: "a"}, {Key: "b"}}, Heads: heads, Seen: seen, Done: true},
		replica.Fetch{Keys: []replica.Key{key}},
		replica.FetchAnswer{Objects: [][]byte{[]byte("object"), nil}},
		replica.Transfer{Items: []replica.Item{{Key: key, Object: []byte("object")}}},
		replica.TransferAnswer{Changed: 300},
		replica.AddSeen{From: id(9), Incarnation: 0xabcdef, Seen: seen, Complete: true},
		replica.AddSeenAnswer{},
		replica.EndSession{},
		replica.EndSessionAnswer{},
	}, true)
}

// goldenFrame3 has the messages and fields that version 3 added.
func goldenFrame3(t testing.TB) *peerpb.Frame {
	key := replica.Key{Type: "default", Bucket: "b\xff", Key: "k\x00"}
	return frameOf(t, []replica.Message{
		replica.BeginMove{Move: 300},
		replica.BeginMoveAnswer{},
		replica.BeginMoveAnswer{Started: true, After: key},
		replica.Transfer{Items: []replica.Item{{Key: key, Object: []byte("object")}}, Move: 300},
		replica.CompleteMove{Move: 300, Incarnation: 0xabcdef},
		replica.CompleteMoveAnswer{},
	}, false)
}

// goldenFrame4 has the messages and fields that version 4 added.
func goldenFrame4(t testing.TB) *peerpb.Frame {
	key, other := replica.Key{Type: "carts", Bucket: "b\xff", Key: "k\x00"}, replica.Key{Type: "carts", Bucket: "b\xff", Key: "l"}
	seen := causal.Vector{{Actor: 7, Counter: 1 << 40}}
	return frameOf(t, []replica.Message{
		replica.Store{Key: key, Object: []byte("object"), Also: []replica.Item{{Key: other, Object: []byte("other")}}},
		replica.Forward{Write: replica.Write{
			Key: key, Value: []byte("value"), Change: crdt.Increment, Request: causal.RequestID{1, 2, 3}, Once: true,
			Also: []replica.Write{{Key: other, Delete: true, Context: causal.Context{Seen: seen}}},
		}},
		replica.List{Type: "carts", Bucket: "b", Wholes: true, Limit: 100},
		replica.Parts{Key: key, After: "k\x00a", Limit: 100, Heads: true},
		replica.PartsAnswer{Names: []string{"a", "b"}, Objects: [][]byte{[]byte("object"), []byte("other")}, Seen: seen, Done: true},
		replica.StatusAnswer{Seen: seen, Incarnation: 0xabcdef, Closed: 1_700_000_000_000},
		replica.AddSeen{From: id(9), Incarnation: 0xabcdef, Seen: seen, Closed: 1_700_000_000_000},
	}, false)
}
