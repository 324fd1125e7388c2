package handoff_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// withoutTrace returns the record of a deleted value of the key "k", of which no tombstone and no seen is left.
func withoutTrace(t *testing.T) (*cluster, []byte) {
	c := newCluster(t)
	value, _ := c.deleted("k")
	c.reapAll("k")
	for _, h := range c.members[:3] {
		h.wipe()
	}
	c.round()
	for _, h := range c.members[:3] {
		c.loss(h.name, true)
	}
	return c, causal.AppendObject(nil, value)
}

func TestOlderVersionThatNoSeenCoversIsGivenUp(t *testing.T) {
	c, older := withoutTrace(t)
	a := c.host("A")
	a.startWithout(blockOf(key("k")), older)
	c.host("C").down = true
	wantSame(t, "judged without C", a.checkAfterLoss() == nil, false)
	a.crash()
	a.ask(a, false, replica.LossStatus{HasTrees: true})
	for _, m := range []replica.Message{
		replica.BeginSession{},
		replica.Fetch{Keys: []replica.Key{key("k")}},
		replica.ScanObjects{},
		replica.Coordinate{Write: replica.Write{Key: key("k")}, Slots: 3},
	} {
		wantSame(t, nameOf(m), nameOf(a.ask(a, false, m)), nameOf(replica.Failure{}))
	}
	c.host("C").down = false
	wantSame(t, "error", a.checkAfterLoss(), nil)
	wantSame(t, "reported keys", a.noticed(vnode.NoticeDamaged), 1)
	c.wantAgreed("k")
}

func TestSuspectThatOthersHaveMissedSurvives(t *testing.T) {
	for _, reach := range [][]string{nil, {"B"}} {
		c := newCluster(t)
		if reach == nil {
			c.deleted("earlier") // so the others know A's actor
		}
		current := c.put("A", "k", "v", nil, reach...)
		c.host("A").loseBlock(blockOf(key("k")), causal.AppendObject(nil, current))
		c.round()
		c.wantAgreed("k", "v")
	}
}

// B can't judge A's suspect. That B is complete later, and has got the suspect from A, proves nothing.
func TestSuspectWithoutAVerdictNeedsAnOperator(t *testing.T) {
	c, older := withoutTrace(t)
	c.host("B").wipe()
	c.agree("A", "B")
	c.host("A").loseBlock(blockOf(key("k")), older)
	c.round()
	c.round()
	c.wantLoss("B", replica.LossNone)
	c.wantLoss("A", replica.LossStuck)
}

// A fenced owner that has lost data needs a session with A, so it must not keep A waiting.
func TestSuspectsAreJudgedDespiteAFencedOwner(t *testing.T) {
	c, older := withoutTrace(t)
	c.beginMove(1, "B", "F", false)
	c.host("B").wipe()
	c.host("A").loseBlock(blockOf(key("k")), older)
}

// The state of a deleted bucket type may have any ballot.
func TestStrictSuspectDoesNotReplaceTheChosenState(t *testing.T) {
	state := func(value string, ballot causal.Ballot, at causal.HLC) []byte {
		s := causal.Sibling{Dot: ballot.Dot(3), Time: at, Value: []byte(value), ValueSize: len(value), State: &causal.State{Version: ballot}}
		return causal.AppendObject(nil, causal.Object{Context: causal.Ballots{Accepted: ballot}.Vector(3), Siblings: []causal.Sibling{s}})
	}
	for _, ballot := range []causal.Ballot{4, 5, 6} {
		c := newCluster(t)
		c.store("B", key("k"), state("new", 5, 2))
		c.round()
		c.host("A").loseBlock(blockOf(key("k")), state("old", ballot, 1))
		c.round()
		c.wantAgreed("k", "new")
	}
}

func TestTargetOfAMoveGivesUpItsLostRange(t *testing.T) {
	c, older := withoutTrace(t)
	m := c.beginMove(1, "A", "F", false)
	c.host("F").startWithout(blockOf(key("k")), older)
	wantSame(t, "error", c.move(m), nil)
	c.endMove(m, false)
	wantSame(t, "F has the record", c.hasRecord("F", "k"), false)
}

// A loses a block before it hears that its slot has moved. It then gives its data to the owners, or gets a slot again.
func TestFormerOwnerGivesUpItsSuspects(t *testing.T) {
	for _, getsSlot := range []bool{false, true} {
		c, older := withoutTrace(t)
		a, m := c.host("A"), c.beginMove(1, "A", "F", false)
		wantSame(t, "error", c.move(m), nil)
		a.startWithout(blockOf(key("k")), older)
		c.endMove(m, false)
		if getsSlot {
			wantSame(t, "error", c.move(c.beginMove(2, "B", "A", false)), nil)
		} else {
			a.ask(a, false, replica.Leftovers{})
			c.hand("A", m)
		}
		wantSame(t, "B has the record", c.hasRecord("B", "k"), false)
		wantSame(t, "A has the record", c.hasRecord("A", "k"), false)
	}
}

func TestUncoveredHintIsNotDelivered(t *testing.T) {
	c, older := withoutTrace(t)
	c.put("F", "other", "v", nil)
	hint := storage.AppendHintKey(nil, uint32(part), 0, []byte("default"), []byte("b"), []byte("k"))
	c.host("F").startWithout(storage.Range{Lower: hint, Upper: storage.Successor(hint)}, older)
	wantSame(t, "hints", c.hints("F", "A"), int64(1))
	c.deliver("F", "A")
	wantValues(t, c.values("A", "k"))
	wantValues(t, c.values("A", "other"), "v")
}
