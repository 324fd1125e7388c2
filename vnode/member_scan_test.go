package vnode_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

func scanOf(bucketType, index string) replica.MemberScan {
	return replica.MemberScan{
		Range:      replica.Range{Type: bucketType, Bucket: "b", Index: index, Limit: 100, BytesMax: 4 << 20},
		Partitions: []ring.PartitionID{partition + 1, partition},
	}
}

// summaryOf returns the number of a page's entries, and the partitions that it refuses.
func summaryOf(m replica.Message) string {
	page := m.(replica.MemberPage)
	var refused []ring.PartitionID
	for _, r := range page.Refused {
		refused = append(refused, r.Partition)
	}
	return fmt.Sprint(len(page.Entries), refused)
}

// fetchesOf returns the fetches that follow from events, after they have run.
func (b *bench) fetchesOf(events ...vnode.Event) (done []vnode.Event) {
	for _, f := range b.machine.Step(b.now, events, b.disk).Fetches {
		f.Run(b.disk)
		done = append(done, f)
	}
	return done
}

func TestCorruptRecordCostsAScanOnlyItsPartition(t *testing.T) {
	for _, index := range []string{"", "city"} {
		b := newOwner(t).withIndex()
		b.do(replicated("people/a", `{"city":"Bern"}`, foreign(1)))
		b.do(replicated("people/b", `{"city":"Bern"}`, foreign(2)))
		b.equal("the healthy page", summaryOf(b.do(scanOf("people", index))), "2 []")
		b.corrupt(diskKey(keyNamed("people/b")))
		b.equal("the page", summaryOf(b.do(scanOf("people", index))), "0 [3]")
		b.noticed(vnode.NoticeDamaged, 1)
	}
}

func TestScanWaitsForTheWritesThatItMayHaveSeen(t *testing.T) {
	b := newOwner(t)
	b.do(scanOf("default", ""))
	b.step(put("put", "k", "v", nil))
	b.equal("answers before the sync", len(b.step(b.address(scanOf("default", "")))), 0)
	b.equal("the page", summaryOf(b.sync()["r"][0]), "1 []")
}

func TestScanRefusesAPartitionThatWasFencedMeanwhile(t *testing.T) {
	b := newOwner(t)
	b.do(set("k", "v"))
	b.config.Moves = map[ring.PartitionID]replica.Move{partition: {Number: 1, Partition: partition, From: self, To: fourth}}
	b.install()
	b.equal("the page before", summaryOf(b.do(scanOf("default", ""))), "1 []")
	search := b.delay(scanOf("default", ""))
	b.do(replica.Fence{Move: 1})
	b.equal("the page", summaryOf(b.resume(search)[0]), "0 [3]")
}

func TestScanReadsRecordsInParallelAndLeavesTheCacheAlone(t *testing.T) {
	b := newOwner(t).withIndex()
	for i := range 40 {
		b.do(set(fmt.Sprint("people/", i), `{"city":"Bern"}`))
	}
	b.config.CacheBytes, b.config.FetchesMax = 1<<20, 64
	b.restart()
	b.do(scanOf("default", "")) // loads the vnodes
	before := b.machine.CacheUsage()
	reads := b.fetchesOf(b.fetchesOf(b.address(scanOf("people", "city")))...)
	b.equal("several readers work", len(reads) > 2, true)
	b.equal("the page", summaryOf(b.step(reads...)["r"][0]), "40 []")
	b.equal("the cache", b.machine.CacheUsage(), before)
}

func TestSecondOwnerReadsNoRecordsForAScan(t *testing.T) {
	b := newOwner(t).withIndex()
	b.config.CacheBytes, b.config.VersionBytes = 1<<20, 1<<19
	b.restart()
	b.do(set("people/a", `{"city":"Bern"}`))
	m := scanOf("people", "city")
	want := b.do(m).(replica.MemberPage)
	want.Entries[0].Object = nil
	m.VersionsOnly = 1
	for range 100 { // lets the table of versions be built
		b.answers(m, want)
	}
	b.equal("the answers after the search", b.resume(b.delay(m)), []replica.Message{want})
}

func TestScansWaitForMemory(t *testing.T) {
	b := newOwner(t)
	b.do(scanOf("default", ""))
	searches := b.fetchesOf(slices.Repeat([]vnode.Event{b.address(scanOf("default", ""))}, 9)...)
	b.equal("scans that read at the same time", len(searches), 2)
	b.equal("answers", len(b.step(searches...)["r"]), 9)
}
