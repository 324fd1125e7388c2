package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
)

// TestFormerOwnerGetsASlotAgain checks that it keeps its objects, however it lost one slot and gets the next.
func TestFormerOwnerGetsASlotAgain(t *testing.T) {
	for name, newFormer := range map[string]func(*testing.T) *bench{
		"move": func(t *testing.T) *bench { return newFormerOwner(t, "pair/k") },
		"recovery": func(t *testing.T) *bench {
			b := newOwner(t)
			b.assign(0, self, 4)
			b.do(replica.TakeSlot{Move: 4})
			b.do(set("pair/k", "v"))
			b.assign(0, fourth, 5)
			return b
		},
		"damage": func(t *testing.T) *bench {
			b := newFormerOwner(t, "pair/k")
			b.lose()
			return b
		},
	} {
		for slot := range 3 {
			t.Run(fmt.Sprintf("%s, then cancelled moves of slot %d", name, slot), func(t *testing.T) {
				b := newFormer(t)
				from := b.config.Ring.Owners(partition)[slot]
				for _, move := range []uint64{6, 7} {
					b.plan(replica.Move{Number: move, Slot: slot, From: from, To: self})
					b.do(sentBy{from, replica.BeginMove{Move: move}})
					b.plan(replica.Move{})
					b.crash()
					b.equal("classes with keys", len(b.status().Roots), 1)
					b.equal("owned", b.do(replica.Leftovers{}).(replica.LeftoversAnswer).Owned, true)
					b.equal("seen", b.status().Seen, "[]")
				}
			})
			t.Run(fmt.Sprintf("%s, then it takes slot %d", name, slot), func(t *testing.T) {
				b := newFormer(t)
				b.assign(slot, self, 6)
				b.do(replica.TakeSlot{Move: 6})
				b.equal("classes with keys", len(b.status().Roots), 1)
				b.answers(replica.Surplus{}, replica.SurplusAnswer{Any: slot == 2})
			})
		}
	}
}

// TestKeptObjectsAreIndexedInSteps checks that a vnode takes no slot before all its objects are in its dense Merkle trees.
func TestKeptObjectsAreIndexedInSteps(t *testing.T) {
	for _, fetchesMax := range []int{0, 4} {
		b := newOwner(t).withDenseTrees()
		for i := range 20 {
			b.do(set(fmt.Sprint("k", i), "v"))
		}
		roots := b.status().Roots
		b.assign(0, fourth, 5)
		b.config.FetchesMax = fetchesMax
		b.config.AnswerBytes = 1 // a page has one object
		b.lose()
		b.assign(0, self, 6)
		if fetchesMax == 0 { // a request then has only one step
			b.refuses(replica.KindOverloaded, replica.TakeSlot{Move: 6})
		}
		b.do(replica.TakeSlot{Move: 6})
		b.equal("roots", b.status().Roots, roots)
	}
}

// TestSurplusIsDropped checks that no trace of the surplus is left, and that the keys of the slot stay.
func TestSurplusIsDropped(t *testing.T) {
	b := newOwner(t)
	b.do(set("k", "v"))
	want := b.status()
	b.do(set("pair/k", largeValue))
	b.do(set("pair/gone", ""))
	b.config.Ring = newCluster(t, other, third, self).config.Ring // as after a recovery
	b.restart()
	b.equal("objects that a move sends", len(b.do(replica.ScanObjects{}).(replica.ScanObjectsAnswer).Items), 1)
	late := replica.DropSurplus{OwnersChanged: b.config.Ring.OwnersChanged(partition)}
	b.assign(0, fourth, 5)
	b.refuses(replica.KindAborted, late)
	b.shows(get("pair/k"), "["+largeValue+"]")
	b.do(replica.DropSurplus{OwnersChanged: b.config.Ring.OwnersChanged(partition)})
	for range 2 {
		b.refuses(replica.KindNotOwner, transferOf(0, replicated("pair/late", "v", foreign(1)))) // of a session from before
		b.answers(replica.Surplus{}, replica.SurplusAnswer{})
		b.shows(get("k"), "[v]")
		b.shows(get("pair/k"), "none")
		b.equal("roots", b.status().Roots, want.Roots)
		b.equal("seen", b.status().Seen, want.Seen)
		b.crash()
	}
	left := 0
	for _, r := range storage.HeldRanges(uint32(partition)) {
		keys, _ := b.records(r.Lower, r.Upper)
		left += len(keys)
	}
	b.equal("records left, which is only k", left, 1)
}
