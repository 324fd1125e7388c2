package quorum_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// The clock of this member is an hour behind the time of day. A value that expired half an hour ago counts neither
// toward the size of an answer nor as a sibling.
func TestExpiredValuesDontCount(t *testing.T) {
	owner := ring.MemberID{1}
	view := quorum.View{
		Self: owner, Owners: []quorum.Candidate{{ID: owner, Up: true}}, Quorums: replica.Quorums{N: 1, R: 1, W: 1},
		ClockBehind: time.Hour, AnswerBytesMax: 10,
	}
	sibling := func(counter uint64, expiry time.Time) causal.Sibling {
		return causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: counter}, Value: []byte{byte(counter), 8: 0}, ValueSize: 9, Expiry: expiry.UnixMilli()}
	}
	object := causal.AppendObject(nil, causal.Object{
		Context:  causal.Vector{{Actor: 1, Counter: 2}},
		Siblings: []causal.Sibling{sibling(1, start.Add(time.Hour/2)), sibling(2, start.Add(2*time.Hour))},
	})

	get := quorum.NewGet(view, testKey)
	asked := get.Step(start, replica.Begin{}).Sends[0].Seq
	fx := get.Step(start, replica.Answer{Seq: asked, Message: replica.ReadAnswer{Object: object, Context: causal.Vector{{Actor: 1, Counter: 2}}}})
	if fx.Result == nil || fx.Result.Err != nil {
		t.Errorf("a read of 9 bytes, of which 10 may be answered: %+v", fx.Result)
	}

	put := quorum.NewPut(view, replica.Write{Key: testKey, Value: []byte("v")})
	asked = put.Step(start, replica.Begin{}).Sends[0].Seq
	put.Step(start, replica.Answer{Seq: asked, Message: replica.Prepared{Object: object, Dot: causal.Dot{Actor: 1, Counter: 2}}})
	fx = put.Step(start, replica.Answer{Seq: asked, Message: replica.Committed{}})
	if fx.Result == nil || fx.Result.Siblings != 1 {
		t.Errorf("a write that leaves one value: %+v", fx.Result)
	}
}

// withoutTime returns the view of a member whose clock no other has confirmed.
func withoutTime(v quorum.View) quorum.View {
	v.TimeUnknown, v.ClockBehind = true, -start.Sub(time.UnixMilli(1))
	return v
}

func TestWithoutTheTimeTheLeaderJudgesAnExpiry(t *testing.T) {
	expired := registerAt(7)
	expired.Siblings[0].Expiry = start.UnixMilli()
	d := drive(t, quorum.NewRead(withoutTime(strictView("a", "")), testKey))
	d.answer("a", voteOf(expired))
	d.answer("b", voteOf(expired))
	d.wantNoResult()
	wantSame(t, "confirms", d.sent("a").(replica.Propose).Write.Confirm, true)
}

// One owner has missed the write that gave the key its expiry.
func TestWithoutTheTimeAnExpiredKeyIsNotListed(t *testing.T) {
	old, expired := written(1, 1), written(1, 2)
	expired.Siblings[0].Expiry = start.UnixMilli()
	d := drive(t, quorum.NewListPage(withoutTime(viewAt("a", "")), replica.List{}))
	d.answer("a", replica.ListAnswer{Entries: []replica.ListEntry{{Name: "k", Live: true, Context: old.Context}}})
	d.answer("b", replica.ListAnswer{Entries: []replica.ListEntry{{Name: "k", Context: expired.Context}}})
	d.answer("a", onePart("k", old))
	d.answer("b", onePart("k", expired))
	d.wantError(replica.KindUnavailable, false)
}
