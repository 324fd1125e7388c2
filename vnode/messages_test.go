package vnode_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

var allLeaves = replica.LeafRange{To: 4}

// newFilled returns an owner that has every kind of record.
func newFilled(t *testing.T) *bench { return newOwner(t).filled() }

// filled gives an owner every kind of record.
func (b *bench) filled() *bench {
	expiring := set("expired", "v")
	expiring.Write.Expiry = 1
	for _, m := range []replica.Message{set("k", largeValue), set("gone", ""), expiring, hinted{set("k", "v")}} {
		b.do(m)
	}
	b.do(replicated("unseen", "", foreign(8)))
	b.count(b.now)
	b.now = b.now.Add(2 * window)
	b.exchanged(b.status().Seen, other, third)
	return b
}

// writesOf returns every kind of message that writes the value to key. Those with two parts delete the first.
func writesOf(key, value string, replaces ...causal.Dot) []replica.Message {
	c, s := set(key, value, replaces...), replicated(key, value, foreign(1), replaces...)
	cc, ss := setBoth(set("first", ""), c), storeBoth(replicated("first", "", foreign(2)), s)
	return []replica.Message{c, s, cc, ss, hinted{c}, hinted{s}, hinted{cc}, hinted{ss}, transferOf(0, s)}
}

// readsOfData are the messages whose answers depend on the key "k", or on its hints.
var readsOfData = []replica.Message{
	get("k"),
	hinted{get("k")},
	replica.Read{Key: testKey("k")},
	replica.List{Type: "default", Bucket: "b"},
	replica.List{Type: "default", Buckets: true},
	replica.Parts{Key: testKey("k")},
	replica.Status{},
	replica.BeginSession{},
	replica.Hashes{Class: 3, Ranges: []replica.LeafRange{allLeaves}},
	replica.Entries{Class: 3, Leaves: []uint32{0, 1, 2, 3}},
	replica.Heads{Keys: []replica.Key{testKey("k")}},
	replica.Fetch{Keys: []replica.Key{testKey("k")}},
	replica.ScanHeads{},
	replica.ScanObjects{},
	replica.ReadObjects{Before: testKey("z")},
	replica.ReadKeyLog{Range: replica.LogRange{To: 9}},
	replica.RetainKeyLog{From: 9, BytesMax: 99},
	replica.EraseKeyLog{},
	replica.Reap{Limit: 9},
	replica.Expired{Limit: 9},
	replica.Unsettled{Limit: 9},
	replica.CheckTree{Limit: 9},
	replica.CheckHashes{Class: 3, Range: allLeaves},
	replica.Restore{Key: testKey("k")},
	hinted{replica.Hints{}},
	hinted{replica.DropHints{Keys: []replica.Key{testKey("k")}, Versions: []uint64{1}}},
}

// TestNoAnswerShowsUnsyncedData follows each kind of write by each kind of read, and by a retry of the write.
func TestNoAnswerShowsUnsyncedData(t *testing.T) {
	for i, write := range writesOf("k", "v") {
		for j, next := range append(slices.Clone(readsOfData), write) {
			b := newOwner(t)
			first, second := b.address(write), b.address(next)
			if first.Envelope.Fallback != second.Envelope.Fallback {
				continue
			}
			b.do(replicated("first", "", foreign(2))) // so that only the second part is new
			b.do(hinted{replicated("first", "", foreign(2))})
			for _, a := range append(b.step(first)["r"], b.step(second)["r"]...) {
				if _, ok := a.(replica.Prepared); !ok {
					t.Errorf("write %d, request %d: %T left before the sync", i, j, a)
				}
			}
		}
	}
}

// failingRead is a disk on which one read fails, after a number of good ones.
type failingRead struct {
	storage.Reader
	good int
}

var errDisk = errors.New("input/output error")

func (r *failingRead) Get(key []byte) ([]byte, error) {
	if r.good--; r.good == -1 {
		return nil, errDisk
	}
	return r.Reader.Get(key)
}

func (r *failingRead) Scan(lower, upper []byte, yield func(key, value []byte) bool) error {
	if r.good--; r.good == -1 {
		return errDisk
	}
	return r.Reader.Scan(lower, upper, yield)
}

// failEachRead fails each read of a request in turn. The request has to fail, and to succeed once the disk works again.
func failEachRead(t *testing.T, setup func(*testing.T) *bench, m replica.Message) {
	t.Helper()
	for n := 0; ; n++ {
		b := setup(t)
		disk := &failingRead{b.disk, n}
		b.reader = disk
		a := b.send(m)
		f, failed := a.(replica.Failure)
		if disk.good >= 0 && !failed {
			return
		}
		if disk.good >= 0 || !failed || f.Err.Kind != replica.KindStorage {
			t.Fatalf("%#v is answered %T %v when read %d fails", m, a, f.Err, n)
		}
		b.now = b.now.Add(time.Minute)
		b.do(m)
	}
}

// TestNoDiskErrorIsSwallowed injects an error into every read of every kind of request.
func TestNoDiskErrorIsSwallowed(t *testing.T) {
	increment := setOnce(set("k", string(crdt.AppendDelta(nil, 1))), newFilled(t).now)
	increment.Write.Key, increment.Write.Change = counterPart(crdt.Record(increment.Write.Request)), crdt.Assign
	withSeen := replicated("k", "v", foreign(1))
	withSeen.Seen = covering(foreign(1))
	sorted := transferOf(0, replicated("j", "v", foreign(1)), replicated("k", "v", foreign(2)))
	// A vnode fetches the entries of an empty leaf, but does not use them. So that read may fail.
	withoutEmptyLeaves := func(t *testing.T) *bench {
		b := newFilled(t)
		for _, key := range strings.Fields("l m n o p q r s") {
			b.do(set(key, "v"))
		}
		return b
	}
	for _, m := range slices.Concat(readsOfData, writesOf("k", "v"), writesOf("gone", "v"), []replica.Message{increment, sorted, hinted{withSeen}}) {
		failEachRead(t, withoutEmptyLeaves, m)
	}
	for _, m := range []replica.Message{
		replica.Status{}, replica.HintCount{}, replica.Hashes{}, replica.CheckHashes{Class: 3, Range: allLeaves}, increment, hinted{set("k", "v")},
	} {
		failEachRead(t, func(t *testing.T) *bench { b := newFilled(t); b.crash(); return b }, m)
	}
	// Only dense trees use the entries that these two requests fetch.
	failEachRead(t, func(t *testing.T) *bench {
		b := newOwner(t).withDenseTrees().filled()
		b.corrupt(diskKey(testKey("k")))
		return b
	}, replica.Restore{Key: testKey("k")})
	failEachRead(t, func(t *testing.T) *bench {
		b := newOwner(t).withDenseTrees().filled()
		b.crash()
		return b
	}, replica.Hashes{})
	// The conversion to sparse trees fails no request: it is tried again later.
	failEachRead(t, func(t *testing.T) *bench { return newOutsider(t).withDenseTrees() }, replica.Leftovers{})
	b := newFilled(t)
	for n := range 3 {
		b.equal("Lose", vnode.Lose(new(storage.Batch), &failingRead{b.disk, n}, partition, self, b.config.Installed), errDisk)
		b.equal("Find", vnode.Find(&failingRead{b.disk, n}, partition+1, 3, func(vnode.Found) bool { return true }), errDisk)
	}
}

// TestFullDisk sends every kind of write and deletion at each level of room.
func TestFullDisk(t *testing.T) {
	b := newOwner(t)
	b.step(vnode.Room{Level: vnode.RoomNone})
	b.refuses(replica.KindOverloaded, append(writesOf("k", "v"), writesOf("k", "")...)...)
	b.step(vnode.Room{Level: vnode.RoomReserve})
	b.refuses(replica.KindOverloaded, writesOf("k", "v")...)
	valueFirst := storeBoth(replicated("j", "v", foreign(1)), replicated("k", "", foreign(2)))
	b.refuses(replica.KindOverloaded, valueFirst, hinted{valueFirst})
	b.equal("bytes on disk", b.diskBytes(), 0)
	for _, m := range writesOf("k", "") {
		b.do(m)
	}
	b.step(vnode.Room{Level: vnode.RoomEnough})
	b.do(set("k", "v"))
}

func TestOnlyPagesThatMakeRoomUseTheReserve(t *testing.T) {
	b := newOwner(t)
	b.config.BucketTypes["redis-pages"] = replica.BucketType{N: 3}
	b.install()
	b.step(vnode.Room{Level: vnode.RoomReserve})
	writes := func(bucketType, contentType string) []replica.Message {
		c, s := set(bucketType+"/k", "v"), replica.Store{Key: keyNamed(bucketType + "/j")}
		c.Write.ContentType = contentType
		page := causal.Sibling{Dot: foreign(1), Value: []byte("v"), ValueSize: 1, ContentType: contentType}
		s.Object = causal.AppendObject(nil, causal.Write(causal.Object{}, causal.Context{}, page))
		return []replica.Message{c, s}
	}
	b.refuses(replica.KindOverloaded, append(writes("default", replica.RemainderType), writes("redis-pages", "")...)...)
	for _, m := range writes("redis-pages", replica.RemainderType) {
		b.do(m)
	}
}

// TestRollbackIsNoticedInEveryMessage shows a vnode the next dot of each of its actors, in each way that a dot can arrive.
func TestRollbackIsNoticedInEveryMessage(t *testing.T) {
	for _, write := range []replica.Message{set("own", "v"), hinted{set("own", "v")}} {
		for i := range len(writesOf("k", "v")) + 3 {
			b := newOwner(t)
			ahead := b.dot(write)
			ahead.Counter += 2 // the first part of a write may take a dot
			known, own := set("k", "v"), set("k", "v")
			known.Known, own.Write.Context.Own = replicated("k", "v", ahead).Object, covering(ahead)
			messages := append(writesOf("k", "v", ahead), known, replica.AddSeen{Incarnation: b.status().Incarnation, Seen: covering(ahead)})
			if i < len(messages) {
				b.do(messages[i])
			} else {
				b.refuses(replica.KindUnavailable, own) // the vnode has lost the write that it should replace
			}
			b.noticed(vnode.NoticeOwnDots, 1)
			b.equal(fmt.Sprint("same actor after message ", i), b.dot(write).Actor == ahead.Actor, false)
		}
	}
}

// TestUnknownTypeWaits sends writes of a bucket type that the executor learns of later.
func TestUnknownTypeWaits(t *testing.T) {
	s := replicated("new/k", "v", foreign(1))
	for _, m := range []replica.Message{set("new/k", "v"), s, transferOf(0, replicated("k", "v", foreign(2)), s), replica.Restore{Key: s.Key}} {
		b := newOwner(t)
		b.equal("answers", len(b.step(b.address(sentBy{other, m}))), 0)
		b.equal("newer state", b.newerState, other)
		b.equal("answers after a state without the type", len(b.step(b.config.Installed)), 0)
		b.addType("new", 3)
		b.equal("handled", len(b.step(b.config.Installed))+len(b.open) > 0, true)
		b.equal("newer state", b.newerState, ring.MemberID{})
		b.equal("answers after a further state", len(b.step(b.config.Installed)), 0)
	}
}

// TestInvalidMessages checks that bad input is refused, writes nothing, and is not taken for a disk error.
func TestInvalidMessages(t *testing.T) {
	b := newOwner(t)
	good, bad := replicated("j", "v", foreign(1)), replica.Store{Key: testKey("k"), Object: []byte("nonsense")}
	o, _ := causal.DecodeObject(good.Object)
	b.refuses(replica.KindInvalid,
		bad, hinted{bad}, storeBoth(good, bad), hinted{storeBoth(good, bad)}, transferOf(0, bad),
		hinted{replica.Store{Object: good.Object, Slot: -1}}, hinted{replica.Store{Object: good.Object, Slot: 3}},
		hinted{replica.Store{Object: causal.AppendObject(nil, o.Header())}},
		hinted{replica.Coordinate{}}, hinted{replica.Coordinate{Slots: 4}}, replica.Heads{Keys: make([]replica.Key, 1001)},
	)
	for _, r := range []replica.LeafRange{{To: 5}, {From: 2, To: 2}} {
		b.refuses(replica.KindInvalid, replica.Hashes{Ranges: []replica.LeafRange{r}}, replica.CheckHashes{Range: r})
	}
	b.refuses(replica.KindInternal, replica.Committed{})
	b.refuses(replica.KindNotOwner, hinted{setOnce(set("k", "v"), b.now)})
	b.do(replica.Heads{Keys: make([]replica.Key, 1000)})
	b.equal("bytes on disk", b.diskBytes(), 0)
}

// TestAnswersCarrySeen checks that every answer with objects also says what the vnode has seen, its own writes included.
func TestAnswersCarrySeen(t *testing.T) {
	b := newOwner(t)
	b.exchanged(covering(foreign(1)), other)
	b.do(hinted{set("k", "v")})
	written := b.do(set("k", "v")).(replica.Prepared)
	want := covering(foreign(1), written.Dot)
	b.equal("Prepared", written.Seen, want)
	for range 3 {
		for _, m := range readsOfData {
			if seen := reflect.ValueOf(b.do(m)).FieldByName("Seen"); seen.IsValid() && !b.address(m).Envelope.Fallback {
				b.equal(fmt.Sprintf("%T", m), seen, want)
			}
		}
		b.crash()
		want = want.With(b.dot(set("k", "v")))
	}
}
