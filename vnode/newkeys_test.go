package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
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

	withoutTable := newOwner(t)
	withoutTable.refuses(replica.KindAborted, setNew("x", "y"))
	withoutTable.answers(findNew("x"), replica.FindNewAnswer{IsNew: []bool{false}})
}
