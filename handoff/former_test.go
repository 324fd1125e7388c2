package handoff_test

import (
	"testing"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// acknowledgedByBoth makes a write that only A and F acknowledge. A is an owner, and F a fallback for B. Then
// A gives its slot to F.
func acknowledgedByBoth(t *testing.T) (*cluster, replica.Move) {
	c := everywhere(t) // who owns nothing may begin a copy, but not over what is left of a slot
	c.fill(20)
	c.hint("F", "B", key("k"), c.put("A", "k", "v", nil))
	m := c.beginMove(1, "A", "F", false)
	if err := c.move(m); err != nil {
		t.Fatal(err)
	}
	c.endMove(m, false)
	return c, m
}

// hand compares a former owner with the present owners, as it does before it drops its data.
func (c *cluster) hand(former string, m replica.Move) {
	c.t.Helper()
	for slot, owner := range c.ring.Owners(part) {
		x := handoff.NewSession(handoff.SessionConfig{
			Partition: part, Self: c.host(former).id, Peer: owner, SelfSlot: m.Slot, PeerSlot: slot, Former: true,
			Replicas: 3, Leaves: replica.Leaves(partitions), Sending: sending,
		})
		if err := c.run(c.host(former), x); err != nil || !x.Agreed() {
			c.t.Fatalf("%s is not compared with the owner of slot %d: %v", former, slot, err)
		}
	}
}

// wantAtOwners fails unless B, C and F have a key.
func (c *cluster) wantAtOwners(k string) {
	c.t.Helper()
	for _, name := range []string{"B", "C", "F"} {
		if !c.hasRecord(name, k) {
			c.t.Errorf("%s does not have %s", name, k)
		}
	}
}

// TestFormerOwnerGivesWhatOneDiskHas: a former owner drops its data only after its writes are on more disks
// than that of the new owner. That disk may be lost next.
func TestFormerOwnerGivesWhatOneDiskHas(t *testing.T) {
	c, m := acknowledgedByBoth(t)
	before := c.objects("A")
	c.put("B", "k0001", "written since", nil, "C", "F")
	c.hand("A", m)
	if c.objects("A") != before {
		t.Error("it was given what it is about to drop")
	}
	c.wantAtOwners("k")
	if n := c.agree("B", "C"); n > 0 {
		t.Errorf("%d objects go between owners that it was compared with", n)
	}
}

// TestReceiptSparesTheNewOwner: a former owner is not compared with the new owner again, unless the move's result may no
// longer hold.
func TestReceiptSparesTheNewOwner(t *testing.T) {
	for name, test := range map[string]struct{ getsObject, losesStore bool }{
		"nothing":                      {},
		"the old owner got an object":  {getsObject: true},
		"the new owner lost its store": {losesStore: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.fill(20)
			m := c.beginMove(1, "A", "F", false)
			move := handoff.NewMove(handoff.MoveConfig{Move: m, Replicas: 3, Leaves: replica.Leaves(partitions), Sending: sending})
			if err := c.run(c.host("A"), move); err != nil {
				t.Fatal(err)
			}
			if a := c.host("A"); test.getsObject { // as from a hint that it kept for its own slot
				late := replica.Item{Key: key("late"), Object: causal.AppendObject(nil, c.put("B", "late", "v", nil))}
				a.ask(a, false, replica.Transfer{Items: []replica.Item{late}})
			}
			c.endMove(m, false)
			if test.losesStore {
				c.loseStore("F", "B", "C")
			}
			c.put("B", "k0001", "written since", nil, "C", "F")
			sums := 0
			c.intercept = func(_ *host, m replica.Message) replica.Message {
				if _, ok := m.(replica.Hashes); ok {
					sums++
				}
				return nil
			}
			x := handoff.NewSession(handoff.SessionConfig{
				Partition: part, Self: m.From, Peer: m.To, SelfSlot: m.Slot, PeerSlot: m.Slot, Former: true, Receipt: move.Receipt(),
				Replicas: 3, Leaves: replica.Leaves(partitions), Sending: sending,
			})
			if err := c.run(c.host("A"), x); err != nil || !x.Agreed() {
				t.Fatalf("the session did not end in agreement: %v", err)
			}
			if (sums > 0) != (test.getsObject || test.losesStore) {
				t.Errorf("the vnodes were asked for sums %d times", sums)
			}
			if test.getsObject && !c.hasRecord("F", "late") {
				t.Error("the new owner lacks the object")
			}
		})
	}
}

// loseStore empties the disk of a member, which then gets its data from the others.
func (c *cluster) loseStore(name string, others ...string) {
	c.t.Helper()
	c.host(name).wipe()
	for _, from := range others {
		if _, err := c.session(name, from); err != nil {
			c.t.Fatal(err)
		}
	}
}

// TestFormerOwnerOfWhoLostItsStore: the new owner loses its disk. The former owner then has the only copy of
// the write that both acknowledged.
func TestFormerOwnerOfWhoLostItsStore(t *testing.T) {
	c, m := acknowledgedByBoth(t)
	c.loseStore("F", "B", "C")
	c.hand("A", m)
	c.wantAtOwners("k")
}

// TestFormerOwnerGetsASlotAgain: a former owner gets a slot again before it has dropped its data. It keeps
// the data, which may exist nowhere else, because the owner in between may have lost its disk. Values that
// were overwritten or deleted since stay so.
func TestFormerOwnerGetsASlotAgain(t *testing.T) {
	for _, rebuild := range []bool{false, true} {
		c, _ := acknowledgedByBoth(t)
		c.loseStore("F", "B", "C")
		c.put("B", "k0001", "new", c.context("B", "k0001"), "C", "F")
		c.delete("C", "k0002", c.context("C", "k0002"), "B", "F")
		for _, pair := range [][2]string{{"B", "C"}, {"B", "F"}, {"C", "F"}, {"B", "C"}} {
			if _, err := c.session(pair[0], pair[1]); err != nil {
				t.Fatal(err)
			}
		}
		for _, name := range []string{"B", "C", "F"} {
			c.kept(name, replica.Reap{Limit: 100})
		}
		if rebuild {
			c.host("F").down = true
			m := c.beginMove(2, "F", "A", true)
			if a, ok := c.kept("A", replica.TakeSlot{Move: m.Number}).(replica.BeginMoveAnswer); !ok {
				t.Fatalf("it does not begin: %+v", a)
			}
			for _, from := range []string{"B", "C"} {
				c.kept("A", replica.OldRingRefused{By: c.host(from).id})
				if _, err := c.session("A", from); err != nil {
					t.Fatal(err)
				}
			}
			c.endMove(m, false)
		} else {
			m := c.beginMove(2, "C", "A", false)
			if err := c.move(m); err != nil {
				t.Fatal(err)
			}
			c.endMove(m, false)
		}
		c.agree("A", "B")
		wantValues(t, c.values("A", "k"), "v")
		wantValues(t, c.values("B", "k"), "v")
		wantValues(t, c.values("A", "k0001"), "new")
		wantValues(t, c.values("A", "k0002"))
		c.wantTreesRight("A")
	}
}

// TestFormerOwnerIsToGetASlotInVain: a former owner is to get a slot again, and the move is cancelled. The
// data that it kept still counts as that of a former owner, and the next move does not drop it either.
func TestFormerOwnerIsToGetASlotInVain(t *testing.T) {
	c, first := acknowledgedByBoth(t)
	c.loseStore("F", "B", "C")
	for number, from := range map[uint64]string{2: "C", 3: "B"} {
		m := c.beginMove(number, from, "A", false)
		if a, ok := c.host("A").ask(c.host(from), false, replica.BeginMove{Move: number}).(replica.BeginMoveAnswer); !ok {
			t.Fatalf("the move does not begin: %+v", a)
		}
		c.endMove(m, true)
		if a, ok := c.kept("A", replica.Leftovers{}).(replica.LeftoversAnswer); !ok || !a.Owned || a.Fence != first.Number {
			t.Errorf("it would drop what only it has: %+v", a)
		}
	}
	c.hand("A", first)
	c.wantAtOwners("k")
}

// TestFormerOwnerPassesThroughALaterSlot: a member gives the first slot away, gets the third, and gives that away too.
// All this time it has the only copy of two writes. One has n=2, so the third slot does not hold it.
func TestFormerOwnerPassesThroughALaterSlot(t *testing.T) {
	c := newCluster(t)
	pair := replica.Key{Type: "pair", Bucket: "b", Key: "k"}
	c.write("A", replica.Write{Key: pair, Value: []byte("v")})
	c.put("A", "k", "v", nil)
	move := func(number uint64, from, to string) replica.Move {
		m := c.beginMove(number, from, to, false)
		if err := c.move(m); err != nil {
			t.Fatal(err)
		}
		c.endMove(m, false)
		return m
	}
	move(1, "A", "F")
	c.loseStore("F", "B", "C")
	move(2, "C", "A")
	c.hand("A", move(3, "A", "C"))
	c.wantAtOwners("k")
	for name, want := range map[string]bool{"F": true, "B": true, "C": false} {
		if a, ok := c.kept(name, replica.Read{Key: pair, Full: true}).(replica.ReadAnswer); !ok || (a.Object != nil) != want {
			t.Errorf("%s answers %+v for the key with n=2; should it have the key: %v", name, a, want)
		}
	}
}

// TestDropOfWhatCameSince: a vnode is asked to drop the data of a slot that it lost. The request is late: the
// vnode has had a slot again since, and lost it again. It does not drop the writes that it acknowledged in
// between.
func TestDropOfWhatCameSince(t *testing.T) {
	c, first := acknowledgedByBoth(t)
	for number, names := range [][2]string{2: {"F", "A"}, 3: {"A", "F"}} {
		if number < 2 {
			continue
		}
		m := c.beginMove(uint64(number), names[0], names[1], false)
		if err := c.move(m); err != nil {
			t.Fatal(err)
		}
		c.endMove(m, false)
	}
	if a, ok := c.kept("A", replica.DropLeftovers{Fence: first.Number}).(replica.Failure); !ok {
		t.Errorf("it answers %+v", a)
	}
	if a, ok := c.kept("A", replica.DropLeftovers{Fence: 3}).(replica.DropLeftoversAnswer); !ok {
		t.Errorf("it answers %+v", a)
	}
}

// context is what a client has read.
func (c *cluster) context(name, k string) causal.Vector {
	a, _ := c.answers(name, k)
	return a.Context
}
