package vnode_test

import (
	"encoding/hex"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

const retention = time.Hour

// setFeed installs the feed of a bucket type.
func (b *bench) setFeed(bucketType string, feed replica.Feed) {
	t := b.config.BucketTypes[bucketType]
	t.Feed = feed
	b.config.BucketTypes[bucketType] = t
	b.install()
}

// newFeedOwner returns the bench of the first of three owners. The types "default" and "strict" have feeds.
func newFeedOwner(t *testing.T) *bench {
	b := newStrictOwner(t, self, other, third)
	b.setFeed("default", replica.Feed{ID: 7, Retention: retention})
	b.setFeed("strict", replica.Feed{ID: 9, Retention: retention})
	return b
}

// newSecondFeedOwner returns a bench like newFeedOwner's, with other actors and incarnations.
func newSecondFeedOwner(t *testing.T) *bench {
	b := newFeedOwner(t)
	b.actors = 500
	return b
}

// feedReader reads the feed of one bucket type, as a member does.
type feedReader struct {
	bucketType, bucket string
	at                 replica.Position
}

func (b *bench) readerFromNow(bucketType string) *feedReader {
	b.t.Helper()
	r := &feedReader{bucketType: bucketType}
	ask := r.ask(b)
	ask.Now = true
	a := b.do(ask).(replica.ChangesAnswer)
	b.equal("keys in the answer with the present position", len(a.Keys), 0)
	r.at = a.Next
	return r
}

func (r *feedReader) ask(b *bench) replica.Changes {
	return replica.Changes{Type: r.bucketType, Bucket: r.bucket, Feed: b.config.BucketTypes[r.bucketType].Feed.ID, From: r.at}
}

func (r *feedReader) page(b *bench) (keys []string) {
	b.t.Helper()
	a := b.do(r.ask(b)).(replica.ChangesAnswer)
	for _, k := range a.Keys {
		keys = append(keys, k.Key)
	}
	var err error
	if r.at, err = replica.DecodePosition(replica.AppendPosition(nil, a.Next)); err != nil {
		b.t.Fatal(err)
	}
	return keys
}

// pass reads pages until a pass ends.
func (r *feedReader) pass(b *bench) (keys []string) {
	b.t.Helper()
	for range 1000 {
		if keys = append(keys, r.page(b)...); !r.at.Pass.IsUnderWay() {
			return keys
		}
	}
	b.t.Fatal("the pass does not end")
	return nil
}

// wants checks the keys of the next pass. The log lists keys in the order of their changes, and a scan in their own order.
func (r *feedReader) wants(b *bench, keys ...string) {
	b.t.Helper()
	b.equal("changed keys", r.pass(b), keys)
}

func (b *bench) write(keys ...string) {
	b.t.Helper()
	for _, k := range keys {
		b.do(set(k, "v"))
	}
}

// erase deletes the values of a key.
func (b *bench) erase(key string) {
	b.t.Helper()
	m := set(key, "")
	m.Write.Context.Seen = b.do(get(key)).(replica.ReadAnswer).Context
	b.do(m)
}

// giveTo does what a session does, for the given keys.
func (b *bench) giveTo(to *bench, keys ...string) {
	b.t.Helper()
	for _, k := range keys {
		to.do(replica.Store{Key: keyNamed(k), Object: b.do(get(k)).(replica.ReadAnswer).Object})
	}
	to.exchanged(b.status().Seen, other)
}

// logRecords returns the keys of the header and the entries of the log of the default type, and their size.
func (b *bench) logRecords() (keys [][]byte, size int) {
	return b.records(storage.ChangeLogRange(uint32(partition), []byte("default")))
}

// descending returns n keys, the last one first.
func descending(n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("k%04d", n-i))
	}
	return keys
}

func sorted(keys []string) []string { return slices.Sorted(slices.Values(keys)) }

func TestLogListsKeysInTheOrderOfTheirChanges(t *testing.T) {
	b := newFeedOwner(t)
	b.write("old")
	r := b.readerFromNow("default")
	r.wants(b)
	b.write("z", "pair/no feed", "a", "z")
	b.do(replicated("m", "v", foreign(1)))
	b.erase("old")
	r.wants(b, "z", "a", "m", "old")
	b.do(replicated("m", "v", foreign(1))) // it changes nothing
	r.wants(b)
	(&feedReader{bucketType: "default"}).wants(b, "a", "m", "old", "z")
}

func TestChangesComeInPages(t *testing.T) {
	b, keys := newFeedOwner(t), descending(150)
	fromLog, fromStart := b.readerFromNow("default"), &feedReader{bucketType: "default"}
	b.write(keys...)
	b.equal("first page of the log", fromLog.page(b), keys[:64])
	b.equal("first page of the scan", fromStart.page(b), sorted(keys)[:64])
	b.write("a") // the scan has passed this key
	fromLog.wants(b, keys[64:]...)
	fromStart.wants(b, sorted(keys)[64:]...)
	fromLog.wants(b, "a")
	fromStart.wants(b, "a")
}

func TestPageOfChangesIsBoundedInBytesAndWork(t *testing.T) {
	b := newFeedOwner(t)
	b.config.AnswerBytes, b.config.AnswerEntries = 150, 5
	b.restart()
	all, one := b.readerFromNow("default"), b.readerFromNow("default")
	one.bucket = "other"
	for _, k := range descending(7) {
		b.do(set(k, largeValue))
	}
	m := set("mine", "v")
	m.Write.Key.Bucket = "other"
	b.do(m)
	b.equal("large values in a page", len(all.page(b)), 2)
	b.equal("keys among five entries of another bucket", len(one.page(b)), 0)
	one.wants(b, "mine")
	(&feedReader{bucketType: "default", bucket: "other"}).wants(b, "mine")
}

func TestLogKeepsToItsSize(t *testing.T) {
	const limit = 16 * 130 // a segment has room for two entries and a part of a third
	b, keys := newFeedOwner(t), descending(200)
	b.config.ChangeLogBytes = limit
	b.restart()
	b.write("told")
	slow, fast := b.readerFromNow("default"), b.readerFromNow("default")
	for i := 0; i < len(keys); i += 10 {
		b.write(keys[i : i+10]...)
		fast.wants(b, keys[i:i+10]...)
		records, _ := b.logRecords()
		if _, size := b.records(records[1], storage.Successor(records[len(records)-1])); size > limit {
			t.Fatalf("the entries have %d bytes after %d writes", size, i+10)
		}
	}
	slow.wants(b, sorted(keys)...)
	b.write("z", "a")
	slow.wants(b, "z", "a")
}

// Every distance between a reader and the floor of the log has to work, the smallest too.
func TestReaderAtTheFloorMissesNothing(t *testing.T) {
	b, keys := newFeedOwner(t), descending(60)
	b.config.ChangeLogBytes = 16 * 130
	b.restart()
	var readers []*feedReader
	for _, k := range keys {
		readers = append(readers, b.readerFromNow("default"))
		b.write(k)
	}
	for i, r := range readers {
		b.equal(fmt.Sprint("keys of reader ", i), sorted(r.pass(b)), sorted(keys[i:]))
	}
}

func TestOldEntriesLeaveTheLog(t *testing.T) {
	b := newFeedOwner(t)
	r := b.readerFromNow("default")
	wait := func(d time.Duration, entries int) {
		t.Helper()
		b.now = b.now.Add(d)
		b.reap()
		records, _ := b.logRecords()
		b.equal("entries", len(records)-1, entries)
	}
	b.write("z", "a")
	wait(retention, 2)
	r.wants(b, "z", "a")
	wait(time.Second, 2)
	b.write("y", "b")
	r.wants(b, "y", "b")
	wait(retention, 2)
	r.wants(b)
	wait(retention, 2)
	r.wants(b)
	wait(time.Second, 0)
	b.write("x", "c")
	r.wants(b, "x", "c")
}

func TestLogOutlastsStarts(t *testing.T) {
	b := newFeedOwner(t)
	r, late := b.readerFromNow("default"), b.readerFromNow("default")
	b.write("z")
	b.restart()
	b.write("y")
	b.step(b.address(set("lost", "v")))
	b.crash()
	b.write("x")
	r.wants(b, "z", "y", "x")
	for _, k := range descending(20) { // more actors than the log has segments
		b.crash()
		b.write(k)
		r.wants(b, k)
	}
	late.wants(b, append(sorted(descending(20)), "x", "y", "z")...)
}

// The entries of other owners' writes don't store the counter of the vnode's actor.
func TestEntriesOfMergedWritesOutlastACrash(t *testing.T) {
	b := newFeedOwner(t)
	r := b.readerFromNow("default")
	for i, k := range []string{"z", "y", "x"} {
		b.do(replicated(k, "v", foreign(replica.NewActor(uint64(1<<40+i), 3))))
	}
	b.crash()
	r.wants(b, "z", "y", "x")
	b.crash()
	b.write("w")
	r.wants(b, "w")
}

func TestDamagedLogIsReplacedByAScan(t *testing.T) {
	for name, record := range map[string]func(log [][]byte) []byte{
		"header": func(log [][]byte) []byte { return log[0] },
		"entry":  func(log [][]byte) []byte { return log[len(log)-1] },
	} {
		t.Run(name, func(t *testing.T) {
			b := newFeedOwner(t)
			b.write("told")
			r := b.readerFromNow("default")
			b.write("z", "a")
			log, _ := b.logRecords()
			b.corrupt(record(log))
			b.restart()
			r.wants(b, "a", "z")
			b.noticed(vnode.NoticeReadFailed, 1)
			log, _ = b.logRecords()
			b.equal("records of the new log", len(log), 1)
			b.write("y", "b")
			r.wants(b, "y", "b")
		})
	}
}

func TestDamagedObjectFailsThePageUntilItIsRestored(t *testing.T) {
	b := newFeedOwner(t)
	r := b.readerFromNow("default")
	b.write("z", "a")
	whole := b.do(get("a")).(replica.ReadAnswer).Object
	b.corrupt(diskKey(testKey("a")))
	b.refuses(replica.KindCorrupt, r.ask(b), (&feedReader{bucketType: "default"}).ask(b))
	b.noticed(vnode.NoticeDamaged, 2)
	b.do(replica.Restore{Key: testKey("a"), Object: whole})
	r.wants(b, "a", "z")
	r.wants(b)
}

func TestFeedIsSwitchedOffAndOn(t *testing.T) {
	b := newFeedOwner(t)
	ask := b.readerFromNow("default").ask(b)
	b.write("z")
	b.setFeed("default", replica.Feed{ID: 7})
	b.refuses(replica.KindUnavailable, ask, replica.Changes{Type: "pair"})
	b.write("y")
	b.reap()
	log, _ := b.logRecords()
	b.equal("records of the log", len(log), 0)

	b.setFeed("default", replica.Feed{ID: 8, Retention: retention})
	b.refuses(replica.KindUnavailable, ask)
	r := b.readerFromNow("default")
	b.write("x", "a")
	r.wants(b, "x", "a")
	(&feedReader{bucketType: "default"}).wants(b, "a", "x", "y", "z")
}

func TestPositionExpires(t *testing.T) {
	for name, c := range map[string]struct{ later, validFor time.Duration }{
		"same retention":    {retention, retention},
		"longer retention":  {2 * retention, retention},
		"shorter retention": {retention / 2, retention / 2},
	} {
		t.Run(name, func(t *testing.T) {
			b := newFeedOwner(t)
			r := b.readerFromNow("default")
			ask := r.ask(b)
			b.setFeed("default", replica.Feed{ID: 7, Retention: c.later})
			b.now = b.now.Add(c.validFor)
			r.wants(b)
			b.now = b.now.Add(time.Millisecond)
			r.wants(b)
			f, _ := b.send(ask).(replica.Failure)
			if f.Err == nil || f.Err.Kind != replica.KindPrecondition || replica.ReasonOf(f.Err) != replica.ReasonPositionRefused {
				t.Errorf("an expired position is answered with %v", f.Err)
			}
		})
	}
}

func TestPositionIsValidAtAnotherOwner(t *testing.T) {
	first, second := newFeedOwner(t), newSecondFeedOwner(t)
	r := first.readerFromNow("default")
	second.write("shared")
	second.giveTo(first, "shared")
	first.write("told")
	first.giveTo(second, "told")
	second.write("z", "a")
	r.wants(first, "shared", "told")
	r.wants(second, "z", "a")
	second.giveTo(first, "z", "a")
	r.wants(first)
}

// The reader has passed the key "a" when it comes to the only owner that has it.
func TestScanGoesOnAtAnotherOwner(t *testing.T) {
	first, second, keys := newFeedOwner(t), newSecondFeedOwner(t), sorted(descending(70))
	first.write(keys...)
	first.giveTo(second, keys...)
	second.write("a")
	first.write("z")
	r := &feedReader{bucketType: "default"}
	first.equal("first page", r.page(first), keys[:64])
	r.wants(second, keys[64:]...)
	r.wants(second, "a")
	if got := r.pass(first); !slices.Contains(got, "z") {
		t.Errorf("the first owner lists %v", got)
	}
}

func TestLogOfAStrictTypeListsNewVersions(t *testing.T) {
	b := newFeedOwner(t)
	r := b.readerFromNow("strict")
	b.do(replica.Prepare{Key: keyNamed("strict/promised"), Ballot: 1 << 30})
	r.wants(b)
	b.lead(proposal("v"))
	r.wants(b, "k")
	b.crash()
	b.lead(replica.Propose{Write: replica.Write{Key: strictKey, Confirm: true}})
	r.wants(b)
	b.lead(proposal(""))
	r.wants(b, "k")
	(&feedReader{bucketType: "strict"}).wants(b, "k")
}

func TestOnlyOwnersListChanges(t *testing.T) {
	b := newOutsider(t)
	b.setFeed("default", replica.Feed{ID: 7, Retention: retention})
	b.refuses(replica.KindNotOwner, replica.Changes{Type: "default", Feed: 7})
}

func TestTombstoneIsRetainedForTwiceTheRetention(t *testing.T) {
	b := newFeedOwner(t)
	b.write("k")
	b.erase("k")
	wait := func(d time.Duration, reaped, trees int) {
		t.Helper()
		b.now = b.now.Add(d)
		b.exchanged(b.status().Seen, other, third)
		b.equal("reaped, hash trees", []int{b.reapAll(1).Reaped, len(b.status().Roots)}, []int{reaped, trees})
	}
	wait(0, 0, 1)
	wait(2*retention, 0, 1)
	(&feedReader{bucketType: "default"}).wants(b, "k")
	wait(retention/8, 1, 0)
	(&feedReader{bucketType: "default"}).wants(b)

	b.write("k")
	b.erase("k")
	wait(0, 0, 1)
	b.setFeed("default", replica.Feed{ID: 7})
	wait(0, 1, 0)
}

// reapAll does a round of reap, and returns how many tombstones it has removed and kept.
func (b *bench) reapAll(limit int) (total replica.ReapAnswer) {
	b.t.Helper()
	ask := replica.Reap{Limit: limit}
	for range 100 {
		a := b.reapPage(ask)
		if total.Reaped, total.Kept = total.Reaped+a.Reaped, total.Kept+a.Kept; a.Done {
			return total
		}
		ask.Started, ask.After = true, a.Last
	}
	b.t.Fatal("the round does not end")
	return total
}

func TestReapPassesRetainedTombstones(t *testing.T) {
	b := newFeedOwner(t)
	b.addType("a", 3)
	b.addType("default2", 3)
	b.install()
	b.reapAll(1)
	for _, k := range append(descending(120), "a/k", "default2/k", "pair/k") {
		b.do(set(k, ""))
	}
	b.exchanged(b.status().Seen, other, third)
	b.equal("reaped in fewer pages than there are tombstones", b.reapAll(1).Reaped, 3)
}

func TestReapCountsTheTombstonesThatItPasses(t *testing.T) {
	b := newFeedOwner(t)
	for _, k := range descending(5) {
		b.do(set(k, ""))
	}
	for _, round := range []string{"kept in the round that visits them", "kept in the next round"} {
		b.equal(round, b.reapAll(2).Kept, 5)
	}
}

func TestEarlierReleaseOfATombstoneIsNoChange(t *testing.T) {
	b := newFeedOwner(t)
	b.write("deleted", "live")
	b.erase("deleted")
	r := b.readerFromNow("default")
	for _, k := range []string{"deleted", "live"} {
		bare := causal.Object{Context: b.do(get(k)).(replica.ReadAnswer).Context}
		b.do(replica.Store{Key: testKey(k), Object: causal.AppendObject(nil, bare)})
	}
	r.wants(b, "live")
}

// Data directories have such records, so these bytes never change.
func TestLogKeepsItsFormat(t *testing.T) {
	const log, actor = "70000000036368616e6765732e64656661756c740001", "000000000003ea03"
	golden := [][2]string{
		{log, "01" + "0000000000000007" + "0000000000000001" + actor + "0000000000000001" + actor + "0000000000000003" + "000000003b9aca00" + "9efec637"},
		{log + actor + "0000000000000003", "01" + "620001" + "7a" + "b75f9536"},
		{log + actor + "0000000000000005", "01" + "620001" + "61" + "3e88f962"},
	}
	b := newFeedOwner(t)
	r := b.readerFromNow("default")
	b.write("z", "a")
	keys, _ := b.logRecords()
	var got [][2]string
	for _, k := range keys {
		value, _ := b.disk.Get(k)
		got = append(got, [2]string{hex.EncodeToString(k), hex.EncodeToString(value)})
	}
	b.equal("records", got, golden)
	b.restart()
	r.wants(b, "z", "a")
}

func TestReaderBoundsTheKeysOfAPage(t *testing.T) {
	b := newFeedOwner(t)
	fromLog, fromScan := b.readerFromNow("default"), &feedReader{bucketType: "default"}
	b.write("a", "b", "c")
	for _, r := range []*feedReader{fromLog, fromScan} {
		ask := r.ask(b)
		ask.KeysMax = 2
		first := b.do(ask).(replica.ChangesAnswer)
		b.equal("keys in the first page", len(first.Keys), 2)
		r.at = first.Next
		r.wants(b, "c")
	}
}
