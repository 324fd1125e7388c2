package handoff_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode"
)

// loss asks an owner what became of data that it lost. With accept, a person accepts the loss.
func (c *cluster) loss(name string, accept bool) replica.Loss {
	c.t.Helper()
	var ask replica.Message = replica.LossStatus{}
	if accept {
		ask = replica.AcceptLoss{}
	}
	a, ok := c.kept(name, ask).(replica.LossAnswer)
	if !ok {
		c.t.Fatalf("%s does not say what it lost", name)
	}
	return a.Loss
}

func (c *cluster) wantLoss(name string, want replica.Loss) {
	c.t.Helper()
	if got := c.loss(name, false); got != want {
		c.t.Fatalf("the loss of %s is %v, not %v", name, got, want)
	}
}

// TestOwnersThatWaitForEachOther: two of three owners lost their data. No comparison can make them complete,
// so a person accepts the loss. Then they have what the third owner had.
func TestOwnersThatWaitForEachOther(t *testing.T) {
	c := newCluster(t)
	c.fill(20)
	c.put("A", "gone", "v", nil, "B")
	c.put("A", "left", "v", nil, "C")
	c.host("A").wipe()
	c.host("B").wipe()
	c.agree("A", "B")
	c.wantLoss("A", replica.LossMending)
	if c.loss("A", true); c.loss("A", false) != replica.LossMending {
		t.Fatal("a loss was accepted before all other owners were asked for what they have")
	}
	for range 2 {
		c.round()
	}
	for _, name := range []string{"A", "B"} {
		c.wantLoss(name, replica.LossStuck)
		if _, err := c.read(name, "left"); err == nil || !strings.Contains(err.Message, "too few of the other owners are complete") {
			t.Fatalf("%s answers a read with %v", name, err)
		}
	}
	c.wantLoss("C", replica.LossNone)

	c.host("A").crash()
	if c.loss("A", true) != replica.LossMending {
		t.Fatal("after a restart, a loss was accepted for what was compared before")
	}
	c.agree("A", "B")
	c.agree("A", "C")
	if c.loss("A", true) != replica.LossStuck || c.host("A").noticed(vnode.NoticeLossAccepted) != 1 {
		t.Fatal("the loss was not accepted")
	}
	c.host("A").crash() // nor is that forgotten in a restart
	c.wantLoss("A", replica.LossNone)
	wantValues(t, c.values("A", "left"), "v")
	wantValues(t, c.values("A", "gone"))

	// The other one has enough complete owners now, and nobody is asked.
	c.agree("A", "B")
	c.wantLoss("B", replica.LossNone)
	wantValues(t, c.values("B", "left"), "v")
	if n := c.round(); n != 0 {
		t.Fatalf("%d objects were sent between owners that agree", n)
	}
}

// TestDeliveredHintsAreNoSession: an owner of a later slot can keep hints for one that lost its data. After their
// delivery, it can still have more.
func TestDeliveredHintsAreNoSession(t *testing.T) {
	c := newCluster(t)
	c.fill(20)
	c.host("A").wipe()
	c.host("B").wipe()
	c.agree("A", "B")
	incarnation := c.kept("A", replica.Status{}).(replica.StatusAnswer).Incarnation
	delivered := replica.AddSeen{From: c.host("C").id, Incarnation: incarnation}
	if a, ok := c.host("A").ask(c.host("C"), false, delivered).(replica.AddSeenAnswer); !ok {
		t.Fatalf("it answers %+v", a)
	}
	c.wantLoss("A", replica.LossMending)
	c.agree("A", "C")
	c.wantLoss("A", replica.LossStuck)
}

// TestLossIsAcceptedWhileTheSlotMoves: a loss can be accepted during a move and during a rebuild.
func TestLossIsAcceptedWhileTheSlotMoves(t *testing.T) {
	for _, rebuild := range []bool{false, true} {
		c := newCluster(t)
		c.fill(20)
		m := c.beginMove(1, "A", "F", rebuild)
		lacks := "A"
		if rebuild {
			lacks = "F"
			c.kept("F", replica.TakeSlot{Move: m.Number})
		} else {
			if err := c.move(m); err != nil {
				t.Fatal(err)
			}
			c.host("A").wipe()
		}
		c.host("B").wipe()
		c.agree(lacks, "B")
		c.agree(lacks, "C")
		if c.loss(lacks, true) != replica.LossStuck {
			t.Fatalf("rebuild %v: %s does not wait for the other owner", rebuild, lacks)
		}
		c.wantLoss(lacks, replica.LossNone)
		if !rebuild {
			if a, ok := c.answers("A", "k0001"); ok {
				t.Errorf("A, which is fenced, answers %+v", a)
			}
			if err := c.move(m); err != nil {
				t.Fatalf("the move does not go on: %v", err)
			}
			c.endMove(m, false)
		}
		if a, ok := c.answers("F", "k0001"); !ok || len(a.Context) == 0 {
			t.Errorf("rebuild %v: the new owner answers %+v", rebuild, a)
		}
	}
}

// Two owners lose all their data at once, in the middle of random other events, and a person accepts the
// loss. In the end, all owners have what the third owner had, and every write that a quorum has acknowledged
// since.
func TestAcceptedLossKeepsWhatTheThirdOwnerHas(t *testing.T) {
	for seed := range *seeds {
		rng := rand.New(rand.NewPCG(seed, 5))
		c := newCluster(t)
		var keys []*acknowledged
		for i := range 4 {
			keys = append(keys, &acknowledged{key: key(fmt.Sprint(i)), taken: make(map[causal.Dot]string)})
		}
		var late []func()
		busy := func(from, n int) {
			for i := from; i < from+n; i++ {
				switch rng.IntN(8) {
				default:
					late = append(late, c.writeAnywhere(rng, keys[rng.IntN(len(keys))], fmt.Sprint(i))...)
				case 0, 1:
					pair := [][2]string{{"A", "B"}, {"A", "C"}, {"B", "C"}}[rng.IntN(3)]
					c.agree(pair[0], pair[1])
				case 2:
					c.deliverAll()
				case 3:
					c.reap([]string{"A", "B", "C"}[rng.IntN(3)])
				}
			}
		}
		busy(0, 50)
		third := rng.IntN(3)
		for _, k := range keys {
			k.taken, k.forAll = make(map[causal.Dot]string), nil
			a, err := c.read(c.members[third].name, k.key.Key)
			if err != nil {
				t.Fatal(err)
			}
			if len(a.Object) == 0 {
				continue
			}
			o, _ := causal.DecodeObject(a.Object)
			for _, s := range o.Siblings {
				if !s.Tombstone {
					k.taken[s.Dot] = string(s.Value)
				}
			}
		}
		lost := slices.Delete(slices.Clone(c.members[:3]), third, third+1)
		for _, h := range lost {
			h.wipe()
		}
		busy(50, 30)
		for _, h := range lost {
			for _, other := range c.members[:3] {
				if other != h {
					c.agree(h.name, other.name)
				}
			}
			if h == lost[0] && c.loss(h.name, true) != replica.LossStuck {
				t.Fatalf("seed %d: %s does not wait for the other one", seed, h.name)
			}
			c.wantLoss(h.name, replica.LossNone)
		}
		busy(80, 30)
		for _, arrive := range late {
			arrive()
		}
		c.settle()
		c.checkAcknowledged(seed, keys)
	}
}

// TestCopyOfAnIncompleteOwner: a copy that was only compared with an incomplete owner answers no reads,
// because it lacks what that owner has lost.
func TestCopyOfAnIncompleteOwner(t *testing.T) {
	c := everywhere(t)
	c.putAll("old", "v", nil, "B", "C")
	c.putAll("new", "v", nil, "B", "C", "F")
	c.host("A").wipe()
	c.agree("A", "F")
	c.wantNoCopy("F", "old", replica.KindUnavailable)
	c.agree("B", "F")
	c.wantCopy("F", "old", "v")
}
