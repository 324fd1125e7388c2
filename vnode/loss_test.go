package vnode_test

import (
	"slices"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// lose restarts the member as one whose partition lost data.
func (b *bench) lose() {
	b.tamper(func(changes *storage.Batch) {
		b.equal("Lose", vnode.Lose(changes, b.disk, partition, self, b.config.Installed), nil)
		b.keepDense(changes)
	})
	b.crash()
}

// keepDense removes the records by which a loss makes dense trees sparse. Release 0.2 wrote none.
func (b *bench) keepDense(changes *storage.Batch) {
	if b.config.KeepsDenseTrees {
		changes.Delete(metaKey("sparse"))
		changes.Delete(metaKey("roots"))
	}
}

// TestIncompleteVnode checks what a vnode refuses after a loss, and both ways in which it becomes complete.
func TestIncompleteVnode(t *testing.T) {
	for _, end := range []vnode.NoticeKind{vnode.NoticeWhole, vnode.NoticeLossAccepted} {
		b := newFilled(t)
		b.lose()
		b.equal("seen", b.status().Seen, "[]")
		b.checkHintTotals()
		gone := b.dot(set("deleted", ""))
		b.exchanged(covering(gone), other, other, fourth)
		b.equal("closed time", b.status().Closed, b.now.Add(-window).UnixMilli())
		b.do(replica.AddSeen{From: third, Incarnation: b.status().Incarnation}) // hints, no session
		b.answers(replica.AcceptLoss{}, replica.LossAnswer{Loss: replica.LossMending})
		for _, incomplete := range []ring.MemberID{other, third} {
			b.do(replica.AddSeen{From: incomplete, Incarnation: b.status().Incarnation, Seen: covering(gone), Closed: 1})
		}
		b.equal("closed time", b.status().Closed, b.now.Add(-window).UnixMilli())
		b.answers(replica.LossStatus{}, replica.LossAnswer{Loss: replica.LossStuck})
		b.equal("incomplete", b.status().Incomplete, true)
		b.equal("reaped", b.reap().Reaped, 0)
		b.refuses(replica.KindUnavailable, get("k"), replica.Read{}, replica.List{}, replica.Parts{}, replica.ScanHeads{},
			replica.Range{}, replica.FindNew{}, replica.Changes{}, replica.Digests{}, replica.ReadObjects{},
			replica.DropBucket{}, replica.Propose{}, replica.Prepare{}, replica.Accept{}, replica.WatchTransactions{},
			replica.ListCell{}, replica.ExportLog{}, replica.ExportRange{}, replica.AdoptGoal{}, replica.Revert{})
		b.refuses(replica.KindUnavailable, hinted{replica.List{}}, hinted{replica.Parts{}}, hinted{replica.Range{}}, hinted{replica.Prepare{}})
		b.refuses(replica.KindStorage, setOnce(set("k", "v"), b.now))
		if end == vnode.NoticeWhole {
			b.exchanged(nil, third)
		} else {
			b.do(replica.AcceptLoss{})
		}
		b.noticed(end, 1)
		b.crash()
		b.answers(replica.LossStatus{}, replica.LossAnswer{Loss: replica.LossNone})
	}
}

func (b *bench) valueRecords(key string) [][]byte {
	k := keyNamed(key)
	keys, _ := b.records(storage.ValueRange(uint32(partition), []byte(k.Type), []byte(k.Bucket), []byte(k.Key)))
	return keys
}

// TestDamagedRecord damages an object or its large value, with the cache on. Requests for that key fail until it is
// restored, and other keys are served.
func TestDamagedRecord(t *testing.T) {
	k := testKey("k")
	for _, isValue := range []bool{false, true} {
		b := newOwner(t)
		b.config.CacheBytes = 1 << 20
		b.crash()
		b.do(set("j", "v"))
		first, incarnation := b.dot(set("k", largeValue)), b.status().Incarnation
		restore := replica.Restore{Key: k, Object: replicated("k", "restored", first).Object}
		b.exchanged(covering(foreign(1)), other)
		b.answers(restore, replica.RestoreAnswer{Whole: true})
		wrongSums := 0
		if isValue {
			b.corrupt(b.valueRecords("k")[0])
		} else {
			b.corrupt(diskKey(k))
			wrongSums = 1 // a corrupt record counts with a hash of its bytes
			b.refuses(replica.KindCorrupt, replica.List{Type: k.Type, Bucket: k.Bucket})
		}
		scanned := b.do(replica.ScanObjects{}).(replica.ScanObjectsAnswer)
		b.equal("objects for a move", len(scanned.Items), 1)
		b.equal("cursor", scanned.Last, k)
		b.noticed(vnode.NoticeDamaged, 1)
		b.checks(replica.CheckTree{Limit: 9}, replica.CheckAnswer{Corrupt: 1, Hashes: wrongSums, Checked: 2, Last: k, Done: true})
		b.equal("bad head", b.do(replica.Heads{Keys: []replica.Key{k}}).(replica.HeadsAnswer).Heads[0].Bad, !isValue)
		b.equal("bad scanned head", b.do(replica.ScanHeads{}).(replica.ScanHeadsAnswer).Heads[1].Bad, true)
		b.refuses(replica.KindCorrupt, get("k"), set("k", "v"), replica.Parts{Key: k}, replica.Fetch{Keys: []replica.Key{k}}, replica.ReadObjects{Before: testKey("z")})
		b.shows(get("j"), "[v]")
		b.answers(restore, replica.RestoreAnswer{})
		b.refuses(replica.KindAborted, replica.AddSeen{Incarnation: incarnation})
		b.checkIndexes()
		b.crash()
		b.equal("seen", b.status().Seen, "[]")
		b.shows(get("k"), "[restored]")
		b.equal("large values", len(b.valueRecords("k")), 0)
	}
}

// TestCorruptMetadata corrupts the records about the partition as a whole. The vnode assumes what is safe.
func TestCorruptMetadata(t *testing.T) {
	b := newOwner(t)
	first := b.dot(set("k", "v"))
	b.exchanged(covering(foreign(1)), other)
	before := b.do(replica.BeginSession{}).(replica.StatusAnswer)
	b.restart()
	for _, name := range []string{"seen", "actor.3", "closed", "trees"} {
		b.corrupt(metaKey(name))
	}
	b.answers(replica.Status{}, replica.StatusAnswer{
		Incarnation: b.status().Incarnation, Roots: before.Roots, Closed: b.now.UnixMilli(), Incomplete: true,
		HasKeyLog: true, Keys: before.Keys, Changes: before.Changes,
	})
	b.noticed(vnode.NoticeReadFailed, 3)
	b.equal("same actor", b.dot(set("k", "v")).Actor == first.Actor, false)
}

// TestEveryDamageOfALargeValueIsFound changes each byte of the value's record, and cuts the record there.
func TestEveryDamageOfALargeValueIsFound(t *testing.T) {
	b := newOwner(t)
	m := setOnce(set("k", largeValue), b.now)
	b.do(m)
	key := b.valueRecords("k")[0]
	good, _ := b.disk.Get(key)
	for i := range good {
		for _, bad := range [][]byte{good[:i], slices.Concat(good[:i], []byte{^good[i]}, good[i+1:])} {
			b.tamper(func(changes *storage.Batch) { changes.Set(key, bad) })
			b.refuses(replica.KindCorrupt, get("k"), m)
		}
	}
	b.noticed(vnode.NoticeReadFailed, 4*len(good))
}

// TestCorruptIndexesFailTheirRequests checks that no answer is computed from a corrupt entry of a dense tree.
func TestCorruptIndexesFailTheirRequests(t *testing.T) {
	b := newOwner(t).withDenseTrees().filled()
	entries, _ := b.records(storage.TreeRange(uint32(partition), 3, 0, 4))
	b.corrupt(entries[0])
	b.crash()
	b.refuses(replica.KindCorrupt, replica.Status{}, replica.Entries{Class: 3, Leaves: []uint32{0, 1, 2, 3}})
}

func (b *bench) countTreeEntries() int {
	entries, _ := b.records(storage.TreeRange(uint32(partition), 3, 0, 4))
	return len(entries)
}

// TestFormerOwnerLosesItsIndexes checks that no later step relies on the entries of dense trees that a loss has removed.
func TestFormerOwnerLosesItsIndexes(t *testing.T) {
	// The move ends before the member has rebuilt its trees.
	loseDuringMove := func(t *testing.T) *bench {
		b := newOwner(t).withDenseTrees()
		b.do(set("k", "v"))
		b.plan(replica.Move{Number: 5, From: self, To: fourth})
		b.do(replica.Fence{Move: 5})
		b.lose()
		b.assign(0, fourth, 5)
		return b
	}
	t.Run("it gives its data to the owners", func(t *testing.T) {
		b := loseDuringMove(t)
		b.answers(replica.Leftovers{}, replica.LeftoversAnswer{Any: true, Owned: true, Fence: 5})
		b.equal("tree entries", b.countTreeEntries(), 1)
	})
	t.Run("it gets a slot again", func(t *testing.T) {
		b := loseDuringMove(t)
		b.plan(replica.Move{Number: 6, From: fourth, To: self})
		b.do(sentBy{fourth, replica.BeginMove{Move: 6}})
		b.equal("tree entries", b.countTreeEntries(), 1)
	})
	t.Run("it gets a slot again, with only the records that release 0.4 knows", func(t *testing.T) {
		b := newOwner(t).withDenseTrees().asFormerOwner("k")
		b.lose()
		_, err := b.disk.Get(metaKey("standing"))
		b.equal("reading the slot status", err, storage.ErrNotFound)
		b.tamper(func(changes *storage.Batch) { changes.Delete(metaKey("slot-lost")) })
		b.crash()
		b.plan(replica.Move{Number: 6, From: fourth, To: self})
		b.do(sentBy{fourth, replica.BeginMove{Move: 6}})
		b.equal("tree entries", b.countTreeEntries(), 1)
	})
	t.Run("a disaster recovery returns its first slot", func(t *testing.T) {
		b := newOwner(t).withDenseTrees().asFormerOwner("k")
		b.lose()
		b.config.Ring = newOwner(t).config.Ring
		b.crash()
		b.do(replica.TakeSlot{})
		b.equal("tree entries", b.countTreeEntries(), 1)
	})
	t.Run("its trees become sparse", func(t *testing.T) {
		b := newOwner(t).withDenseTrees().asFormerOwner("k")
		b.lose()
		b.config.KeepsDenseTrees = false
		b.restart()
		b.answers(replica.Leftovers{}, replica.LeftoversAnswer{Any: true, Owned: true})
		b.equal("trees", b.machine.CheckTrees(b.disk), nil)
	})
}

// TestRecoveryReturnsASlotAfterALoss checks that a former owner does not answer "not found" for the keys that it has lost.
func TestRecoveryReturnsASlotAfterALoss(t *testing.T) {
	b := newFormerOwner(t, "k")
	b.tamper(func(changes *storage.Batch) { changes.Delete(diskKey(keyNamed("k"))) })
	b.lose()
	b.answers(replica.Leftovers{}, replica.LeftoversAnswer{})
	b.config.Ring = newOwner(t).config.Ring
	b.crash()
	b.servesNoClient()
	b.do(replica.TakeSlot{})
	b.refuses(replica.KindUnavailable, get("k"))
	b.exchanged(nil, other, third)
	b.noticed(vnode.NoticeWhole, 1)
}

// TestLossBeforeTheFirstRing checks that a member serves its first slots, though its empty store was replaced earlier.
func TestLossBeforeTheFirstRing(t *testing.T) {
	b := newOwner(t)
	first := b.config.Ring
	withoutOwners, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3})
	b.equal("error", err, nil)
	b.config.Ring = withoutOwners
	b.lose()
	b.config.Ring = first
	b.install()
	b.do(set("k", "v"))
	b.shows(get("k"), "[v]")
}
