package quorum_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// A write that depends on the stored object asks a majority first, also in a bucket type whose
// reads ask one owner. One owner may not know yet what the others acknowledged.
func TestConditionsAskAMajority(t *testing.T) {
	view := quorum.View{Self: ring.MemberID{1}, Quorums: replica.Quorums{N: 3, R: 1, W: 2}, Deadline: start.Add(1 << 40)}
	for i := range 3 {
		view.Owners = append(view.Owners, quorum.Candidate{ID: ring.MemberID{byte(i + 1)}, Up: true})
	}
	for name, w := range map[string]replica.Write{
		"a delete without a context": {Key: testKey, Delete: true},
		"if_absent":                  {Key: testKey, Value: []byte("v"), IfAbsent: true},
	} {
		reads := 0
		for _, s := range quorum.NewPut(view, w).Step(start, replica.Begin{}).Sends {
			if _, ok := s.Message.(replica.Read); ok {
				reads++
			}
		}
		if reads < 2 {
			t.Errorf("%s asks %d of 3 owners", name, reads)
		}
	}
}

// A condition is judged by what a client would see. It holds for a retry whose first attempt was applied.
func TestConditions(t *testing.T) {
	request := causal.RequestID{7}
	applied, spent, expired := written(1, 2), written(1, 3), written(1, 2)
	applied.Siblings[0].Request, spent.Spent, expired.Siblings[0].Expiry = request, []causal.RequestID{request}, start.Add(time.Minute).UnixMilli()
	for name, c := range map[string]struct {
		found         causal.Object
		absent, match bool
	}{
		"nothing":                                 {causal.Object{}, true, false},
		"the value that was read":                 {written(1, 1), false, true},
		"a second sibling":                        {causal.Merge(written(1, 1), written(2, 1)), false, false},
		"a later deletion":                        {deleted(1, 2), true, false},
		"a later value that has expired":          {expired, true, false},
		"the first attempt":                       {applied, true, true},
		"a value that replaced the first attempt": {spent, true, true},
	} {
		for match, holds := range map[bool]bool{false: c.absent, true: c.match} {
			t.Run(fmt.Sprintf("%s, if_match=%v", name, match), func(t *testing.T) {
				v := viewAt("a", "")
				v.ClockBehind, v.Quorums.RepairBlocking, v.Quorums.W = time.Hour, true, 3
				d := drive(t, quorum.NewPut(v, replica.Write{Key: testKey, Request: request, IfMatch: match, IfAbsent: !match, Context: causal.Context{Seen: written(1, 1).Context}}))
				d.answer("a", readOf(c.found))
				d.answer("b", readOf(c.found))
				if !holds {
					d.wantError(replica.KindPrecondition, false)
				} else if _, ok := d.sent("a").(replica.Coordinate); !ok {
					t.Errorf("the write does not begin: %+v", d.open)
				}
			})
		}
	}
}

// Even a sloppy write is refused if it depends on a read that has failed.
func TestWriteAfterAFailedRead(t *testing.T) {
	read := causal.Context{Seen: written(1, 1).Context}
	for _, w := range []replica.Write{{IfMatch: true, Context: read}, {IfAbsent: true, Context: read}, {Delete: true}} {
		v := viewAt("a", "de")
		v.Quorums.Sloppy = true
		d := drive(t, quorum.NewPut(v, w))
		d.answer("b", nil)
		d.answer("c", nil)
		d.wantError(replica.KindUnavailable, false)

		for d = drive(t, quorum.NewPut(v, w)); !d.last.Finished; {
			d.tick()
		}
		d.wantError(replica.KindUnknown, false)
	}
}
