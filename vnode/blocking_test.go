package vnode_test

import (
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
	"github.com/ringd/ringd/vnode/executor"
)

// newOwnerOfAll returns an owner with strict keys, counters, hints, a feed, an index, a shared type and a deleted one.
func newOwnerOfAll(t *testing.T) *bench {
	b := newFilled(t).withIndex()
	b.config.BucketTypes["strict"] = replica.NewStrictBucketType("strict", 3)
	b.config.BucketTypes["default"] = replica.BucketType{N: 3, Feed: replica.Feed{ID: 7, Retention: retention}, Sharing: replica.Sharing{ID: 1, Seed: 1}}
	b.addType("old", 3)
	b.restart()
	b.lead(proposal(largeValue))
	for _, key := range []string{"old/k", "people/k", "logged"} {
		b.do(set(key, largeValue))
	}
	delete(b.config.BucketTypes, "old")
	b.config.DeletedTypes = map[string]replica.DeletedType{"old": {Number: 1, Class: 3, Holders: b.owners}}
	return b
}

// messagesForOwner returns messages that the owner of newOwnerOfAll accepts.
func messagesForOwner(b *bench) []replica.Message {
	var keys []replica.Key
	for i := range 64 {
		keys = append(keys, testKey(fmt.Sprint(i)))
	}
	items := transferOf(0, replicated(b.keyInCell(), "v", foreign(1))).Items
	increment := setOnce(set("k", string(crdt.AppendDelta(nil, 1))), time.Now())
	increment.Write.Key = counterPart(crdt.Record(increment.Write.Request))
	increment.Write.Change = crdt.Assign
	return slices.Concat(readsOfData, writesOf("k", "v"), writesOf("gone", "v"), []replica.Message{
		increment, set("people/k", "v"), proposal("v"),
		replica.Prepare{Key: strictKey, Ballot: 1 << 50},
		replica.Accept{Key: strictKey, Object: b.do(get("strict/k")).(replica.ReadAnswer).Object},
		replica.FindNew{Keys: keys},
		replica.Digests{Keys: keys},
		replica.Range{Type: "default", Bucket: "b", BytesMax: 999, Reverse: true},
		replica.Range{Type: "people", Bucket: "b", BytesMax: 999, Index: b.config.BucketTypes["people"].Indexes.Names()[0]},
		replica.DropBucket{From: keyNamed("people/"), Cut: b.status().Seen},
		replica.Changes{Type: "default", Feed: 7},
		replica.ExportLog{Cell: sharedCell},
		replica.ExportRange{Cell: sharedCell, BytesMax: 999},
		replica.ListCell{Cell: sharedCell},
		replica.Import{Cell: sharedCell, Items: items},
		replica.Revert{Cell: sharedCell, Items: items},
		replica.AdoptGoal{Cell: sharedCell},
		replica.AddSeen{Incarnation: everyIncarnation},
		replica.ChangedKeys{Class: 3},
		replica.ScanVersions{Class: 3},
		replica.VerifyRecords{},
		replica.FoldCounter{Counter: counterPart(crdt.Part{})},
		replica.RetainKeyLog{},
		replica.EraseKeyLog{},
		replica.ClearType{Name: "old", Number: 1},
		replica.DropSurplus{OwnersChanged: b.config.Ring.OwnersChanged(partition)},
		replica.WatchTransactions{ID: 1},
		replica.EndSession{},
		replica.HintCount{},
		replica.FindStrays{},
		replica.Salvaging{},
		replica.TrimTrees{},
		replica.BuildIndexes{},
		replica.SweepIndexes{},
		replica.LastCompared{},
		replica.LossStatus{},
		replica.Suspects{},
		replica.AcceptLoss{},
		replica.FenceStatus{},
		replica.OldRingRefused{},
		replica.Surplus{},
		replica.TakeSlot{},
	})
}

// everyIncarnation is the only random number of the executor in sendOnBlockingDisk.
const everyIncarnation = 77

// TestNoMessageMakesTheExecutorWait sends every kind of message to an executor whose store has nothing in memory. Each read of a
// file blocks until the executor has answered another request.
func TestNoMessageMakesTheExecutorWait(t *testing.T) {
	for b, messages := range everyMessage(t, func(*bench) {}) {
		files := b.writeTables()
		for _, m := range messages {
			env := b.address(m).Envelope
			kind := fmt.Sprintf("%T", env.Message)
			t.Run(kind, func(t *testing.T) { b.sendOnBlockingDisk(t, files.CrashClone(vfs.CrashCloneCfg{}), env) })
		}
	}
}

// everyMessage returns a message of every kind, by the bench that accepts it. It fails the test if the vnodes handle
// another kind. The function fill may add data to each bench that is or was an owner.
func everyMessage(t *testing.T, fill func(*bench)) map[*bench][]replica.Message {
	owner := newOwnerOfAll(t)
	fill(owner)
	leaving := newFilled(t)
	fill(leaving)
	leaving.plan(replica.Move{Number: 5, From: self, To: fourth})
	former := newFilled(t)
	fill(former)
	former.assign(0, fourth, 5)
	all := map[*bench][]replica.Message{
		owner:   messagesForOwner(owner),
		leaving: {replica.Fence{Move: 5}},
		former:  {replica.Leftovers{}, replica.DropLeftovers{}},
		newOutsider(t).arriving(): {
			sentBy{other, replica.BeginMove{Move: 5}},
			sentBy{other, transferOf(5, everyKind()...)},
			sentBy{other, replica.CompleteMove{Move: 5, Incarnation: everyIncarnation}},
		},
	}
	isSent := make(map[string]bool)
	for b, messages := range all {
		for _, m := range messages {
			isSent[fmt.Sprintf("%T", b.address(m).Envelope.Message)] = true
		}
	}
	source, err := os.ReadFile("partition.go")
	noError(t, err)
	handled := regexp.MustCompile(`case (replica\.\w+):`).FindAllSubmatch(source, -1)
	for _, match := range handled {
		if !isSent[string(match[1])] {
			t.Errorf("no %s was sent", match[1])
		}
	}
	owner.equal("kinds of messages that partition.go handles", len(handled), len(isSent))
	return all
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openUncached(t *testing.T, files vfs.FS) *pebblestore.Store {
	store, err := pebblestore.Open("/", pebblestore.Options{FS: files, CacheBytes: 1, MemtableBytes: 1 << 18, Logger: slog.New(slog.DiscardHandler)})
	noError(t, err)
	return store
}

// writeTables returns the files of a store that has the bench's records in its tables.
func (b *bench) writeTables() *vfs.MemFS {
	records := new(storage.Batch)
	all := storage.AllRange()
	// With these keys, the table spans all ranges, so that a search for a missing key reads it too.
	records.Set([]byte("a"), nil)
	records.Set([]byte("z"), nil)
	noError(b.t, b.disk.Scan(all.Lower, all.Upper, func(key, value []byte) bool {
		records.Set(key, value)
		return true
	}))
	files := vfs.NewCrashableMem()
	store := openUncached(b.t, files)
	_, err := store.Apply(records)
	noError(b.t, err)
	noError(b.t, store.Close())
	noError(b.t, openUncached(b.t, files).Close()) // flushes the write-ahead log
	return files
}

// answerWithin returns the first answer to env, or nil if there is none for a long time.
func answerWithin(pool *executor.Pool, env replica.Envelope, timeout time.Duration) replica.Message {
	answers := make(chan replica.Message, 2)
	if pool.Submit(env, func(a replica.Envelope) { answers <- a.Message }) != nil {
		return replica.Failure{Err: replica.Errorf(replica.KindUnavailable, "the pool is closed")}
	}
	select {
	case a := <-answers:
		return a
	case <-time.After(timeout):
		return nil
	}
}

func (b *bench) sendOnBlockingDisk(t *testing.T, files vfs.FS, env replica.Envelope) {
	var running atomic.Pointer[executor.Pool]
	var reads atomic.Int64
	var asking sync.RWMutex // keeps the step that stops the executor, which may read, from taking such a request
	store := openUncached(t, errorfs.Wrap(files, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind != errorfs.OpFileReadAt || !strings.HasSuffix(op.Path, ".sst") {
			return nil
		}
		asking.RLock()
		defer asking.RUnlock()
		pool := running.Load()
		if pool == nil {
			return nil
		}
		reads.Add(1)
		late := replica.Envelope{Deadline: time.Unix(1, 0), Message: replica.Status{}}
		if answerWithin(pool, late, 20*time.Second) == nil {
			running.Store(nil)
			t.Errorf("the executor waits for a read of %s", op.Path)
		}
		return nil
	})))
	defer store.Close()
	config := executor.DefaultConfig()
	config.Executors = 1
	config.CacheBytes = 1 << 20
	config.Vnode = b.config
	config.Vnode.Random = func() uint64 { return everyIncarnation }
	pool, err := executor.Open(config, store)
	noError(t, err)
	defer pool.Close()
	running.Store(pool)
	defer func() {
		asking.Lock()
		defer asking.Unlock()
		running.Store(nil)
	}()

	answer := answerWithin(pool, env, time.Minute)
	if f, failed := answer.(replica.Failure); failed || answer == nil || reads.Load() == 0 {
		t.Errorf("the answer is %T %v, after %d reads", answer, f.Err, reads.Load())
	}
}
