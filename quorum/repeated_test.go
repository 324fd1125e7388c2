package quorum_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func TestARepeatedPutIsWrittenAgainIfTheOtherOwnersHang(t *testing.T) {
	d := drive(t, quorum.NewPut(viewAt("a", ""), replica.Write{Request: causal.RequestID{1}}))
	d.answer("a", replica.Repeated{})
	d.answer("a", readOf(written(1, 1)))
	for !slices.ContainsFunc(d.open, func(s replica.Send) bool { return s.To == idOf("a") }) {
		d.tick()
	}
	wantSame(t, "the second order to the vnode", d.sent("a").(replica.Coordinate).IfRepeated, replica.WriteRepeated)
	wantSame(t, "the wait", d.now.Sub(start), 3*time.Second)
	d.answer("a", preparedOf(written(1, 2)))
	d.answer("a", replica.Committed{})
	d.answer("b", readOf(written(1, 1))) // the late answer to the read
	wantSame(t, "the result without a second owner", d.result == nil, true)
	d.answer("b", replica.StoreAnswer{Durable: true})
	wantSame(t, "the error", d.result.Err == nil, true)
}

func TestAFallbackWritesARepeatedPutAgain(t *testing.T) {
	v := viewAt("d", "abc")
	v.Quorums.Sloppy = true
	d := drive(t, quorum.NewPut(v, replica.Write{Request: causal.RequestID{1}}))
	wantSame(t, "the order to the vnode", d.sent("d").(replica.Coordinate).IfRepeated, replica.WriteRepeated)
}
