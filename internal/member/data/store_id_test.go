package data

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// A start marks exactly the partitions that lost data, and the next start does not mark them again.
func TestIdentifyStore(t *testing.T) {
	t.Parallel()
	dir, err := datadir.Open(t.TempDir(), "a")
	must(t, err)
	defer dir.Close()
	node, _ := nodetest.Idle(t, ring.MemberID{2}, ring.MemberID{3})
	clusterState := node.State()
	store := openStoreIn(t, dir.Path("store"))
	// Marking a partition removes its Merkle tree.
	entry := func(p int) []byte {
		return storage.AppendTreeKey(nil, uint32(p), 3, 0, []byte("t"), []byte("b"), []byte("k"))
	}
	marked := func() (partitions []int) {
		for p := range 8 {
			setRecord(t, store, entry(p), []byte("entry"))
		}
		must(t, identifyStore(store, dir, clusterState, 0, discard))
		for p := range 8 {
			if errOf(store.Get(entry(p))) != nil {
				partitions = append(partitions, p)
			}
		}
		return partitions
	}
	check := func(what string, want ...int) {
		t.Helper()
		equal(t, what, marked(), want)
		equal(t, what+", second start", marked(), nil)
	}
	damage := func(ranges ...storage.Range) {
		must(t, store.Close())
		list, err := json.Marshal(ranges)
		must(t, err)
		must(t, os.WriteFile(dir.Path("store/damaged.json"), list, 0o600))
		store = openStoreIn(t, dir.Path("store"))
	}
	data := func(p uint32) (r storage.Range) {
		r.Lower, r.Upper = storage.DataRange(p)
		return r
	}
	all, sentinels := []int{0, 1, 2, 3, 4, 5, 6, 7}, storage.SentinelKeys()

	check("a new store")
	first, err := dir.Store()
	must(t, err)
	for _, sentinel := range sentinels {
		b := new(storage.Batch)
		b.Delete(sentinel)
		must(t, errOf(store.Apply(b)))
		check(fmt.Sprintf("without %q", sentinel), all...)
	}
	for _, sentinel := range sentinels {
		setRecord(t, store, sentinel, []byte(first))
	}
	check("the first store is put back", all...)
	lower, upper := storage.GraveRange(7)
	damage(data(2), storage.Range{Lower: lower, Upper: upper})
	check("damaged tables", 2, 7)
	older, newer := storage.AppendJournalKey(nil, 0, 0), storage.AppendJournalKey(nil, 0, 1)
	setRecord(t, store, older, []byte("entry"))
	damage(storage.Range{Lower: newer, Upper: storage.Successor(newer)})
	check("a damaged table with the end of a journal")
	says(t, errOf(store.Get(older)), storage.ErrNotFound.Error())
	indexed := storage.MemberIndexRange("t").Lower
	setRecord(t, store, indexed, nil)
	damage(storage.MemberIndexRange("u"))
	check("a damaged table with a member-wide index")
	says(t, errOf(store.Get(indexed)), storage.ErrNotFound.Error())
	onSentinel := storage.Range{Lower: sentinels[0], Upper: storage.Successor(sentinels[0])}
	damage(data(0), onSentinel)
	check("a damaged table with the name", 0)
	setRecord(t, store, sentinels[len(sentinels)-1], []byte("another"))
	object := func(p uint32) []byte { return storage.AppendDataKey(nil, p, []byte("t"), []byte("b"), []byte("k")) }
	setRecord(t, store, object(0), []byte("uncovered"))
	setRecord(t, store, object(1), []byte("intact"))
	damage(data(0), onSentinel)
	check("a damaged table in another store", all...)
	says(t, errOf(store.Get(object(0))), storage.ErrNotFound.Error()) // the member owns no slot
	must(t, errOf(store.Get(object(1))))

	_, err = markLost(new(storage.Batch), &faultyStore{Engine: store, err: errDisk}, dir, clusterState, false, nil)
	says(t, err, errDisk.Error())
	must(t, store.Close())
	says(t, identifyStore(store, dir, clusterState, 0, discard), "the name of the store")
}

// The records of joint writes belong to no partition, so their loss concerns all.
func TestLostRecordsOfJointWritesMakeAllVnodesIncomplete(t *testing.T) {
	t.Parallel()
	dir, err := datadir.Open(t.TempDir(), "a")
	must(t, err)
	defer dir.Close()
	node, _ := nodetest.Idle(t, dir.ID(), ring.MemberID{3})
	clusterState := *node.State()
	store := openStoreIn(t, dir.Path("store"))
	setRecord(t, store, storage.JointKey(1), []byte("outdated"))
	lost := []storage.Range{{Lower: storage.JointKey(2), Upper: storage.JointKey(3)}}
	for _, clusterState.HasJointWrites = range []bool{false, true} {
		b := new(storage.Batch)
		must(t, errOf(markLost(b, store, dir, &clusterState, true, lost)))
		must(t, errOf(store.Apply(b)))
		isKept := errOf(store.Get(storage.JointKey(1))) == nil
		for p := range ring.PartitionID(8) {
			isOwner := clusterState.Ring.IsOwner(p, 3, dir.ID())
			equal(t, "is complete", vnode.IsComplete(store, p), isKept || !isOwner)
		}
		equal(t, "the other record is kept", isKept, !clusterState.HasJointWrites)
	}
}
