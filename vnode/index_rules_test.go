package vnode_test

import (
	"bytes"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
	"github.com/ringd/ringd/vnode/internal/memberindex"
)

func TestLostRecordLeavesTheIndexes(t *testing.T) {
	b := newOrderedOwner(t)
	b.loseWhileRunning(keyNamed("people/a"))
	b.equal("entries", b.settleIndexes(), 2)
}

func TestForgottenStrictKeyLeavesTheIndexOfKeys(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	strict := b.config.BucketTypes["strict"]
	strict.Ordered = true
	b.config.BucketTypes["strict"] = strict
	b.install()
	b.lead(proposal("v"))
	end := register.TermEnd(b.lead(proposal("")).Ballot)
	b.exchanged(causal.Ballots{Accepted: end, Promised: end}.Vector(3), other, third)
	b.equal("reaped", b.reap().Reaped, 1)
	b.equal("check", b.machine.CheckIndexes(b.disk), nil)
}

func TestDroppedObjectsLeaveNeitherEntriesNorAnIndexStatus(t *testing.T) {
	for name, drop := range map[string]func(*bench){
		"the slot leaves": func(b *bench) { b.do(replica.DropLeftovers{}) },
		"the member gets a slot without the type": func(b *bench) {
			b.assign(2, self, 6)
			b.do(replica.TakeSlot{Move: 6})
			b.do(replica.DropSurplus{OwnersChanged: b.config.Ring.OwnersChanged(partition)})
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newOrderedOwner(t)
			b.assign(0, fourth, 5)
			drop(b)
			status, _ := b.disk.Get(memberindex.StatusKey(partition))
			b.equal("the status names the type", bytes.Contains(status, []byte("people")), false)
			b.equal("entries", b.settleIndexes(), 0)
		})
	}
}

func TestEntriesOfAnUnbuiltIndexAreSweptAfterACrash(t *testing.T) {
	b := newOwner(t)
	setOrdered := func(isOrdered bool) {
		b.config.BucketTypes["people"] = replica.BucketType{N: 2, Ordered: isOrdered}
		b.install()
	}
	setOrdered(false)
	b.do(set("people/a", "v"))
	setOrdered(true)
	b.do(set("people/b", "v"))
	b.equal("entries before the build", len(b.indexEntries()), 1)
	b.crash()
	setOrdered(false)
	b.equal("entries", b.settleIndexes(), 0)
}

func TestCorruptStatusWithoutIndexesIsReportedOnce(t *testing.T) {
	b := newOrderedOwner(t)
	b.config.BucketTypes["people"] = replica.BucketType{N: 2}
	b.install()
	b.settleIndexes()
	b.corrupt(memberindex.StatusKey(partition))
	for _, want := range []int{1, 0} {
		b.crash()
		b.status()
		b.noticed(vnode.NoticeReadFailed, want)
	}
}

// An index without the entries of the corrupt record would hide its key.
func TestCorruptRecordKeepsAnIndexUnbuilt(t *testing.T) {
	b := newOrderedOwner(t)
	b.corrupt(diskKey(keyNamed("people/a")))
	b.tamper(func(changes *storage.Batch) { vnode.LoseIndexes(changes, []storage.Range{storage.AllRange()}) })
	b.crash()
	b.refuses(replica.KindCorrupt, replica.BuildIndexes{})
	b.refuses(replica.KindUnavailable, probeKeys, cityQuery)
}

// In each case, the scan has read the store while the key k was missing.
func TestScanBeginsAgainAfterALoss(t *testing.T) {
	write, scan := replicated("k", "old", foreign(1)), scanOf("default", "")
	t.Run("a request finds the loss", func(t *testing.T) {
		b := newOwner(t)
		b.do(write)
		b.loseSilently(write.Key)
		b.do(scan) // loads the vnodes
		search := b.delay(scan)
		b.loseWhileRunning(write.Key)
		b.do(write)
		b.equal("the page", summaryOf(b.resume(search)[0]), "1 []")
	})
	t.Run("a job finds the loss", func(t *testing.T) {
		b := newOwnerWithSilentLoss(t)
		b.config.BucketTypes["strict"] = replica.NewStrictBucketType("strict", 3) // makes the vnode incomplete then
		b.install()
		b.do(scan)
		verification := b.delay(replica.VerifyRecords{})
		search := b.delay(scan)
		b.resume(verification)
		b.equal("the page", summaryOf(b.resume(search)[0]), "0 [3]")
	})
}

func TestScanBeginsAgainAfterARebuildOfItsIndex(t *testing.T) {
	for name, index := range map[string]string{"a secondary index": "city", "the index of keys": memberindex.Keys} {
		t.Run(name, func(t *testing.T) {
			b, scan := newOrderedOwner(t), scanOf("people", index)
			entries := b.indexEntries()
			b.tamper(func(changes *storage.Batch) {
				for _, entry := range entries {
					changes.Delete(entry)
				}
			})
			b.do(scan) // loads the vnodes
			search := b.delay(scan)
			b.do(replica.CheckTree{Limit: 9, SkipsEntries: true})
			b.workOff(replica.BuildIndexes{})
			b.equal("the page", summaryOf(b.resume(search)[0]), "2 []")
		})
	}
}

func TestScanLeavesOutAVnodeWhoseDiskHasFailed(t *testing.T) {
	b, scan := newOwner(t), scanOf("default", "")
	scan.Partitions = scan.Partitions[1:]
	b.do(set("k", "v"))
	b.do(scan)
	b.reader = &failingRead{Reader: b.disk}
	b.equal("the page with the error", summaryOf(b.do(scan)), "0 [3]")
	b.equal("the next page", summaryOf(b.do(scan)), "0 [3]")
}
