package quorum_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// plainView is of a key whose three owners are all up, this member the first.
func plainView(now time.Time) quorum.View {
	v := quorum.View{
		Quorums:   replica.Quorums{N: 3, R: 2, W: 2, DW: 2, Sloppy: true, Timeout: time.Second},
		Deadline:  now.Add(time.Second),
		ReadAfter: 250 * time.Millisecond, SloppyAfter: 500 * time.Millisecond, SiblingsMax: 100, ObjectBytesMax: 1 << 20,
	}
	for i := range 3 {
		v.Owners = append(v.Owners, quorum.Candidate{ID: ring.MemberID{15: byte(i + 1)}, Up: true})
	}
	v.Self = v.Owners[0].ID
	return v
}

// putOnce carries out a put that nothing comes in the way of, with the answers of all owners.
func putOnce(now time.Time, view quorum.View, w replica.Write, prepared replica.Prepared) *quorum.Result {
	op := quorum.NewPut(view, w)
	var result *quorum.Result
	take := func(fx quorum.Effects) []replica.Send {
		if fx.Result != nil {
			result = fx.Result
		}
		return fx.Sends
	}
	own := take(op.Step(now, replica.Begin{}))[0]
	others := take(op.Step(now, replica.Answer{Seq: own.Seq, Message: prepared}))
	take(op.Step(now, replica.Answer{Seq: own.Seq, Message: replica.Committed{}}))
	for _, s := range others {
		take(op.Step(now, replica.Answer{Seq: s.Seq, Message: replica.StoreAnswer{Durable: true, Changed: true}}))
	}
	return result
}

// getOnce reads a key of which two owners have the same.
func getOnce(now time.Time, view quorum.View, k replica.Key, o causal.Object, encoded []byte) *quorum.Result {
	op := quorum.NewGet(view, k)
	var result *quorum.Result
	for _, s := range op.Step(now, replica.Begin{}).Sends {
		a := replica.ReadAnswer{Context: o.Context, Digest: o.Digest()}
		if s.Message.(replica.Read).Full {
			a.Object = encoded
		}
		if fx := op.Step(now, replica.Answer{Seq: s.Seq, Message: a}); fx.Result != nil {
			result = fx.Result
		}
	}
	return result
}

// TestAllocations holds what a request decides to what it allocates: that depends on no machine.
func TestAllocations(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	view, k := plainView(now), replica.Key{Type: "default", Bucket: "b", Key: "key"}
	s := causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: 1}, Value: make([]byte, 100), ValueSize: 100}
	o := causal.Write(causal.Object{}, causal.Context{}, s)
	encoded := causal.AppendObject(nil, o)
	w := replica.Write{Key: k, Value: s.Value, Request: causal.RequestID{1}}
	for _, path := range []struct {
		name string
		most float64
		do   func() *quorum.Result
	}{
		{"put", 15, func() *quorum.Result { return putOnce(now, view, w, replica.Prepared{Object: encoded, Dot: s.Dot}) }},
		{"get", 14, func() *quorum.Result { return getOnce(now, view, k, o, encoded) }},
	} {
		if r := path.do(); r == nil || r.Err != nil {
			t.Fatalf("%s: %+v", path.name, r)
		}
		n := testing.AllocsPerRun(100, func() { path.do() })
		if n > path.most {
			t.Errorf("a %s allocates %v times, and may %v times", path.name, n, path.most)
		}
		t.Logf("%s: %v", path.name, n)
	}
}

// TestWriteAllocatesOnce: to decide which member coordinates a write allocates no more than the op itself.
func TestWriteAllocatesOnce(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	view, w := plainView(now), replica.Write{Key: testKey, Value: []byte("v"), Request: causal.RequestID{1}}
	var op quorum.Op
	if n := testing.AllocsPerRun(100, func() { op = quorum.NewWrite(view, w, false) }); n > 1 {
		t.Errorf("%T takes %v allocations", op, n)
	}
}
