package vnode_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// setNew returns a bundle whose puts have their keys as values.
func setNew(keys ...string) replica.Coordinate {
	m := set(keys[0], "")
	for _, k := range keys {
		m.NewKeys = append(m.NewKeys, set(k, k).Write)
	}
	return m
}

func findNew(keys ...string) (m replica.FindNew) {
	for _, k := range keys {
		m.Keys = append(m.Keys, keyNamed(k))
	}
	return m
}

func TestOnlyNewKeysAreWrittenTogether(t *testing.T) {
	b := withVersions(t, 0)
	b.do(set("old", "v"))
	b.do(set("deleted", ""))
	reads := &recordReads{Reader: b.disk}
	b.reader = reads
	b.answers(findNew("old", "x", "deleted"), replica.FindNewAnswer{IsNew: []bool{false, true, false}})
	p := b.do(setNew("old", "x", "x", "deleted", "y")).(replica.Prepared)
	b.equal("puts that were taken", p.Taken, []int{1, 4})
	b.equal("reads", reads.n, 0)
	b.refuses(replica.KindAborted, setNew("x", "y"))
	b.reader = nil

	another := newCoordinator(t, 1)
	another.do(replica.Store{Key: keyNamed("x"), Object: p.Object, Also: p.Also})
	b.crash()
	for _, owner := range []*bench{b, another} {
		owner.shows(get("x"), "[x]")
		owner.shows(get("y"), "[y]")
	}
	b.shows(get("old"), "[v]")
}

func TestNewKeysAreRefused(t *testing.T) {
	b := withVersions(t, 0)
	b.step(vnode.Room{Level: vnode.RoomReserve})
	b.refuses(replica.KindOverloaded, setNew("x", "y"))
	b.lose()
	b.refuses(replica.KindUnavailable, findNew("x"))
}

// recordScans counts the scans of records.
type recordScans struct {
	storage.Reader
	n int
}

func (r *recordScans) Scan(lower, upper []byte, yield func(key, value []byte) bool) error {
	if storage.IsDataKey(lower) {
		r.n++
	}
	return r.Reader.Scan(lower, upper, yield)
}

func TestABatchWithoutAVersionTableReadsEachKeyOnce(t *testing.T) {
	b := newOwner(t)
	b.do(set("b", "old"))
	b.config.CacheBytes = 1 << 20
	b.restart()
	b.do(get("none"))
	scans := &recordScans{Reader: b.disk}
	reads := &recordReads{Reader: scans}
	b.reader = reads

	p := b.do(setNew("a", "b", "c", "d")).(replica.Prepared)
	b.equal("puts that were taken", p.Taken, []int{0, 2, 3})
	b.do(set("b", "new"))
	b.equal("reads", reads.n, 4)
	b.equal("scans", scans.n, 0)
	b.shows(get("b"), "[old new]")
	b.shows(get("d"), "[d]")
	b.answers(findNew("a", "x"), replica.FindNewAnswer{IsNew: []bool{false, true}})
}

func TestARestoreFindsNewKeysWithoutATable(t *testing.T) {
	const n = 20
	keys := func(suffix string) (all []string) {
		for i := range n {
			all = append(all, fmt.Sprintf("%02d%s", i, suffix))
		}
		return all
	}
	newUpTo := func(i int) replica.FindNewAnswer {
		return replica.FindNewAnswer{IsNew: append(slices.Repeat([]bool{true}, i), make([]bool, n-i)...)}
	}
	b, another := newOwner(t).withTables(0), newCoordinator(t, 1).withTables(0)
	restore := func(keys []string) {
		b.answers(findNew(keys...), replica.FindNewAnswer{IsNew: slices.Repeat([]bool{true}, len(keys))})
		m := setNew(keys...)
		for i := range m.NewKeys {
			m.NewKeys[i].IfAbsent = true
		}
		p := b.do(m).(replica.Prepared)
		another.do(replica.Store{Key: keyNamed(keys[0]), Object: p.Object, Also: p.Also})
	}
	reads, otherReads := &recordReads{Reader: b.disk}, &recordReads{Reader: another.disk}
	b.reader = reads
	another.reader = otherReads
	restore(keys("a"))
	restore(strings.Split("xyz", ""))
	b.equal("reads in an empty range", reads.n+otherReads.n, 0)
	b.shows(get("19a"), "[19a]")
	b.answers(findNew(keys("a")...), newUpTo(0))

	another.do(set("07b", "other"))
	restore(keys("b"))
	another.shows(get("07b"), "[07b other]")
	another.shows(get("19b"), "[19b]")

	last := newOwner(t).withTables(0)
	last.do(set("19", "v"))
	last.answers(findNew(keys("")...), newUpTo(n-1))
}

func TestABundleCompletesTheTableOfAnEmptyVnode(t *testing.T) {
	keys := strings.Split("abcdefghijklmnopqrst", "")
	p := withVersions(t, 0).do(setNew(keys...)).(replica.Prepared)
	b := newCoordinator(t, 1)
	b.config.VersionBytes = 1 << 20
	b.crash()
	b.do(replica.Store{Key: keyNamed(keys[0]), Object: p.Object, Also: p.Also})
	b.answers(findNew("a", "new", "t"), replica.FindNewAnswer{IsNew: []bool{false, true, false}})
}
