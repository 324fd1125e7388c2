package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// checks is like answers for a check that has to read something. It does not compare how much.
func (b *bench) checks(m replica.Message, want replica.CheckAnswer) {
	b.t.Helper()
	got := b.do(m).(replica.CheckAnswer)
	want.Bytes = max(got.Bytes, 1)
	b.equal("check", got, want)
}

func TestReaderFindsAMissingValue(t *testing.T) {
	for _, skipsEntries := range []bool{false, true} {
		b := newOwner(t)
		b.do(set("j", largeValue))
		b.do(set("k", largeValue))
		b.tamper(func(changes *storage.Batch) { changes.Delete(b.valueRecords("k")[0]) })
		b.status()
		answers := b.finish(b.park(replica.CheckTree{Limit: 9, SkipsEntries: skipsEntries}), b.disk)
		b.equal("corrupt keys", answers[0].(replica.CheckAnswer).Corrupt, 1)
		b.noticed(vnode.NoticeDamaged, 1)
	}
}

func TestCheckHashesKeepsToItsLimit(t *testing.T) {
	b := newOwner(t)
	for i := range 40 {
		b.do(replicated(fmt.Sprint(i), "", foreign(causal.Actor(i+1)))) // a deletion has an entry
	}
	checked := 0
	for from := range allLeaves.To {
		a := b.do(replica.CheckHashes{Class: 3, Range: replica.LeafRange{From: from, To: allLeaves.To}, Limit: 1}).(replica.CheckAnswer)
		b.equal("leaves left", a.LeavesLeft, allLeaves.To-from-1)
		checked += a.Checked
	}
	b.equal("entries", checked, 40)
}
