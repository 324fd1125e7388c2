package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode"
)

// withTables restarts the member so that messages of the given size are ingested, and bulk writes of three keys.
func (b *bench) withTables(bytes int) *bench {
	b.config.TableBytes = bytes
	b.config.TableKeys = 3
	b.restart()
	return b
}

func TestWhichMessagesAreIngested(t *testing.T) {
	stores := func(keys ...string) (all []replica.Store) {
		for _, key := range keys {
			all = append(all, replicated(key, "v", foreign(1)))
		}
		return all
	}
	transfer := func(keys ...string) replica.Message { return transferOf(0, stores(keys...)...) }
	bulkStore := func(keys ...string) replica.Message {
		m := stores(keys[0])[0]
		m.Also = transferOf(0, stores(keys[1:]...)...).Items
		return m
	}
	for name, c := range map[string]struct {
		message    replica.Message
		tableBytes int
		ingestions int
	}{
		"a transfer":                   {transfer("a", "c"), 1, 1},
		"a transfer over a stored key": {transfer("a", "old"), 1, 1},
		"a small transfer":             {transfer("a", "c"), 1000, 0},
		"a transfer out of order":      {transfer("c", "a"), 1, 0},
		"one object":                   {transfer("a"), 1, 0},
		"tables are off":               {transfer("a", "c"), 0, 0},
		"a bulk store":                 {bulkStore("a", "b", "c"), 1, 1},
		"a bulk store of few keys":     {bulkStore("a", "c"), 1, 0},
		"new keys":                     {setNew("a", "b", "c"), 1, 1},
		"few keys that are new":        {setNew("a", "b", "old"), 1, 0},
		"new keys out of order":        {setNew("a", "c", "b"), 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			b := withVersions(t, 0).withTables(c.tableBytes)
			b.do(set("old", "1"))
			if failure, ok := b.do(c.message).(replica.Failure); ok {
				t.Fatal(failure.Err)
			}
			b.equal("ingestions", b.disk.Ingestions(), c.ingestions)
			b.crash()
			b.equal("values", len(object(t, b.do(get("a"))).Siblings), 1)
		})
	}
}

func TestIngestedObjectsAreMerged(t *testing.T) {
	b := newOwner(t).withTables(1)
	b.do(replicated("a", "1", foreign(1)))
	b.do(replicated("b", "new", foreign(3), foreign(2)))
	b.do(transferOf(0, replicated("a", "2", foreign(4)), replicated("b", "old", foreign(2))))
	b.equal("ingestions", b.disk.Ingestions(), 1)
	b.shows(get("a"), "[1 2]")
	b.shows(get("b"), "[new]")
}

// A vnode verifies its records when an object brings a value that it has dropped. That may be in the middle of a table.
func TestATableContinuesAfterAVerification(t *testing.T) {
	b := newOwner(t)
	b.do(replicated("k", "old", foreign(1)))
	b.do(replicated("kept", "v", foreign(3)))
	b.exchanged(covering(foreign(1)), other)
	b.do(replica.DropBucket{From: keyNamed(""), Cut: covering(foreign(1))})
	b.withTables(1)
	b.do(transferOf(0, replicated("a", "first", foreign(4)), withSiblings(), replicated("z", "last", foreign(5))))
	b.noticed(vnode.NoticeScanned, 1)
	b.shows(get("a"), "[first]")
	b.shows(get("k"), "[new]")
	b.shows(get("z"), "[last]")
}

func TestALargeTableIsNotInTheKeyLog(t *testing.T) {
	const leaves = 256
	b := newOwner(t)
	b.config.Leaves = leaves
	b.restart()
	b.withTables(1)
	table := func(name string, keys int) replica.Message {
		var stores []replica.Store
		for i := range keys {
			stores = append(stores, replicated(fmt.Sprintf("%s%05d", name, i), "v", foreign(1)))
		}
		return transferOf(0, stores...)
	}
	b.do(table("small", 2))
	b.equal("logged changes after a small table", b.status().Changes, 2)
	b.do(table("large", 100))
	b.do(table("next", 100))
	b.do(set("later", "v"))
	before := b.status()
	b.equal("logged changes", before.Changes, 3)

	b.crash()
	all := replica.Hashes{Class: 3, Ranges: []replica.LeafRange{{To: leaves}}}
	_, hasSums := b.do(all).(replica.HashesAnswer)
	b.equal("leaf hashes are known", hasSums, true)
	b.noticed(vnode.NoticeScanned, 0)
	b.equal("roots", b.status().Roots, before.Roots)
	b.equal("trees", b.machine.CheckTrees(b.disk), nil)
}

func TestTheKeyLogGoesOnAfterAFailedTable(t *testing.T) {
	b := newOwner(t)
	b.config.Leaves = 8
	b.restart()
	b.withTables(1)
	b.do(set("b", "old"))
	b.corrupt(diskKey(testKey("b")))
	b.refuses(replica.KindCorrupt, transferOf(0, replicated("a", "v", foreign(1)), replicated("b", "v", foreign(2))))
	before := b.status().Changes
	b.do(set("later", "v"))
	b.equal("logged changes", b.status().Changes, before+1)
}
