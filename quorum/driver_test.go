package quorum_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// driver steps an op for tests that need more than scenario files show: whole messages, or many cases.
type driver struct {
	t      *testing.T
	op     quorum.Op
	now    time.Time
	open   []replica.Send // not answered yet
	last   quorum.Effects
	result *quorum.Result
}

func drive(t *testing.T, op quorum.Op) *driver {
	d := &driver{t: t, op: op, now: start}
	d.step(replica.Begin{})
	return d
}

// step passes an event to the op, and checks the rules that hold for all ops with a deadline.
func (d *driver) step(e replica.Event) {
	d.t.Helper()
	d.last = d.op.Step(d.now, e)
	d.open = append(d.open, d.last.Sends...)
	if d.last.Result != nil {
		if d.result != nil {
			d.t.Fatalf("a second result: %+v", d.last.Result)
		}
		d.result = d.last.Result
	}
	if d.last.Finished && d.result == nil {
		d.t.Fatal("the op finished without a result")
	}
	if !d.last.Finished && !d.last.Tick.After(d.now) {
		d.t.Fatalf("after %+v at %v, the op wants a tick at %v", e, d.now, d.last.Tick)
	}
}

// tick moves the clock to the time that the op has asked for.
func (d *driver) tick() {
	d.t.Helper()
	d.now = d.last.Tick
	d.step(replica.Tick{MayHedge: true})
}

func (d *driver) oldest(to string) int {
	d.t.Helper()
	i := slices.IndexFunc(d.open, func(s replica.Send) bool { return s.To == idOf(to) })
	if i < 0 {
		d.t.Fatalf("nothing was sent to %s: %+v", to, d.open)
	}
	return i
}

// sent returns the oldest unanswered message to a member.
func (d *driver) sent(to string) replica.Message {
	d.t.Helper()
	return d.open[d.oldest(to)].Message
}

// answer answers that message. If m is nil, the answer is lost.
func (d *driver) answer(to string, m replica.Message) {
	d.t.Helper()
	d.answerAt(d.oldest(to), m)
}

func (d *driver) answerAt(i int, m replica.Message) {
	d.t.Helper()
	seq := d.open[i].Seq
	switch m.(type) {
	case replica.Prepared, replica.Campaign, replica.Proposed: // Committed follows
	default:
		d.open = slices.Delete(d.open, i, i+1)
	}
	if m == nil {
		d.step(replica.Lost{Seq: seq, Sent: true})
		return
	}
	d.step(replica.Answer{Seq: seq, Message: m})
}

// passProbe answers the probe that a member gets before a forwarded write.
func (d *driver) passProbe(to string) {
	d.t.Helper()
	if _, ok := d.sent(to).(replica.Read); !ok {
		d.t.Fatalf("%s got %+v without a probe", to, d.sent(to))
	}
	d.answer(to, readOf(causal.Object{}))
}

func (d *driver) wantError(kind replica.Kind, maybeApplied bool) {
	d.t.Helper()
	if r := d.result; r == nil || r.Err == nil || r.Err.Kind != kind || r.Err.MaybeApplied != maybeApplied {
		d.t.Fatalf("got %+v, want %v with MaybeApplied=%v", r, kind, maybeApplied)
	}
}

// wantSame fails the test unless the two values print alike.
func wantSame(t *testing.T, what string, got, want any) {
	t.Helper()
	if g, w := fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want); g != w {
		t.Fatalf("%s:\n got %s\nwant %s", what, g, w)
	}
}

// viewAt has the owners a, b and c, and the fallbacks d and e. Its quorums are majorities of the owners.
func viewAt(self, down string) quorum.View {
	var all []quorum.Candidate
	for _, name := range strings.Split("abcde", "") {
		all = append(all, quorum.Candidate{ID: idOf(name), Up: name == self || !strings.Contains(down, name)})
	}
	return quorum.View{
		Self: idOf(self), Owners: all[:3:3], Fallbacks: all[3:], Quorums: replica.Quorums{N: 3, R: 2, W: 2},
		Deadline: start.Add(time.Minute), ReadAfter: time.Second, SloppyAfter: 2 * time.Second,
	}
}

// written returns the object that one write of ten bytes leaves.
func written(actor causal.Actor, counter uint64) causal.Object {
	dot := causal.Dot{Actor: actor, Counter: counter}
	return causal.Object{Context: causal.Vector{}.With(dot), Siblings: []causal.Sibling{{Dot: dot, Value: []byte{byte(actor), 9: byte(counter)}, ValueSize: 10}}}
}

// deleted returns the object that a deletion leaves.
func deleted(actor causal.Actor, counter uint64) causal.Object {
	o := written(actor, counter)
	o.Siblings[0] = causal.Sibling{Dot: o.Siblings[0].Dot, Tombstone: true}
	return o
}

func readOf(o causal.Object) replica.ReadAnswer {
	a := replica.ReadAnswer{Context: o.Context, Digest: o.Digest()}
	if len(o.Context) > 0 {
		a.Object = causal.AppendObject(nil, o)
	}
	return a
}

func preparedOf(o causal.Object) replica.Prepared {
	return replica.Prepared{Object: causal.AppendObject(nil, o), Dot: o.Siblings[0].Dot}
}

func refused(kind replica.Kind) replica.Failure {
	return replica.Failure{Err: replica.Errorf(kind, "refused")}
}
