package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// plan installs a state in which m is in progress. The zero Move cancels it.
func (b *bench) plan(m replica.Move) {
	b.config.Moves = nil
	if m.Number != 0 {
		m.Partition = partition
		b.config.Moves = map[ring.PartitionID]replica.Move{partition: m}
	}
	b.install()
}

// assign installs a ring in which a move has given a slot to owner.
func (b *bench) assign(slot int, owner ring.MemberID, move uint64) {
	b.t.Helper()
	next := b.config.Ring.Epoch()
	next.Number++
	var err error
	b.config.Ring, err = b.config.Ring.WithArrivals(next, []ring.Arrived{{Slot: ring.Slot{Partition: partition, Index: slot}, Owner: owner, Number: move}})
	if err != nil {
		b.t.Fatal(err)
	}
	b.plan(replica.Move{})
}

// servesNoClient checks that the vnode refuses reads and writes.
func (b *bench) servesNoClient() {
	b.t.Helper()
	b.refuses(replica.KindNotOwner, get("k"), set("k", "v"), replicated("k", "v", foreign(9)), replica.List{}, replica.Parts{},
		replica.Reap{}, replica.ScanHeads{}, sentBy{other, replicated("k", "v", foreign(9))}, sentBy{third, replica.BeginSession{}})
}

// newFormerOwner returns a member whose slot move 5 took away. It still has the key.
func newFormerOwner(t *testing.T, key string) *bench { return newOwner(t).asFormerOwner(key) }

func (b *bench) asFormerOwner(key string) *bench {
	b.do(set(key, largeValue))
	b.plan(replica.Move{Number: 5, From: self, To: fourth})
	b.do(replica.Fence{Move: 5})
	b.assign(0, fourth, 5)
	return b
}

// TestSlotArrives follows a move at the new owner, which crashes between the steps.
func TestSlotArrives(t *testing.T) {
	b := newOutsider(t)
	begin, status := sentBy{other, replica.BeginMove{Move: 5}}, sentBy{other, replica.Status{}}
	incarnation := func() uint64 { return b.do(status).(replica.StatusAnswer).Incarnation }
	x, y := replicated("a", "x", foreign(1)), replicated("b", "y", foreign(2))
	b.plan(replica.Move{Number: 5, From: other, To: ring.MemberID{9}})
	b.refuses(replica.KindAborted, begin)
	b.plan(replica.Move{Number: 5, From: other, To: self})
	b.refuses(replica.KindNotOwner, status)
	b.refuses(replica.KindAborted, sentBy{third, begin.Message}, sentBy{other, replica.BeginMove{Move: 4}}, replica.DropLeftovers{}, replica.TakeSlot{})
	b.answers(begin, replica.BeginMoveAnswer{})
	b.crash()
	b.answers(sentBy{other, transferOf(5, x, y)}, replica.TransferAnswer{Changed: 2})
	b.answers(sentBy{other, transferOf(0, x)}, replica.TransferAnswer{}) // a session does not move the cursor
	b.do(sentBy{other, transferOf(5)})
	earlier := incarnation()
	b.crash()
	b.answers(begin, replica.BeginMoveAnswer{Started: true, After: y.Key})
	b.refuses(replica.KindAborted, replica.Leftovers{})
	b.answers(replica.Restore{Key: x.Key}, replica.RestoreAnswer{Whole: true})
	b.refuses(replica.KindAborted, sentBy{other, transferOf(4, x)},
		sentBy{other, replica.CompleteMove{Move: 5, Incarnation: earlier}}, sentBy{other, replica.CompleteMove{Move: 4, Incarnation: incarnation()}})
	b.do(sentBy{other, replica.AddSeen{From: other, Incarnation: incarnation(), Complete: true, Closed: 1234}})
	b.do(sentBy{other, replica.CompleteMove{Move: 5, Incarnation: incarnation()}})
	b.crash()
	b.servesNoClient()
	b.assign(0, self, 5)
	b.shows(get("a"), "[x]")
	b.do(replica.TakeSlot{Move: 5})
	b.shows(get("b"), "[y]")
	b.equal("closed time", b.status().Closed, 1234)
	b.assign(0, self, 6) // by a move that this vnode knows nothing of
	b.servesNoClient()
}

// TestCancelledArrival checks that the next move begins from nothing, and that half a slot is never served.
func TestCancelledArrival(t *testing.T) {
	b := newOutsider(t)
	for _, move := range []uint64{5, 6} {
		b.plan(replica.Move{Number: move, From: other, To: self})
		b.answers(sentBy{other, replica.BeginMove{Move: move}}, replica.BeginMoveAnswer{})
		b.answers(sentBy{other, transferOf(move, replicated("k", "v", foreign(1)))}, replica.TransferAnswer{Changed: 1})
		b.plan(replica.Move{})
		b.exchanged(covering(foreign(1)), other)
		b.answers(replica.Leftovers{}, replica.LeftoversAnswer{Any: true})
	}
	b.assign(0, self, 6)
	b.servesNoClient()
	b.config.Ring = newOwner(t).config.Ring // as after a recovery
	b.crash()
	b.servesNoClient()
}

// TestFence checks that a fence outlasts a crash and the loss of its record, and ends with its move.
func TestFence(t *testing.T) {
	b := newOwner(t)
	for _, m := range []replica.Move{{}, {Number: 4, From: self}, {Number: 5, From: other}, {Number: 5, From: self, Rebuild: true}} {
		b.plan(m)
		b.refuses(replica.KindAborted, replica.Fence{Move: 5}, replica.DropLeftovers{})
	}
	for _, move := range []uint64{5, 6} {
		b.plan(replica.Move{Number: move, From: self, To: fourth})
		b.do(set("k", "v"))
		fence := b.address(replica.Fence{Move: move})
		b.equal("answers before the sync", len(b.step(fence))+len(b.step(fence)), 0)
		b.sync()
		b.crash()
		b.servesNoClient()
		b.do(replica.ScanObjects{})
	}
	b.corrupt(metaKey("standing"))
	b.crash()
	b.servesNoClient()
	b.plan(replica.Move{})
	b.do(set("k", "v"))
	b.refuses(replica.KindUnavailable, get("k"))
}

// TestLeftoversAreDropped checks that hints stay, and that the vnode knows it is empty when a recovery returns the slot.
func TestLeftoversAreDropped(t *testing.T) {
	b := newFormerOwner(t, "k")
	b.do(hinted{set("k", "hint")})
	b.status()
	b.restart() // saves the sums of the trees
	incarnation := b.status().Incarnation
	b.servesNoClient()
	b.answers(replica.Leftovers{}, replica.LeftoversAnswer{Any: true, Owned: true, Fence: 5})
	b.refuses(replica.KindAborted, replica.DropLeftovers{Fence: 4})
	b.do(replica.DropLeftovers{Fence: 5})
	b.noticed(vnode.NoticeDropped, 1)
	for range 2 {
		b.refuses(replica.KindAborted, replica.AddSeen{Incarnation: incarnation})
		b.refuses(replica.KindNotOwner, transferOf(0, replicated("late", "v", foreign(1)))) // of a session from before the move
		b.answers(replica.Leftovers{}, replica.LeftoversAnswer{})
		b.answers(replica.Status{}, replica.StatusAnswer{Incarnation: b.status().Incarnation, HasKeyLog: true})
		b.shows(hinted{get("k")}, "[hint]")
		b.crash()
	}
	b.config.Ring = newOwner(t).config.Ring
	b.crash()
	b.servesNoClient()
	b.do(replica.TakeSlot{})
	b.refuses(replica.KindUnavailable, get("k"))
	b.noticed(vnode.NoticeIncomplete, 1)
}

// TestRebuild checks when the new owner takes writes and when it answers reads.
func TestRebuild(t *testing.T) {
	b := newOutsider(t)
	for i, move := range []uint64{5, 6} { // the second rebuild must not count the owners of the first
		b.assign(0, self, move)
		rebuild := replica.Move{Number: move, From: other, To: self, Rebuild: true, Sources: replica.AllSources}
		b.plan(rebuild)
		b.refuses(replica.KindAborted, replica.TakeSlot{Move: 4}, sentBy{third, replica.TakeSlot{Move: move}}, sentBy{other, replica.BeginMove{Move: move}})
		b.do(replica.TakeSlot{Move: move})
		for _, id := range []ring.MemberID{other, third, third, fourth} {
			b.refuses(replica.KindNotOwner, set("k", "v"), replicated("k", "v", foreign(1)))
			b.do(replica.OldRingRefused{By: id})
		}
		b.do(set("k", "v"))
		b.exchanged(nil, third)
		b.do(replica.TakeSlot{Move: move})
		b.refuses(replica.KindUnavailable, get("k"))
		rebuild.Sources = 1
		b.plan(rebuild)
		b.equal("incomplete once one source is enough", b.status().Incomplete, false)
		b.shows(get("k"), []string{"[v]", "[v v]"}[i]) // the second rebuild keeps the write of the first
	}
}

// TestCopy follows the copy of an n=all type at a member that has lost its slot.
func TestCopy(t *testing.T) {
	write := replicated("all/k", "v", foreign(1))
	newOutsider(t).refuses(replica.KindNotOwner, sentBy{other, replica.BeginSession{}})
	b := newFormerOwner(t, "k")
	b.addType("all", 4)
	b.install()
	b.refuses(replica.KindNotOwner, write, sentBy{other, replica.BeginSession{}})
	b.do(replica.BeginSession{})
	b.do(replica.DropLeftovers{Fence: 5})
	b.refuses(replica.KindNotOwner, get("all/k"), replica.Parts{Key: write.Key}, replica.ScanHeads{}, sentBy{other, replica.Heads{}})
	b.do(write)
	b.crash()
	b.do(replica.AddSeen{From: other, Incarnation: b.status().Incarnation, Closed: 1}) // an incomplete owner
	b.refuses(replica.KindUnavailable, get("all/k"))
	b.exchanged(covering(foreign(2)), other)
	b.do(replicated("all/gone", "", foreign(3)))
	b.shows(get("all/k"), "[v]")
	b.refuses(replica.KindNotOwner, set("all/k", "v"), get("k"), replica.Parts{Key: testKey("k")}, replicated("k", "v", foreign(1)))
	b.refuses(replica.KindNotOwner, sentBy{other, transferOf(0, write, replicated("k", "v", foreign(1)))})
	b.do(sentBy{other, transferOf(0, write)})
	b.answers(replica.Leftovers{}, replica.LeftoversAnswer{})
	b.do(replicated("all/k", "w", foreign(2)))
	b.shows(get("all/k"), "[v w]") // a copy's seen removes no sibling
	b.exchanged(covering(foreign(3)), other)
	b.equal("reaped without the other owners", b.reap().Reaped, 1)
	b.corrupt(diskKey(write.Key))
	b.do(replica.Restore{Key: write.Key})
	b.refuses(replica.KindUnavailable, get("all/k"))
	b.config.Ring = newOwner(t).config.Ring // a copy is no slot
	b.crash()
	b.servesNoClient()
}

// TestLeftoversWithoutAFence takes a slot away without a move, as a recovery does. The objects may have no other copy.
func TestLeftoversWithoutAFence(t *testing.T) {
	arrived := newOutsider(t)
	arrived.answers(replica.Leftovers{}, replica.LeftoversAnswer{})
	arrived.assign(0, self, 4)
	arrived.do(replica.TakeSlot{Move: 4})
	first := newOwner(t)
	first.do(set("k", "v"))
	for _, b := range []*bench{first, arrived} {
		b.assign(0, ring.MemberID{9}, 5)
		b.answers(replica.Leftovers{}, replica.LeftoversAnswer{Any: true, Owned: true})
		b.do(replica.DropLeftovers{})
		b.crash()
		b.equal("incomplete", b.status().Incomplete, false)
	}
}

// TestOwnerWritesWhileAnotherSlotIsRebuilt checks that only the new owner waits for the others.
func TestOwnerWritesWhileAnotherSlotIsRebuilt(t *testing.T) {
	b := newOwner(t)
	b.plan(replica.Move{Number: 5, Slot: 1, From: fourth, To: other, Rebuild: true, Sources: replica.AllSources})
	b.do(set("k", "v"))
}
