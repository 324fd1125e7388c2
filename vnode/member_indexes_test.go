package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
	"github.com/ringd/ringd/vnode/internal/memberindex"
)

var (
	probeKeys = replica.Range{Type: "people"}
	cityQuery = replica.Range{Type: "people", Bucket: "b", Index: "city", BytesMax: 1 << 20}
)

// newOrderedOwner returns an owner. Its type "people" has n=2, is ordered, and
// has the index "city" and the keys a and b.
func newOrderedOwner(t *testing.T) *bench {
	b := newOwner(t)
	b.config.BucketTypes["people"] = replica.BucketType{N: 2, Ordered: true, Indexes: "city"}
	b.install()
	b.do(set("people/a", `{"city":"Bern"}`))
	b.do(set("people/b", `{"city":"Oslo"}`))
	b.actors += 100 // keeps the bench's next random number apart from the generations so far
	return b
}

// workOff repeats a paged job until it is done.
func (b *bench) workOff(page replica.Message) {
	b.t.Helper()
	for range 100 {
		if b.do(page).(replica.WorkAnswer).Done {
			return
		}
	}
	b.t.Fatalf("%T does not end", page)
}

// settleIndexes builds and sweeps the indexes of "people", and returns how many entries the member then stores.
func (b *bench) settleIndexes() int {
	b.t.Helper()
	b.workOff(replica.BuildIndexes{})
	for range 2 {
		b.workOff(replica.SweepIndexes{})
	}
	b.equal("check", b.machine.CheckIndexes(b.disk), nil)
	b.answers(replica.SweepIndexes{}, replica.WorkAnswer{Done: true})
	return len(b.indexEntries())
}

func (b *bench) indexEntries() [][]byte {
	r := storage.MemberIndexRange("people")
	keys, _ := b.records(r.Lower, r.Upper)
	return keys
}

func (b *bench) localEntries() int {
	keys, _ := b.records(storage.TermsRange(uint32(partition)))
	return len(keys)
}

func (b *bench) matches() []string { return b.do(cityQuery).(replica.PartsAnswer).Names }

func TestUnusedIndexEntriesAreSwept(t *testing.T) {
	for name, c := range map[string]struct {
		event func(*bench)
		left  int
	}{
		"the type ceases to be ordered": {func(b *bench) {
			b.config.BucketTypes["people"] = replica.BucketType{N: 2, Indexes: "city"}
			b.install()
		}, 2},
		"the indexes are removed and added": {func(b *bench) {
			was := b.config.BucketTypes["people"]
			b.config.BucketTypes["people"] = replica.BucketType{N: 2}
			b.install()
			b.do(set("people/c", "no terms"))
			b.config.BucketTypes["people"] = was
			b.install()
		}, 5},
		"the slot leaves, and returns before the sweep": {func(b *bench) {
			b.assign(0, fourth, 5)
			b.do(replica.DropLeftovers{})
			b.plan(replica.Move{Number: 6, From: fourth, To: self})
			b.do(sentBy{fourth, replica.BeginMove{Move: 6}})
			b.do(sentBy{fourth, transferOf(6, replicated("people/a", `{"city":"Bern"}`, foreign(1)))})
		}, 2},
		"the member gets a slot without the type": {func(b *bench) {
			b.assign(0, fourth, 5)
			b.assign(2, self, 6)
			b.do(replica.TakeSlot{Move: 6})
			b.do(replica.DropSurplus{OwnersChanged: b.config.Ring.OwnersChanged(partition)})
		}, 0},
		"the vnode loses a record": {func(b *bench) {
			b.tamper(func(changes *storage.Batch) { changes.Delete(diskKey(keyNamed("people/a"))) })
			b.lose()
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			b := newOrderedOwner(t)
			c.event(b)
			b.config.AnswerEntries = 1
			b.restart()
			b.do(replica.SweepIndexes{})
			b.crash()
			b.equal("entries", b.settleIndexes(), c.left)
		})
	}
}

func TestSweepSparesOtherPartitions(t *testing.T) {
	b := newOrderedOwner(t)
	elsewhere := b.address(set("people/aa", `{"city":"Bern"}`))
	elsewhere.Envelope.Partition++
	elsewhere.Reply = "elsewhere"
	b.step(elsewhere)
	b.sync()
	b.equal("matches of the one partition", len(b.matches()), 2)
	b.assign(0, fourth, 5)
	b.do(replica.DropLeftovers{})
	b.equal("entries", b.settleIndexes(), 2)
}

func TestHarmedMemberIndexesAreBuiltAnew(t *testing.T) {
	for name, harm := range map[string]func(b *bench, entry []byte){
		"lost block": func(b *bench, entry []byte) {
			lost := []storage.Range{{Lower: entry, Upper: storage.Successor(entry)}}
			b.tamper(func(changes *storage.Batch) { vnode.LoseIndexes(changes, lost) })
		},
		"corrupt status": func(b *bench, _ []byte) { b.corrupt(memberindex.StatusKey(partition)) },
		"older release": func(b *bench, _ []byte) {
			b.tamper(func(changes *storage.Batch) { changes.Delete(metaKey("indexes")) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newOrderedOwner(t)
			entry := b.indexEntries()[3]
			b.tamper(func(changes *storage.Batch) { changes.Delete(entry) })
			harm(b, entry)
			b.crash()
			b.refuses(replica.KindUnavailable, probeKeys, cityQuery)
			b.settleIndexes()
			b.do(probeKeys)
			b.equal("matches", len(b.matches()), 2)
		})
	}
}

// Releases 0.3 to 0.5 stored only local copies, which a separator brings about here. Queries are answered
// at every stage of a conversion.
func TestIndexesAreConverted(t *testing.T) {
	const keys = 20
	b := newOwner(t).withIndex()
	setSeparator := func(separator string) {
		people := b.config.BucketTypes["people"]
		people.Separator = separator
		b.config.BucketTypes["people"] = people
	}
	for i := range keys {
		b.do(set(fmt.Sprint("people/", i), `{"city":"Bern"}`))
	}
	all := b.matches()
	b.tamper(func(changes *storage.Batch) { vnode.LoseIndexes(changes, []storage.Range{storage.AllRange()}) })
	setSeparator("")
	b.crash()
	b.equal("matches before the conversion", b.matches(), all)
	b.equal("member-wide entries", b.settleIndexes(), keys)
	b.equal("local entries", b.localEntries(), 0)

	setSeparator("/")
	b.install()
	page := b.do(cityQuery).(replica.PartsAnswer)
	b.equal("a page without a local copy", []any{page.Names, page.Done}, []any{all[:8], false})
	b.refuses(replica.KindUnavailable, replica.Range{Type: "people", Index: "city"})
	b.settleIndexes()
	b.equal("matches with a local copy", b.matches(), all)
}

func TestScrubRestoresIndexEntries(t *testing.T) {
	b := newOrderedOwner(t)
	scrub := func() int {
		return len(b.do(replica.CheckTree{Limit: 9, SkipsEntries: true}).(replica.CheckAnswer).Keys)
	}
	b.equal("findings in sound indexes", scrub(), 0)
	entries := b.indexEntries()
	b.tamper(func(changes *storage.Batch) {
		changes.Set(entries[0], memberindex.LiveValue(1))
		changes.Delete(entries[3])
	})
	b.equal("findings", scrub(), 2)
	b.refuses(replica.KindUnavailable, probeKeys, cityQuery)
	b.equal("entries", b.settleIndexes(), 4)
}

func TestIndexOfKeysDescribesDeadKeys(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	for name, of := range b.config.BucketTypes {
		of.Ordered = true
		b.config.BucketTypes[name] = of
	}
	b.install()
	listed := func(bucketType string) (entries []string) {
		noError(t, memberindex.Scan(b.disk.Scan, &replica.Range{Type: bucketType, Bucket: "b"}, func(e memberindex.Entry) bool {
			o, _ := causal.DecodeObject(e.Tombstone)
			entries = append(entries, fmt.Sprintf("%s %d %v", e.Name, e.Expiry, o.IsTombstone()))
			return true
		}))
		return entries
	}
	b.do(set("deleted", "", b.dot(set("deleted", "v"))))
	expiring := set("k", "v", b.dot(set("k", "v")))
	expiring.Write.Expiry = 2_000_000_000
	b.do(expiring)
	b.equal("plain keys", listed("default"), "[k 2000000000 false]")
	b.lead(proposal("v"))
	b.lead(proposal(""))
	b.equal("strict keys", listed("strict"), "[k 0 true]")
}

// A bucket type without objects costs a vnode no write, and its indexes work from its first object on.
func TestEmptyTypeHasNoIndexStatus(t *testing.T) {
	for name, separator := range map[string]string{"member-wide": "", "with local copies": "/"} {
		t.Run(name, func(t *testing.T) {
			b := newOrderedOwner(t)
			status := func() string {
				wide, _ := b.disk.Get(memberindex.StatusKey(partition))
				local, _ := b.disk.Get(metaKey("indexes"))
				return string(wide) + string(local)
			}
			before := status()
			b.config.BucketTypes["empty"] = replica.BucketType{N: 2, Ordered: true, Indexes: "city", Separator: separator}
			b.install()
			query := cityQuery
			query.Type = "empty"
			b.equal("matches", len(b.do(query).(replica.PartsAnswer).Names), 0)
			b.crash()
			b.do(replica.Range{Type: "empty", Index: "city"})
			b.equal("the status has changed", status() != before, false)

			b.do(set("empty/a", `{"city":"Bern"}`))
			b.crash()
			b.equal("matches without a build", len(b.do(query).(replica.PartsAnswer).Names), 1)
			b.equal("check", b.machine.CheckIndexes(b.disk), nil)
		})
	}
}
