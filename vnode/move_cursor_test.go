package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// crashWithin crashes the member while it stores a request. Of the engine's batches, the first keep survive.
func (b *bench) crashWithin(m replica.Message, keep int) {
	b.step(b.address(m))
	b.disk = b.disk.Crash(min(keep, b.disk.Unsynced()))
	b.crash()
}

// TestCrashWhileObjectsArrive checks that every object which outlasts a crash has its entry in a dense tree. Without it, no
// comparison would find it. The move's messages arrive out of order, and there are more objects than fit in a page.
func TestCrashWhileObjectsArrive(t *testing.T) {
	message := func(keys string) replica.Message {
		var stores []replica.Store
		for i, key := range keys {
			stores = append(stores, replicated(string(key), largeValue, foreign(causal.Actor(1+i))))
		}
		return sentBy{other, transferOf(5, stores...)}
	}
	for _, last := range []string{"abc", "jkl", "tuvwxyz"} {
		for keep := range 3 {
			t.Run(fmt.Sprint(last, keep), func(t *testing.T) {
				b := newOutsider(t).withDenseTrees().withTables(1)
				b.config.AnswerEntries = 2
				b.plan(replica.Move{Number: 5, From: other, To: self})
				b.do(sentBy{other, replica.BeginMove{Move: 5}})
				b.do(message("mno"))
				b.do(message("def"))
				b.crashWithin(message(last), keep)
				b.do(sentBy{other, replica.Status{}}) // loads the vnode
				objects, _ := b.records(storage.DataRange(uint32(partition)))
				entries, _ := b.records(storage.TreeRange(uint32(partition), 3, 0, allLeaves.To))
				b.equal("objects", len(objects), 6+len(last)) // an ingestion is durable at once
				b.equal("entries in the hash tree", len(entries), len(objects))
			})
		}
	}
}

// Releases up to 0.6 can leave the tables of a move without the rest of their batch.
func TestObjectsOfAnInterruptedIngestionOfRelease06(t *testing.T) {
	b := newOutsider(t).withDenseTrees().arriving()
	b.config.AnswerEntries = 2
	b.do(sentBy{other, transferOf(5, replicated("a", "v", foreign(1)))})
	b.crashAfterIngesting(replicated("b", "v", foreign(2)), replicated("c", "v", foreign(3)), replicated("d", "v", foreign(4)))
	b.statusForOther() // loads the vnode
	entries, _ := b.records(storage.TreeRange(uint32(partition), 3, 0, allLeaves.To))
	b.equal("entries in the hash tree", len(entries), 4)
}

// crashAfterIngesting stores the objects without the rest of their batch, and crashes the member.
func (b *bench) crashAfterIngesting(objects ...replica.Store) {
	b.tamper(func(table *storage.Batch) {
		for _, m := range objects {
			table.Set(diskKey(m.Key), m.Object)
		}
	})
	b.crash()
}

func TestInterruptedIngestionOfRelease06ReachesRootsAndIndexes(t *testing.T) {
	b := newOutsider(t).withIndex().arriving()
	b.do(sentBy{other, transferOf(5, replicated("people/a", `{"city":"Bern"}`, foreign(1)))})
	b.crashAfterIngesting(replicated("people/b", `{"city":"Bern"}`, foreign(2)))
	b.statusForOther() // loads the vnode
	entries, _ := b.records(storage.TermsRange(uint32(partition)))
	b.equal("index entries", len(entries), 2)
	b.equal("trees", b.machine.CheckTrees(b.disk), nil)
	b.noticed(vnode.NoticeReadFailed, 0)
}

func TestCursorNeverGoesBack(t *testing.T) {
	b := newOutsider(t)
	begin := sentBy{other, replica.BeginMove{Move: 5}}
	b.plan(replica.Move{Number: 5, From: other, To: self})
	b.do(begin)
	b.do(sentBy{other, transferOf(5, replicated("b", "v", foreign(1)))})
	b.do(sentBy{other, transferOf(5, replicated("a", "v", foreign(2)))})
	b.answers(begin, replica.BeginMoveAnswer{Started: true, After: keyNamed("b")})
}
