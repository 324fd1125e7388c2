package vnode_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

func (b *bench) hints(slot int, incarnation uint64) replica.HintsAnswer {
	b.t.Helper()
	return b.do(hinted{replica.Hints{Slot: slot, Incarnation: incarnation}}).(replica.HintsAnswer)
}

// delivered drops hints that an owner took in the given incarnation, and returns how many were dropped.
func (b *bench) delivered(slot int, incarnation uint64, hints ...replica.Hint) int {
	m := replica.DropHints{Slot: slot, Incarnation: incarnation}
	for _, h := range hints {
		m.Keys, m.Versions = append(m.Keys, h.Item.Key), append(m.Versions, h.Version)
	}
	return b.do(hinted{m}).(replica.DropHintsAnswer).Dropped
}

// checkHintTotals compares the vnode's totals with the hints on disk.
func (b *bench) checkHintTotals() {
	b.t.Helper()
	want := replica.HintCountAnswer{Leaving: b.config.Leaving}
	for slot := range uint8(3) {
		keys, size := b.records(storage.HintRange(uint32(partition), slot))
		want.Count, want.Bytes = append(want.Count, int64(len(keys))), append(want.Bytes, int64(size))
	}
	b.answers(hinted{replica.HintCount{}}, want)
}

// TestHintLimitIsExact checks the limit to the byte, over two partitions and a crash. A delivery makes room again.
func TestHintLimitIsExact(t *testing.T) {
	b := newOutsider(t)
	hint := func(key string) hinted { return hinted{replicated(key, "v", foreign(1))} }
	b.do(hint("a"))
	elsewhere := b.address(hint("a"))
	elsewhere.Envelope.Partition = 7
	b.ask(elsewhere)
	_, size := b.records(storage.HintRange(uint32(partition), 0))
	b.config.HintBytesMax = int64(3*size - 1)
	b.crash()
	b.refuses(replica.KindOverloaded, hint("b"), hinted{set("b", "v")})
	b.noticed(vnode.NoticeHintRefused, 2)
	b.config.HintBytesMax++
	b.install()
	b.do(hint("b"))
	b.refuses(replica.KindOverloaded, hint("c"))
	b.delivered(0, 1, b.hints(0, 1).Hints[0])
	b.refuses(replica.KindOverloaded, hinted{storeBoth(replicated("c", "v", foreign(1)), replicated("d", "v", foreign(2)))})
	b.do(hint("c"))
	b.config.HintBytesMax = 0
	b.install()
	b.refuses(replica.KindUnavailable, hint("d"))
	b.do(hinted{replicated("c", "w", causal.Dot{Actor: 1, Counter: 2})}) // it takes no more room
	b.noticed(vnode.NoticeHintStored, 2)
}

// TestHintLimitCountsEverySlotAndPart sends a write that needs six hints to a fallback with room for five.
func TestHintLimitCountsEverySlotAndPart(t *testing.T) {
	b := newOutsider(t)
	b.config.HintBytesMax = 59_000
	b.install()
	value := strings.Repeat("v", 10_000)
	m := setBoth(set("a", value), set("b", value))
	b.refuses(replica.KindOverloaded, hinted{m})
	m.Slots = 2
	b.do(hinted{m})
	b.equal("hints", b.do(hinted{replica.HintCount{}}).(replica.HintCountAnswer).Count, "[2 2 0]")
}

// TestLeavingMemberOnlyDelivers checks that a leaving member takes no hints, and still hands out those that it has.
func TestLeavingMemberOnlyDelivers(t *testing.T) {
	b := newOutsider(t)
	b.do(hinted{set("k", "v")})
	b.config.Leaving = true
	b.install()
	b.refuses(replica.KindUnavailable, hinted{set("j", "v")}, hinted{replicated("j", "v", foreign(1))})
	b.equal("dropped", b.delivered(0, 1, b.hints(0, 1).Hints...), 1)
	b.checkHintTotals()
}

// TestHintsAreMerged checks that a hint which changed during its delivery stays, and that a read merges all slots.
func TestHintsAreMerged(t *testing.T) {
	b := newOutsider(t)
	last := replicated("k", "z", foreign(3))
	last.Slot = 2
	b.do(hinted{last})
	b.do(hinted{replicated("k", "x", foreign(1))})
	b.do(hinted{replicated("l", "x", foreign(4))})
	b.equal("a hint that is none", b.delivered(0, 1, replica.Hint{Version: causal.Object{}.Digest()}), 0)
	listed := b.hints(0, 1).Hints
	b.do(hinted{replicated("k", "y", foreign(2))})
	b.equal("dropped", b.delivered(0, 1, listed...), 1)
	b.equal("dropped again", b.delivered(0, 1, listed...), 0)
	b.shows(hinted{get("k")}, "[x y z]")
}

// TestHintSaysWhatTheCoordinatorReplaced sends an object whose context no longer covers a value in another slot's hint.
// The context has no entry for that value's actor, or a lower one.
func TestHintSaysWhatTheCoordinatorReplaced(t *testing.T) {
	old := causal.Dot{Actor: 1, Counter: 5}
	for _, m := range []replica.Store{replicated("k", "new", foreign(2)), replicated("k", "new", foreign(2), foreign(1))} {
		b := newOutsider(t)
		b.do(hinted{replicated("k", "old", old)})
		m.Slot, m.Seen = 1, covering(old)
		b.do(hinted{m})
		b.shows(hinted{get("k")}, "[new]")
	}
}

func TestFallbackReplacesAnEarlierAttemptIfAsked(t *testing.T) {
	b, m := newOutsider(t), set("k", "v")
	m.Write.Request = causal.RequestID{1}
	first := b.dot(hinted{m})
	b.equal("the dot of a skipped attempt", b.dot(hinted{m}), first)
	m.IfRepeated = replica.WriteRepeated
	b.equal("the attempt has a new dot", b.dot(hinted{m}) != first, true)
	b.shows(hinted{get("k")}, "[v]")
}

// TestFallbackClaimsOnlyWhatThisIncarnationGot checks which of its writes a fallback tells an owner to add to its seen.
func TestFallbackClaimsOnlyWhatThisIncarnationGot(t *testing.T) {
	b := newOutsider(t)
	b.do(hinted{set("a", "v")})
	all := covering(b.dot(hinted{set("b", "v")}))
	b.crash()
	listed := b.hints(1, 7)
	b.equal("before any delivery", listed.Own, all)
	b.delivered(1, 7, listed.Hints[0])
	b.equal("the same incarnation", b.hints(1, 7).Own, all)
	b.equal("another incarnation", b.hints(1, 8).Own, "[]")
	b.equal("another slot", b.hints(0, 8).Own, all)
	b.delivered(1, 8, listed.Hints[1])
	b.equal("two incarnations took a part each", append(b.hints(1, 7).Own, b.hints(1, 8).Own...), "[]")
	b.restart()
	b.equal("after a restart", b.hints(1, 8).Own, "[]")
	first := b.dot(hinted{set("c", "v")})
	b.delivered(1, 8, b.hints(1, 8).Hints...)
	b.equal("the delivered write is still claimed", b.hints(0, 8).Own.Covers(first), true)
	b.equal("same actor after a delivery", b.dot(hinted{set("c", "v")}).Actor == first.Actor, false)
}

// TestCorruptHintIsGivenUp checks that later hints are still delivered, and that the lost write is never claimed.
func TestCorruptHintIsGivenUp(t *testing.T) {
	b := newOutsider(t)
	b.do(hinted{setBoth(set("a", "v"), set("b", "v"))})
	keys, _ := b.records(storage.HintRange(uint32(partition), 1))
	b.corrupt(keys[0])
	b.refuses(replica.KindCorrupt, hinted{get("a")}, hinted{replica.Hints{Slot: 1}})
	b.noticed(vnode.NoticeHintDropped, 1)
	for range 2 {
		b.equal("hints", len(b.hints(1, 1).Hints), 1)
		b.equal("claimed", b.hints(1, 1).Own, "[]")
		b.checkHintTotals()
		b.crash()
	}
}

// Totals that are too low would keep hints from being delivered, and totals that are too high a member from leaving.
func TestDamagedHintTotalsAreCountedAnew(t *testing.T) {
	b := newOutsider(t)
	b.do(hinted{setBoth(set("a", "v"), set("b", "v"))})
	for _, name := range []string{"hints", "hints.crc"} {
		record, _ := b.disk.Get(metaKey(name))
		for i := range record {
			b.tamper(func(changes *storage.Batch) {
				changes.Set(metaKey(name), slices.Concat(record[:i], []byte{record[i] ^ 2}, record[i+1:]))
			})
			b.crash()
			b.checkHintTotals()
		}
	}
	// An earlier release has written no checksum, and the first use of the totals changes them.
	b.tamper(func(changes *storage.Batch) { changes.Delete(metaKey("hints.crc")) })
	b.crash()
	b.delivered(0, 1, b.hints(0, 1).Hints[0])
	b.checkHintTotals()
}
