package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// withDenseTrees makes a new bench store the dense Merkle trees of releases up to 0.2, which a vnode
// uses until it has converted them. Call it before the first request.
func (b *bench) withDenseTrees() *bench {
	b.config.KeepsDenseTrees = true
	b.machine = vnode.NewExecutor(b.config)
	return b
}

// TestRecordsOfSparseTrees pins what sparse trees store: the roots, and entries for deletions only.
func TestRecordsOfSparseTrees(t *testing.T) {
	b := newOwner(t)
	b.do(replicated("k", "v", foreign(1)))
	b.do(replicated("gone", "", foreign(2)))
	b.restart()
	b.equal("entries", b.countTreeEntries(), 1)
	for name, want := range map[string]string{"sparse": "01", "roots": "010003c4e3549ac2fd46f50000000000000002d2e4bf3e"} {
		got, _ := b.disk.Get(metaKey(name))
		b.equal(name, fmt.Sprintf("%x", got), want)
	}
}

// TestSparseTreesHaveTheSumsOfDenseOnes holds the trees of upgraded members against those of older ones.
func TestSparseTreesHaveTheSumsOfDenseOnes(t *testing.T) {
	dense, sparse := newOwner(t).withDenseTrees(), newOwner(t)
	for _, b := range []*bench{dense, sparse} {
		b.do(replicated("k", "v", foreign(1)))
		b.do(replicated("k", largeValue, foreign(2), foreign(1)))
		b.do(replicated("gone", "v", foreign(3)))
		b.do(replicated("gone", "", foreign(4), foreign(3)))
		b.crash()
	}
	sparse.equal("roots", sparse.status().Roots, dense.status().Roots)
	for _, m := range []replica.Message{
		replica.Hashes{Class: 3, Ranges: []replica.LeafRange{allLeaves}}, replica.Entries{Class: 3, Leaves: []uint32{0, 1, 2, 3}},
	} {
		sparse.answers(m, dense.do(m))
	}
}

// TestCrashWhileObjectsFillASparseTree checks that the roots count the objects that outlast a crash without their batch.
func TestCrashWhileObjectsFillASparseTree(t *testing.T) {
	b := newOutsider(t)
	b.plan(replica.Move{Number: 5, From: other, To: self})
	b.do(sentBy{other, replica.BeginMove{Move: 5}})
	b.do(sentBy{other, transferOf(5, replicated("a", "v", foreign(1)), replicated("b", "v", foreign(2)))})
	b.crashWithin(sentBy{other, transferOf(5, replicated("c", "v", foreign(3)), replicated("d", "", foreign(4)))}, 1)
	objects, _ := b.records(storage.DataRange(uint32(partition)))
	b.equal("objects", len(objects), 4)
	b.do(sentBy{other, replica.Status{}})
	b.equal("trees", b.machine.CheckTrees(b.disk), nil)
	b.noticed(vnode.NoticeReadFailed, 0)
}

// TestLostStrictRecordOfASparseTree checks that a vnode which may have lost a vote stops voting, also after a crash. A
// record that is only corrupt is restored by itself.
func TestLostStrictRecordOfASparseTree(t *testing.T) {
	for _, isLost := range []bool{true, false} {
		b := newOwner(t)
		b.config.BucketTypes["strict"] = replica.BucketType{N: 3, Linearizable: true}
		b.restart()
		b.do(replica.Prepare{Key: keyNamed("strict/k"), Ballot: 1 << 20})
		if at := diskKey(keyNamed("strict/k")); isLost {
			b.tamper(func(changes *storage.Batch) { changes.Delete(at) })
		} else {
			b.corrupt(at)
		}
		b.crash()
		b.equal("wrong sums", b.do(replica.CheckTree{Limit: 9}).(replica.CheckAnswer).Hashes, 1)
		b.equal("incomplete", b.status().Incomplete, isLost)
	}
}
