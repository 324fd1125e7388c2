package vnode_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

// Another site may have the lost writes of any type of a class, because its types share their actors.
func TestOrphansAreNamedUnlessTheirClassIsShared(t *testing.T) {
	orphan := foreign(replica.NewActor(5, 3))
	for _, isShared := range []bool{false, true} {
		b := newOwner(t)
		if isShared {
			b.config.BucketTypes["linked"] = replica.BucketType{N: 3, Sharing: replica.Sharing{ID: 1}}
			b.install()
		}
		b.do(set("k", "", orphan))
		b.now = b.now.Add(time.Second)
		b.exchanged(b.status().Seen, other, third)
		a := b.reap()
		b.equal("stuck, named", []any{a.Stuck, a.Orphans.Covers(orphan)}, []any{1, !isShared})
	}
}

func TestStraysAreFound(t *testing.T) {
	want := func(b *bench, what string, m replica.FindStrays, isFound bool) {
		t.Helper()
		b.equal(what, b.do(m), replica.FindStraysAnswer{Any: isFound})
	}
	b := newOutsider(t)
	want(b, "at first", replica.FindStrays{}, false)
	want(b, "if the sender knows other members", replica.FindStrays{Members: 1}, true)
	b.do(replica.Salvaging{})
	want(b, "during a salvage", replica.FindStrays{}, true)
	b.now = b.now.Add(time.Hour)
	want(b, "after it", replica.FindStrays{}, false)
	hint := b.address(replicated("k", "v", foreign(1)))
	hint.Envelope.Fallback = true
	b.step(hint)
	b.sync()
	b.equal("with a hint", b.do(replica.FindStrays{}), replica.FindStraysAnswer{Any: true, HasHints: true})
	want(newOutsider(t).arriving(), "during a move", replica.FindStrays{}, true)

	b = newOwner(t)
	b.do(set("pair/k", "v"))
	want(b, "as an owner", replica.FindStrays{}, false)
	b.assign(0, fourth, 5)
	want(b, "as a former owner", replica.FindStrays{}, true)
	b.assign(2, self, 6)
	want(b, "with the keys of another slot", replica.FindStrays{}, true)
}
