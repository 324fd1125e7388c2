package vnode_test

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// writeIn writes a key of a bucket.
func (b *bench) writeIn(bucket, key string) {
	b.t.Helper()
	m := set(key, "v")
	m.Write.Key.Bucket = bucket
	b.do(m)
}

// pages returns the pages of the next pass, with each key as type/bucket/key.
func (r *feedReader) pages(b *bench) (pages [][]string) {
	b.t.Helper()
	for len(pages) == 0 || r.at.Pass.IsUnderWay() && len(pages) < 1000 {
		a := b.do(r.ask(b)).(replica.ChangesAnswer)
		var page []string
		for _, k := range a.Keys {
			page = append(page, k.Type+"/"+k.Bucket+"/"+k.Key)
		}
		r.at, pages = a.Next, append(pages, page)
	}
	return pages
}

func TestPagesThatAreExactlyFull(t *testing.T) {
	for _, n := range []int{63, 64, 65, 128, 129} {
		b, keys := newFeedOwner(t), descending(n)
		fromLog, fromStart := b.readerFromNow("default"), &feedReader{bucketType: "default"}
		b.write(keys[:63]...)
		b.restart() // the next entry begins a segment
		b.write(keys[63:]...)
		fromLog.wants(b, keys...)
		fromStart.wants(b, sorted(keys)...)
		b.write("a")
		fromLog.wants(b, "a")
		fromStart.wants(b, "a")
	}
}

// A page may look at three entries or objects, of which none need be for its reader.
func TestPagesThatHoldNothing(t *testing.T) {
	for others := range 8 {
		b := newFeedOwner(t)
		b.config.AnswerEntries = 3
		b.restart()
		fromLog, toldAll := b.readerFromNow("default"), b.readerFromNow("default")
		fromLog.bucket = "mine"
		for i := range others {
			b.writeIn("another", fmt.Sprint(i))
			b.restart()
		}
		toldAll.pass(b)
		b.writeIn("mine", "k")
		want := append(make([][]string, others/3), []string{"default/mine/k"})
		b.equal(fmt.Sprint("pages of the log after ", others), fromLog.pages(b), want)
		log, _ := b.logRecords()
		b.corrupt(log[0])
		b.restart()
		b.equal(fmt.Sprint("pages of the scan after ", others), toldAll.pages(b), want)
	}
}

func TestSameKeyInTwoBucketsAndTypes(t *testing.T) {
	b := newFeedOwner(t)
	b.config.AnswerEntries = 2
	b.addType("default2", 3)
	b.restart()
	b.setFeed("default2", replica.Feed{ID: 7, Retention: retention})
	want := map[*feedReader]string{
		{bucketType: "default"}:               "[default/a/k default/ab/k default/b/j]",
		{bucketType: "default", bucket: "a"}:  "[default/a/k]",
		{bucketType: "default", bucket: "ab"}: "[default/ab/k]",
		{bucketType: "default2", bucket: "a"}: "[default2/a/k]",
	}
	for r := range want {
		r.pass(b)
	}
	b.writeIn("a", "k")
	b.writeIn("a", "default2/k")
	b.writeIn("ab", "k")
	b.writeIn("ab", "default2/k")
	b.writeIn("b", "j")
	b.writeIn("a", "pair/k")
	for r, keys := range want {
		b.equal("from the log", slices.Concat(r.pages(b)...), keys)
		r.at = replica.Position{}
		b.equal("from the start", slices.Concat(r.pages(b)...), keys)
	}
	log, _ := b.records(storage.ChangeLogRange(uint32(partition), []byte("pair")))
	b.equal("records of a type without a feed", len(log), 0)
}

// The first owner's goal covers writes that the second one lacks.
func TestPassThroughTheLogBeginsAgainAtAnotherOwner(t *testing.T) {
	first, second, keys := newFeedOwner(t), newSecondFeedOwner(t), descending(70)
	second.readerFromNow("default")
	second.giveTo(first)
	r := first.readerFromNow("default")
	first.equal("the owner in the position", r.at.Owner, self)
	first.write(keys...)
	first.equal("first page", r.page(first), keys[:64])
	second.write("z", "a")
	r.wants(second, "z", "a")
	r.wants(first, keys...)
	first.equal("the last entry, which the position covers", r.at.Last, causal.Dot{})
}

func TestPositionDoesNotGrowYoungerDuringAPass(t *testing.T) {
	b := newFeedOwner(t)
	fromLog, fromStart := b.readerFromNow("default"), &feedReader{bucketType: "default"}
	b.write(descending(200)...)
	fromStart.page(b)
	b.now = b.now.Add(retention)
	fromLog.page(b)
	fromStart.page(b)
	b.now = b.now.Add(time.Millisecond)
	b.refuses(replica.KindPrecondition, fromLog.ask(b), fromStart.ask(b))

	// A request for the present position ignores the old one.
	ask := fromStart.ask(b)
	ask.Now = true
	b.write("a")
	fromStart.at = b.do(ask).(replica.ChangesAnswer).Next
	fromStart.wants(b)
}

// A pass may end long after it began, and has told nothing that came later.
func TestPositionIsAsOldAsItsPass(t *testing.T) {
	b := newFeedOwner(t)
	r := b.readerFromNow("default")
	b.write(descending(70)...)
	b.now = b.now.Add(time.Minute)
	began := b.now
	r.page(b)
	b.now = b.now.Add(time.Minute)
	r.pass(b)
	b.equal("at and until", []int64{r.at.At, r.at.Until}, []int64{began.UnixMilli(), began.Add(retention).UnixMilli()})
}

func TestScanListsStrictKeysWhateverTheReaderWasTold(t *testing.T) {
	b := newFeedOwner(t)
	b.lead(proposal("old"))
	strict := b.readerFromNow("strict")
	b.lead(proposal("new"))
	strict.at.Told = strict.at.Told.Join(b.do(get("strict/k")).(replica.ReadAnswer).Context)
	b.tamper(func(changes *storage.Batch) { changes.DeleteRange(storage.ChangeLogsRange(uint32(partition))) })
	b.restart()
	strict.wants(b, "k")
}

func TestOnlyOtherSiblingsAreAChange(t *testing.T) {
	b := newFeedOwner(t)
	first, second := foreign(replica.NewActor(1<<40, 3)), foreign(replica.NewActor(1<<41, 3))
	b.do(replicated("k", "v", first))
	r := b.readerFromNow("default")
	b.do(replicated("k", "v", first, foreign(replica.NewActor(1<<42, 3)))) // only the context grows
	r.wants(b)
	b.do(replicated("k", "v", second, first))
	r.wants(b, "k")
	b.write("k")
	r.wants(b, "k")
}

// After each of these events, the log may lack entries, or have some that the vnode's seen does not cover.
func TestLogIsDroppedInDoubt(t *testing.T) {
	corruption := func(record string) func(*bench) {
		return func(b *bench) { b.corrupt(metaKey(record)); b.crash() }
	}
	for name, event := range map[string]func(*bench){
		"damaged seen":  corruption("seen"),
		"damaged actor": corruption("actor.3"),
		"loss":          (*bench).lose,
		"another feed":  func(b *bench) { b.setFeed("default", replica.Feed{ID: 8, Retention: retention}) },
		"recovery": func(b *bench) {
			var err error
			b.config.Ring, err = b.config.Ring.WithSlots(ring.Epoch{Generation: 2, Number: 9}, slices.Repeat([][]ring.MemberID{b.owners}, 8))
			b.equal("error", err, nil)
			b.install()
		},
		"header of another length": func(b *bench) {
			log, _ := b.logRecords()
			header, _ := b.disk.Get(log[0])
			short := slices.Clone(header[:len(header)-4-8])
			b.tamper(func(changes *storage.Batch) {
				changes.Set(log[0], binary.BigEndian.AppendUint32(short, crc32.Checksum(short, crc32.MakeTable(crc32.Castagnoli))))
			})
			b.restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newFeedOwner(t)
			b.write("z", "a")
			b.exchanged(covering(foreign(5)), other)
			before, _ := b.logRecords()
			event(b)
			b.do(replicated("m", "v", foreign(1)))
			after, _ := b.logRecords()
			for _, entry := range before[1:] {
				b.equal("an old entry is left", slices.ContainsFunc(after, func(k []byte) bool { return slices.Equal(k, entry) }), false)
			}
		})
	}
}

func TestVnodeWithoutAllDataKeepsNoLog(t *testing.T) {
	b := newFeedOwner(t)
	ask := b.readerFromNow("default").ask(b)
	b.lose()
	b.do(replicated("k", "v", foreign(1)))
	log, _ := b.logRecords()
	b.equal("records after a loss", len(log), 0)
	_, isRefused := b.send(ask).(replica.Failure)
	b.equal("an incomplete vnode refuses readers", isRefused, true)

	b = newOutsider(t)
	b.setFeed("default", replica.Feed{ID: 7, Retention: retention})
	b.plan(replica.Move{Number: 5, From: other, To: self})
	b.do(sentBy{other, replica.BeginMove{Move: 5}})
	b.do(sentBy{other, transferOf(5, replicated("k", "v", foreign(1)))})
	log, _ = b.logRecords()
	b.equal("records during a move", len(log), 0)
}

func TestLogGoesOnWithANewActor(t *testing.T) {
	b := newFeedOwner(t)
	r := b.readerFromNow("default")
	ahead := b.dot(set("z", "v"))
	ahead.Counter += 100
	b.do(replicated("y", "v", foreign(1), ahead)) // the vnode concludes that its disk was rolled back
	b.write("x")
	r.wants(b, "z", "y", "x")
}

func TestEntriesOfMergedWritesOutlastTwoCrashes(t *testing.T) {
	b := newFeedOwner(t)
	r := b.readerFromNow("default")
	for i, k := range []string{"z", "y", "x"} {
		b.do(replicated(k, "v", foreign(replica.NewActor(uint64(1<<40+i), 3))))
		if k == "y" {
			b.crash()
		}
	}
	b.crash()
	r.wants(b, "z", "y", "x")
}

// Its clock makes the reader's position look young.
func TestTrimmedLogKeepsItsFloor(t *testing.T) {
	b := newFeedOwner(t)
	r := b.readerFromNow("default")
	b.write("z", "a")
	b.now = b.now.Add(2*retention + time.Second)
	b.reap()
	b.restart()
	r.at.At, r.at.Until = b.now.UnixMilli(), b.now.Add(retention).UnixMilli()
	r.wants(b, "a", "z")
}

func TestCounterWithAFeedIsSummedUp(t *testing.T) {
	b := newBench(t)
	b.owners = append(b.owners, other)
	b.start(1, true)
	b.setFeed("counters", replica.Feed{ID: 7, Retention: 1000 * window})
	b.count(b.now)
	b.now = b.now.Add(2 * window)
	b.reapAll(100)
	b.compared(nil, b.now.Add(-window))
	b.reapAll(100)
	_, _, isFolded, _ := b.counted()
	b.equal("summed up", isFolded, true)
}

func TestNoDiskErrorOfTheLogIsSwallowed(t *testing.T) {
	var r *feedReader
	withFullLog := func(t *testing.T) *bench {
		b := newFeedOwner(t)
		r = b.readerFromNow("default")
		for _, k := range descending(16) {
			b.write(k)
			b.crash()
		}
		return b
	}
	b := withFullLog(t)
	for _, m := range []replica.Message{r.ask(b), (&feedReader{bucketType: "default"}).ask(b), set("k", "v")} {
		failEachRead(t, withFullLog, m)
	}
	failEachRead(t, func(t *testing.T) *bench {
		b := newFeedOwner(t)
		b.write("k")
		b.crash()
		b.now = b.now.Add(3 * retention)
		return b
	}, replica.Reap{Limit: 10})
}
