package handoff_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// everywhere is a cluster in which all members hold the keys of the type "all".
func everywhere(t *testing.T) *cluster {
	c := newCluster(t)
	c.addType("all", replica.CopyClass(3))
	return c
}

func allKey(k string) replica.Key { return replica.Key{Type: "all", Bucket: "b", Key: k} }

func (c *cluster) putAll(k, value string, ctx causal.Vector, reach ...string) causal.Object {
	c.t.Helper()
	return c.write("A", replica.Write{Key: allKey(k), Value: []byte(value), Context: causal.Context{Seen: ctx}}, reach...)
}

// copyOf returns what a member answers to a read of its copy.
func (c *cluster) copyOf(name, k string) (values []string, err *replica.Error) {
	c.t.Helper()
	h := c.host(name)
	switch m := h.ask(h, false, replica.Read{Key: allKey(k), Full: true}).(type) {
	case replica.ReadAnswer:
		if len(m.Object) == 0 {
			return nil, nil
		}
		o, derr := causal.DecodeObject(m.Object)
		if derr != nil {
			c.t.Fatal(derr)
		}
		return valuesOf(o), nil
	case replica.Failure:
		return nil, m.Err
	default:
		c.t.Fatalf("%s answered a read with %T", name, m)
		return nil, nil
	}
}

func (c *cluster) wantCopy(name, k string, want ...string) {
	c.t.Helper()
	got, err := c.copyOf(name, k)
	if err != nil {
		c.t.Fatalf("%s, key %s: %v", name, k, err)
	}
	wantValues(c.t, got, want...)
}

func (c *cluster) wantNoCopy(name, k string, kind replica.Kind) {
	c.t.Helper()
	if got, err := c.copyOf(name, k); err == nil || err.Kind != kind {
		c.t.Fatalf("%s answers %q, %v for key %s, not %v", name, got, err, k, kind)
	}
}

// TestCopyAnswersOnceItIsWhole: a new copy lacks what was written before it began. It answers reads after its
// first comparison with an owner, also after a restart.
func TestCopyAnswersOnceItIsWhole(t *testing.T) {
	c := everywhere(t)
	for i := range 10 {
		c.putAll(fmt.Sprint(i), "v", nil, "B", "C")
	}
	c.put("A", "not for all", "v", nil, "B", "C")
	c.wantNoCopy("F", "0", replica.KindNotOwner)
	c.putAll("new", "v", nil, "B", "C", "F")
	c.wantNoCopy("F", "new", replica.KindUnavailable)
	c.host("F").restart()
	c.wantNoCopy("F", "new", replica.KindUnavailable)
	if n := c.agree("A", "F"); n != 10 {
		t.Fatalf("%d objects were sent, not the 10 that lacked", n)
	}
	check := func() {
		t.Helper()
		for i := range 10 {
			c.wantCopy("F", fmt.Sprint(i), "v")
		}
		c.wantCopy("F", "new", "v")
		c.wantCopy("F", "never written")
		c.wantTreesRight("F")
	}
	check()
	if n := c.agree("A", "F"); n != 0 {
		t.Fatalf("%d objects were sent to a copy that is whole", n)
	}
	if c.hasRecord("F", "not for all") {
		t.Fatal("the copy has a key of a type that not all hold")
	}
	c.host("F").restart()
	check()
	c.host("F").crash()
	check()
	h := c.host("F")
	if m, ok := h.ask(h, false, replica.Coordinate{Write: replica.Write{Key: allKey("w")}, Slots: 3}).(replica.Failure); !ok || m.Err.Kind != replica.KindNotOwner {
		t.Fatalf("a copy coordinated: %v", m)
	}
}

// TestCopyForgetsWhatWasDeleted: a copy misses a deletion, or gets an old value late. Neither the copy nor
// the owners show the deleted value again.
func TestCopyForgetsWhatWasDeleted(t *testing.T) {
	c := everywhere(t)
	o := c.putAll("k", "v", nil, "B", "C", "F", "G")
	c.copies()
	c.write("A", replica.Write{Key: allKey("k"), Delete: true, Context: causal.Context{Seen: o.Context}}, "B", "C")
	for range 2 {
		c.round()
		for _, owner := range []string{"A", "B", "C"} {
			c.reap(owner)
		}
	}
	disk := func(name string) bool {
		_, err := c.host(name).disk.Get(storage.AppendDataKey(nil, uint32(part), []byte("all"), []byte("b"), []byte("k")))
		return err == nil
	}
	if disk("A") || disk("B") || disk("C") {
		t.Fatal("the owners still have the deletion")
	}
	c.wantCopy("F", "k", "v")
	c.copies()
	c.wantCopy("F", "k")
	c.store("F", allKey("k"), causal.AppendObject(nil, o))
	c.wantCopy("F", "k")
	c.reap("F")
	if disk("F") {
		t.Fatal("the copy still has what was deleted")
	}
	if n := c.copies() + c.round(); n != 0 || disk("A") {
		t.Fatalf("%d objects were sent, and the owner has the key again: %v", n, disk("A"))
	}

	// A tombstone goes once the copy has seen it, though owners still need theirs.
	o = c.putAll("k", "again", nil, "F")
	c.write("A", replica.Write{Key: allKey("k"), Delete: true, Context: causal.Context{Seen: o.Context}}, "F")
	c.reap("F")
	if !disk("F") {
		t.Fatal("the copy forgot a deletion that it had not seen all before of")
	}
	c.copies()
	c.reap("F")
	if disk("F") {
		t.Fatal("the copy still has the deletion")
	}
	c.reap("A")
	if !disk("A") {
		t.Fatal("the owner forgot a deletion that the others had not seen")
	}
}

// TestCopyIsNoWitness: a copy lacks a value that it has seen. The owners keep the value all the same. They
// also keep values that the copy left out of a later write.
func TestCopyIsNoWitness(t *testing.T) {
	c := everywhere(t).withDenseTrees() // sparse trees would notice the loss
	c.putAll("k", "v", nil, "B", "C", "F", "G")
	c.copies()
	f := c.host("F")
	b := new(storage.Batch)
	for _, r := range storage.HeldRanges(uint32(part)) {
		b.DeleteRange(r.Lower, r.Upper)
	}
	if _, err := f.disk.Apply(b); err != nil {
		t.Fatal(err)
	}
	f.disk.Sync()
	f.start()
	c.copies()
	c.putAll("k", "w", nil, "B", "C", "F", "G")
	c.copies()
	c.copies()
	for _, owner := range []string{"A", "B", "C"} {
		c.wantCopy(owner, "k", "v", "w")
	}
}

// TestCopyGivesWayToASlot: a member drops its copy before it gets a slot of the partition, and drops the data
// of a slot before it begins a copy.
func TestCopyGivesWayToASlot(t *testing.T) {
	c := everywhere(t)
	c.putAll("k", "v", nil, "B", "C")
	c.copies()
	c.wantCopy("F", "k", "v")
	f := c.host("F")
	if a, ok := f.ask(f, false, replica.Leftovers{}).(replica.LeftoversAnswer); !ok || a.Any {
		t.Fatalf("a copy is taken for what is left of a slot: %v", a)
	}
	m := c.beginMove(7, "C", "F", false)
	c.wantCopy("F", "k", "v") // nothing has come yet
	if err := c.move(m); err != nil {
		t.Fatal(err)
	}
	c.endMove(m, false)
	c.wantCopy("F", "k", "v")
	old := c.host("C")
	if _, err := c.session("A", "C"); err == nil {
		t.Fatal("a copy began over what is left of a slot")
	}
	if a, ok := old.ask(old, false, replica.DropLeftovers{Fence: m.Number}).(replica.DropLeftoversAnswer); !ok {
		t.Fatalf("what is left of the slot was not dropped: %v", a)
	}
	c.wantNoCopy("C", "k", replica.KindNotOwner)
	c.agree("A", "C")
	c.wantCopy("C", "k", "v")
}

// TestCopyKeepsAWriteWholeOrNotAtAll: a copy keeps all values of a write, even those that it has seen before.
// An owner that gets the object from the copy would take missing values for overwritten, although the copy
// may only have lost them.
func TestCopyKeepsAWriteWholeOrNotAtAll(t *testing.T) {
	c := everywhere(t).withDenseTrees() // sparse trees would notice the loss
	c.putAll("k", "first", nil, "B", "C", "F")
	both := c.putAll("k", "second", nil, "B", "C", "F")
	c.agree("A", "F")
	b := new(storage.Batch)
	for _, r := range storage.HeldRanges(uint32(part)) {
		b.DeleteRange(r.Lower, r.Upper)
	}
	if _, err := c.host("F").disk.Apply(b); err != nil {
		t.Fatal(err)
	}
	c.host("F").disk.Sync()
	c.host("F").start()
	second := both.Siblings[slices.IndexFunc(both.Siblings, func(s causal.Sibling) bool { return string(s.Value) == "second" })]
	c.write("A", replica.Write{Key: allKey("k"), Value: []byte("third"), Context: causal.Context{Own: causal.Vector{causal.Entry(second.Dot)}}}, "F")
	for _, name := range []string{"A", "B", "C"} {
		c.agree(name, "F")
		c.wantCopy(name, "k", "first", "third")
	}
}

// TestCopyThatLostARecordIsNotComplete: a copy that lost a record answers nothing before it was compared
// again.
func TestCopyThatLostARecordIsNotComplete(t *testing.T) {
	c := everywhere(t)
	c.putAll("k", "v", nil, "B", "C", "F")
	c.agree("A", "F")
	c.wantCopy("F", "k", "v")
	f := c.host("F")
	b := new(storage.Batch)
	k := allKey("k")
	b.Delete(storage.AppendDataKey(nil, uint32(part), []byte(k.Type), []byte(k.Bucket), []byte(k.Key)))
	if _, err := f.disk.Apply(b); err != nil {
		t.Fatal(err)
	}
	f.disk.Sync()
	f.start()
	c.checkTrees("F")
	c.wantNoCopy("F", "k", replica.KindUnavailable)
	c.agree("A", "F")
	c.wantCopy("F", "k", "v")
}

// TestCopyOfWhatCameBack: a key that was deleted, and written again once only the copies remembered the deletion, is
// the same everywhere after a comparison.
func TestCopyOfWhatCameBack(t *testing.T) {
	c := everywhere(t)
	o := c.putAll("k", "v", nil, "B", "C", "F", "G")
	c.copies()
	c.write("B", replica.Write{Key: allKey("k"), Delete: true, Context: causal.Context{Seen: o.Context}}, "A", "C", "F", "G")
	for range 2 {
		c.round()
		for _, owner := range []string{"A", "B", "C"} {
			c.reap(owner)
		}
	}
	c.putAll("k", "again", nil, "B", "C", "F", "G")
	for range 2 {
		c.copies()
		c.round()
	}
	v := handoff.NewVerify(handoff.VerifyConfig{
		Partition: part, Owners: c.ring.Owners(part), Copies: []ring.MemberID{c.host("F").id, c.host("G").id}, Types: c.types, DifferencesMax: 1,
	})
	if err := c.run(c.host("A"), v); err != nil || v.Report().Differ != 0 {
		t.Errorf("%v, %+v", err, v.Report())
	}
}
