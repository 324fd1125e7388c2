package tree_test

import (
	"encoding/hex"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/parttest"
	"github.com/ringd/ringd/vnode/internal/tree"
)

const class = parttest.Class

var allLeaves = replica.LeafRange{To: 2}

// owner is a vnode with Merkle trees.
type owner struct {
	*parttest.Vnode
	leaves  uint32
	group   *tree.ExecutorState
	trees   *tree.Trees
	isDense bool
}

// newOwner returns an owner with trees of two leaves, and one key for each letter of names.
func newOwner(t *testing.T, isSparse bool, names string) *owner {
	o := &owner{Vnode: parttest.New(t), leaves: allLeaves.To, isDense: !isSparse}
	o.load()
	for _, name := range strings.Split(names, "") {
		o.put(name)
	}
	return o
}

func (o *owner) load() {
	o.group = tree.NewExecutorState(o.View, tree.Config{Leaves: o.leaves, IndexedFor: time.Hour, StaysDense: o.isDense})
	o.trees = o.group.New(o.Batch, o.History)
	o.Must(errors.Join(o.trees.LoadHashes(), o.trees.LoadRoots()))
	o.Must(o.trees.BecomeSparse(false))
}

func (o *owner) crash() {
	o.Restart()
	o.load()
}

// put stores a new key in a step of its own.
func (o *owner) put(name string) {
	o.trees.Change(class, parttest.Key(name), tree.Entry{}, tree.Live(o.Put(name, "v").Digest()))
	o.group.SaveRoots()
	o.Commit()
}

// ask calls f until its error no longer tells the sender to ask again.
func ask[Answer any](f func() (Answer, error)) (answer Answer, err error) {
	for range 100 {
		answer, err = f()
		if e, ok := errors.AsType[*replica.Error](err); !ok || e.RetryAfter != replica.AskAgain {
			break
		}
	}
	return answer, err
}

func (o *owner) entries() (replica.EntriesAnswer, error) {
	return ask(func() (replica.EntriesAnswer, error) {
		return o.trees.Entries(replica.Entries{Class: class, Leaves: []uint32{0, 1}})
	})
}

func (o *owner) roots() []replica.Root {
	roots, err := ask(o.trees.Roots)
	o.Must(err)
	return roots
}

func TestSparseTreesAnswerLikeDenseOnes(t *testing.T) {
	dense, sparse := newOwner(t, false, "abcdefg"), newOwner(t, true, "abcdefg")
	hasEntries, err := sparse.Batch.HasAny(storage.TreeRange(uint32(sparse.Batch.ID), class, 0, allLeaves.To))
	sparse.Must(err)
	sparse.Equal("puts have stored entries", hasEntries, false)
	sparse.crash()
	sparse.Equal("roots", sparse.roots(), dense.roots())
	got, sparseErr := sparse.entries()
	want, denseErr := dense.entries()
	sparse.Must(errors.Join(sparseErr, denseErr))
	sparse.Equal("entries", got, want)
}

func TestScanCountsWritesBehindIt(t *testing.T) {
	o := newOwner(t, true, "bcdefg")
	o.Batch.Delete(storage.AppendPartitionMetaKey(nil, uint32(o.Batch.ID), "trees")) // the checkpoint would spare the scan
	o.Commit()
	o.crash()
	_, err := o.trees.Hashes(replica.Hashes{Class: class})
	o.Equal("done after one page", err == nil, false)
	o.put("a")
	_, err = o.entries()
	o.Must(err)
	o.Commit()
	o.Must(o.trees.Check(o.Disk))
}

func TestEmptiedVnodeDeletesItsCheckpoint(t *testing.T) {
	const keys = 900
	o := &owner{Vnode: parttest.New(t), leaves: 1024}
	o.load()
	changeAll := func(before, after tree.Entry) {
		for i := range keys {
			o.trees.Change(class, parttest.Key(strconv.Itoa(i)), before, after)
			o.group.SaveRoots()
			o.Commit()
		}
	}
	hasCheckpoint := func() bool {
		_, found, err := o.Batch.Lookup(storage.AppendPartitionMetaKey(nil, uint32(o.Batch.ID), "trees"))
		o.Must(err)
		return found
	}
	changeAll(tree.Entry{}, tree.Live(1))
	o.Equal("a checkpoint while there are keys", hasCheckpoint(), true)
	changeAll(tree.Live(1), tree.Entry{})
	o.Equal("a checkpoint without keys", hasCheckpoint(), false)
}

func TestKeyLogIsRetainedWithinItsLimit(t *testing.T) {
	o := newOwner(t, true, "a")
	write := func(times uint64) {
		for version := range times {
			o.trees.Change(class, parttest.Key("a"), tree.Live(version), tree.Live(version+1))
			o.group.SaveRoots()
			o.Commit()
		}
	}
	hasEntry := func(number uint64) bool {
		page, err := o.trees.LogReader(replica.LogRange{From: number, To: number + 1})(o.Disk.Scan)
		o.Must(err)
		return len(page.Keys) == 1
	}
	o.trees.RetainLog(replica.RetainKeyLog{From: 1, BytesMax: 15_000})
	write(1000) // about 10 bytes each
	o.Equal("the first retained entry", hasEntry(1), true)
	search, err := o.trees.ChangedKeys(replica.ChangedKeys{Class: class})
	o.Must(err)
	o.Equal("anti-entropy stops after one page", search.Done, true)

	for isDone := false; !isDone; o.Commit() {
		isDone = o.trees.RetainLog(replica.RetainKeyLog{From: 900, BytesMax: 15_000}).Done
	}
	o.Equal("an entry that only the previous backup needed", hasEntry(800), false)
	write(1000)
	o.Equal("a retained entry within the limit", hasEntry(900), true)
	write(1000)
	o.Equal("a retained entry beyond the limit", hasEntry(900), false)
}

func TestErasedKeyLogKeepsWhatIsNeeded(t *testing.T) {
	o := newOwner(t, true, "a")
	o.trees.RetainLog(replica.RetainKeyLog{From: 0, BytesMax: 15_000})
	for i := range 149 {
		o.put(strconv.Itoa(i))
	}
	wantEntries := func(from, to uint64) {
		t.Helper()
		for number := range uint64(200) {
			page, err := o.trees.LogReader(replica.LogRange{From: number, To: number + 1})(o.Disk.Scan)
			o.Must(err)
			o.Equal("entry "+strconv.FormatUint(number, 10), len(page.Keys) == 1, from <= number && number < to)
		}
	}
	o.trees.EraseLog()
	o.Commit()
	wantEntries(0, 150)
	o.trees.RetainLog(replica.RetainKeyLog{From: 140, BytesMax: 15_000})
	o.trees.EraseLog()
	o.Commit()
	wantEntries(140, 150)

	o.crash() // ends the retention
	o.trees.EraseLog()
	o.put("later")
	want := o.roots()
	o.crash()
	wantEntries(150, 151)
	_, err := o.trees.Hashes(replica.Hashes{Class: class})
	o.Must(err) // no scan is needed
	o.Equal("roots", o.roots(), want)
}

func TestScanReturnsALostRecord(t *testing.T) {
	o := newOwner(t, true, "abcdefg")
	o.Batch.Delete(o.Batch.DiskKey(parttest.Key("g")))
	_, err := o.entries()
	loss, ok := errors.AsType[*tree.DataLossError](err)
	if !ok || !loss.MayLackVotes || loss.Refusal == nil {
		t.Fatalf("got %#v, want a loss that may include votes and ends the session", err)
	}
	o.trees.Discard()
	o.Equal("roots of the rebuilt trees", o.roots(), newOwner(t, true, "abcdef").roots())
}

func TestCheckOfADenseTreeFindsALostRecord(t *testing.T) {
	o := newOwner(t, false, "abc")
	o.Batch.Delete(o.Batch.DiskKey(parttest.Key("c")))
	m := replica.CheckHashes{Class: class, Range: allLeaves}
	var answer replica.CheckAnswer
	lost, err := o.trees.RemoveWrongEntries(m, &answer)
	o.Must(errors.Join(err, o.trees.RepairHashes(m, &answer)))
	o.Equal("lost keys", lost, []replica.Key{parttest.Key("c")})
	o.Equal("roots", o.roots(), newOwner(t, false, "ab").roots())
}

// Stores have these records, so they must never change.
func TestGoldenRecordsOfTheKeyLog(t *testing.T) {
	o := newOwner(t, true, "ab")
	o.trees.SaveCursor(replica.ScanCursor{Class: class, After: parttest.Key("a")})
	for name, want := range map[string]string{
		"k.":         "010000000000000000000000000000000085097fb6030301740162618dd92cb631bfbb080262aaa0034b2b1e8ec2",
		"checkpoint": "010000000000000001bdb03de8",
		"cursor":     "010364000000017400016200016100016b76e7ee",
	} {
		record, err := o.Batch.Get(storage.AppendPartitionMetaKey(nil, uint32(o.Batch.ID), name))
		o.Must(err)
		o.Equal(name, hex.EncodeToString(record), want)
	}
}
