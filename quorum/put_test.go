package quorum_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// The vnode gets the write with all limits. Owners, fallbacks and copies get all that the vnode has prepared.
func TestPutPassesEverythingOn(t *testing.T) {
	v := viewAt("a", "c")
	v.SiblingsMax, v.ObjectBytesMax, v.Copies = 60, 600, []ring.MemberID{idOf("e")}
	v.Quorums.LastWriteWins, v.Quorums.Everywhere = true, true
	w := replica.Write{Key: testKey, Value: []byte("v"), Expiry: 5, Also: []replica.Write{{Key: replica.Key{Key: "other"}}}}
	d := drive(t, quorum.NewWrite(v, w, false))
	wantSame(t, "to the vnode", d.sent("a"), replica.Coordinate{
		Write: w, LastWriteWins: true, Everywhere: true, Slots: 3, SiblingsMax: 60, ObjectBytesMax: 600, AskAbove: replica.Size{Siblings: 40, Bytes: 400},
		MayAskPresent: true,
	})
	p := preparedOf(written(1, 1))
	p.Also, p.Seen = []replica.Item{{Key: w.Also[0].Key}}, written(2, 5).Context
	d.answer("a", p)
	want := replica.Store{Key: testKey, Object: p.Object, Also: p.Also}
	wantSame(t, "to an owner", d.sent("b"), want)
	wantSame(t, "to a copy", d.sent("e"), want)
	want.Slot, want.Seen = 2, p.Seen
	wantSame(t, "to a fallback", d.sent("d"), want)
}

// Values are left out only by an owner, for a write of one key that does not return them.
func TestWhenValuesAreOmitted(t *testing.T) {
	for i, c := range []struct {
		self string
		w    replica.Write
		want bool
	}{
		{"a", replica.Write{}, true},
		{"a", replica.Write{Return: replica.ReturnHead}, true},
		{"d", replica.Write{}, false},
		{"a", replica.Write{Return: replica.ReturnBody}, false},
		{"a", replica.Write{Also: make([]replica.Write, 1)}, false},
	} {
		v := viewAt(c.self, "")
		wantSame(t, fmt.Sprint("case ", i), drive(t, quorum.NewPut(v, c.w)).sent(c.self).(replica.Coordinate).MayOmitValues, c.want)
	}
}

// A hint with all values has the object and the seen of one read. If that read is lost, the next fallback causes
// another.
func TestHintWithAllValues(t *testing.T) {
	d := drive(t, quorum.NewPut(viewAt("a", "c"), replica.Write{Key: testKey}))
	p := preparedOf(written(1, 1))
	p.OmitsValues = true
	d.answer("a", p)
	d.answer("a", replica.Committed{})
	d.answer("a", nil)
	wantSame(t, "the read", d.sent("a"), replica.Read{Key: testKey, Full: true})
	read := readOf(written(1, 2))
	read.Seen = written(2, 5).Context
	d.answer("a", read)
	wantSame(t, "the hint", d.sent("e"), replica.Store{Key: testKey, Object: read.Object, Slot: 2, Seen: read.Seen})
}

// The context of a write covers another sibling only if the write returns it. Forwarding changes nothing.
func TestResultOfAWrite(t *testing.T) {
	o := causal.Merge(written(1, 1), written(2, 1))
	for _, ret := range []replica.Return{replica.ReturnNothing, replica.ReturnHead, replica.ReturnBody} {
		w := replica.Write{Key: testKey, Return: ret, Request: causal.RequestID{1}, Options: replica.Options{Sloppy: replica.Off}}
		d := drive(t, quorum.NewWrite(viewAt("a", ""), w, true))
		d.answer("a", preparedOf(o))
		d.answer("a", replica.Committed{})
		d.answer("b", replica.StoreAnswer{Durable: true})
		r, want := d.result, "[true true 2 2]"
		if ret == replica.ReturnNothing {
			want = "[true false 0 2]"
		}
		wantSame(t, "covers its write, covers the other, siblings returned, siblings counted",
			[]any{r.Context.Covers(o.Siblings[0].Dot), r.Context.Covers(o.Siblings[1].Dot), len(r.Object.Siblings), r.Siblings}, want)

		d = drive(t, quorum.NewWrite(viewAt("d", ""), w, false))
		d.passProbe("a")
		wantSame(t, "the forwarded write", d.sent("a"), replica.Forward{Write: w})
		d.answer("a", r.AnswerToForward())
		wantSame(t, "the forwarded result", d.result, r)
	}
}

// The kind of a refusal decides whether the next owner is asked. That owner gets the write as the client sent it.
func TestWhichRefusalsAreFinal(t *testing.T) {
	local := []replica.Kind{replica.KindStorage, replica.KindCorrupt, replica.KindNotOwner, replica.KindStaleRing}
	for self, goesOn := range map[string][]replica.Kind{"a": local, "d": append(local, replica.KindInternal, replica.KindUnavailable, replica.KindOverloaded)} {
		for kind := range replica.KindCorrupt + 1 {
			w := replica.Write{Key: testKey, IfAbsent: true}
			d := drive(t, quorum.NewWrite(viewAt(self, ""), w, false))
			if self == "a" {
				d.answer("a", readOf(deleted(1, 1)))
				d.answer("b", readOf(deleted(1, 1)))
			} else {
				d.passProbe("a")
			}
			d.answer("a", refused(kind))
			if slices.Contains(goesOn, kind) {
				d.passProbe("b")
				wantSame(t, kind.String(), d.sent("b"), replica.Forward{Write: w})
			} else {
				d.wantError(kind, false)
			}
		}
	}
}

// A slot counts toward DW if either its owner or its fallback has the write durably. An acknowledgement still
// counts after the deadline, as long as no tick has ended the op.
func TestSlotWithTwoAcknowledgements(t *testing.T) {
	for _, atOwner := range []bool{true, false} {
		v := viewAt("b", "")
		v.Quorums.Sloppy, v.Quorums.DW, v.Quorums.PW = true, 2, 2
		d := drive(t, quorum.NewPut(v, replica.Write{}))
		d.answer("b", preparedOf(written(1, 1)))
		d.answer("b", replica.StoreAnswer{})
		d.tick()
		d.answer("a", replica.StoreAnswer{Durable: atOwner})
		d.answer("d", replica.StoreAnswer{Durable: !atOwner})
		d.answer("c", nil)
		d.now = v.Deadline
		d.answer("e", replica.StoreAnswer{Durable: true})
		wantSame(t, "the error", d.result.Err, nil)
	}
}

// A fallback that coordinates a write itself reports the repairs of its read, for the metrics.
func TestFallbackReportsItsRepairs(t *testing.T) {
	v := viewAt("d", "")
	v.Quorums.Sloppy = true
	d := drive(t, quorum.NewWrite(v, replica.Write{Delete: true}, false))
	for _, owner := range []string{"a", "b", "c"} {
		d.passProbe(owner)
		d.answer(owner, quorum.Result{Err: replica.Errorf(replica.KindStorage, "the disk is full")}.AnswerToForward())
	}
	d.answer("a", readOf(written(1, 2)))
	d.answer("b", readOf(written(1, 1)))
	wantSame(t, "repairs", d.last.Repairs, 1)
}

// Each of these writes fails, with an error that says why.
func TestErrorsOfWrites(t *testing.T) {
	d := drive(t, quorum.NewWrite(viewAt("d", ""), replica.Write{}, false))
	for _, owner := range []string{"a", "b", "c"} {
		d.passProbe(owner)
		d.answer(owner, refused(replica.KindStorage))
	}
	d.wantError(replica.KindStorage, false)

	d = drive(t, quorum.NewPut(viewAt("a", ""), replica.Write{}))
	d.step(replica.Lost{Seq: d.open[0].Seq})
	d.wantError(replica.KindUnavailable, false)
}

// After its own vnode has refused, a fallback still replaces the next member if that one is slow.
func TestForwardGoesOnAfterItsOwnRefusal(t *testing.T) {
	v := viewAt("d", "")
	v.Quorums.Sloppy, v.Fallbacks = true, append(v.Fallbacks, quorum.Candidate{ID: idOf("f"), Up: true})
	d := drive(t, quorum.NewWrite(v, replica.Write{}, false))
	for _, member := range []string{"a", "b", "c", "d"} {
		if member != "d" {
			d.passProbe(member)
		}
		d.answer(member, refused(replica.KindStorage))
	}
	d.tick()
	d.sent("f")
}
