package quorum_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

func TestOnlyAFinalRefusalSpeaksForASilentOwner(t *testing.T) {
	for isFinal, kind := range map[bool]replica.Kind{true: replica.KindPrecondition, false: replica.KindUnknown} {
		claim := replica.Write{Key: testKey, Request: causal.RequestID{1}, IfAbsent: true, Once: true, KeepsRefusal: true}
		d := drive(t, quorum.NewWrite(strictView("d", ""), claim, false))
		d.tick()
		wantSame(t, "the second copy is repeated", d.sent("b").(replica.Forward).Write.Repeated, true)
		d.answer("b", replica.Failure{Err: &replica.Error{Kind: replica.KindPrecondition, Final: isFinal}})
		if !isFinal {
			d.tick()
		}
		d.wantError(kind, !isFinal)
	}
}

func TestAnExactlyOnceWriteGetsNoHint(t *testing.T) {
	w := replica.Write{Key: testKey, Request: causal.RequestID{1}, Once: true}
	d := drive(t, quorum.NewWrite(viewAt("a", "c"), w, false))
	wantSame(t, "to the vnode", d.sent("a").(replica.Coordinate).Write, w)
	d.answer("a", preparedOf(written(1, 1)))
	var receivers []ring.MemberID
	for _, s := range d.last.Sends {
		receivers = append(receivers, s.To)
	}
	wantSame(t, "the receivers", receivers, []ring.MemberID{idOf("b"), idOf("c")})
}

func TestAnExactlyOnceWriteGetsNoHintForAnOwnerThatFailsOrIsLate(t *testing.T) {
	d := drive(t, quorum.NewWrite(viewAt("a", ""), replica.Write{Key: testKey, Request: causal.RequestID{1}, Once: true}, false))
	d.answer("a", preparedOf(written(1, 1)))
	d.answer("a", replica.Committed{})
	d.answer("b", replica.Failure{Err: &replica.Error{Kind: replica.KindStorage}})
	wantSame(t, "messages after a failure", len(d.last.Sends), 0)
	d.tick()
	wantSame(t, "messages for a late owner", len(d.last.Sends), 0)
}

func TestAWriteOfASeriesGoesToOneOwnerOfAnOrdinaryKey(t *testing.T) {
	put := replica.Write{Key: testKey, Request: causal.NewSeries(time.UnixMilli(1), [6]byte{1}), Once: true}
	d := drive(t, quorum.NewWrite(viewAt("d", ""), put, false))
	d.passProbe("a")
	d.tick()
	wantSame(t, "messages to further owners", len(d.last.Sends), 0)
}
