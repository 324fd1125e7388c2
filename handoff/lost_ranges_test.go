package handoff_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// startWithout restarts h without the records in r. If older is not nil, it appears under the first key of r.
func (h *host) startWithout(r storage.Range, older []byte) {
	apply := func(b *storage.Batch) {
		_, err := h.disk.Apply(b)
		wantSame(h.c.t, "errors", []error{err, h.disk.Sync()}, []error{nil, nil})
	}
	b := new(storage.Batch)
	b.DeleteRange(r.Lower, r.Upper)
	if older != nil {
		b.Set(r.Lower, older)
	}
	apply(b)
	b = new(storage.Batch)
	wantSame(h.c.t, "error", vnode.LoseRanges(b, h.disk, part, h.id, h.startedWith, []storage.Range{r}), nil)
	apply(b)
	h.start()
}

// loseBlock is startWithout, followed by the checks that upkeep runs.
func (h *host) loseBlock(r storage.Range, older []byte) {
	h.startWithout(r, older)
	if storage.IsDataKey(r.Lower) {
		wantSame(h.c.t, "a session before the check", nameOf(h.ask(h, false, replica.BeginSession{})), nameOf(replica.Failure{}))
	}
	wantSame(h.c.t, "error", h.checkAfterLoss(), nil)
}

func (h *host) checkAfterLoss() *replica.Error {
	c := h.c
	err := c.run(h, handoff.NewSuspectCheck(handoff.SuspectConfig{
		Partition: part, Self: h.id, Ring: c.ring, BucketTypes: c.bucketTypes(), Throttle: free{},
		Reachable: slices.DeleteFunc(slices.Clone(c.ring.Owners(part)), func(id ring.MemberID) bool { return id == h.id }),
	}))
	c.checkTrees(h.name)
	h.ask(h, false, replica.LossStatus{HasTrees: true})
	return err
}

func blockOf(k replica.Key) storage.Range {
	return storage.Range{Lower: dataKeyOf(k), Upper: storage.Successor(dataKeyOf(k))}
}

// All owners lose a block. A deleted value appears below one of them, and no owner has its tombstone any more.
func TestOlderVersionIsRefutedByIncompleteOwners(t *testing.T) {
	c := newCluster(t)
	owners := []string{"A", "B", "C"}
	c.put("A", "kept", "v", nil, "B", "C")
	deleted := c.put("A", "deleted", "v", nil, "B", "C")
	older, _ := c.host("A").disk.Get(dataKeyOf(key("deleted")))
	c.delete("A", "deleted", deleted.Context, "B", "C")
	for range 3 {
		c.round()
		for _, name := range owners {
			c.reap(name)
		}
	}
	wantSame(t, "B has a tombstone", c.hasRecord("B", "deleted"), false)
	c.host("B").loseBlock(blockOf(key("kept")), nil)
	c.host("C").loseBlock(blockOf(key("kept")), nil)
	c.host("A").loseBlock(blockOf(key("deleted")), older)
	c.round()
	for _, name := range owners {
		wantSame(t, "loss", c.loss(name, true), replica.LossStuck)
		wantValues(t, c.values(name, "deleted"))
		wantValues(t, c.values(name, "kept"), "v")
	}
}

func TestOlderVersionWithoutAnotherOwnerNeedsAnOperator(t *testing.T) {
	c := newCluster(t)
	a, k := c.host("A"), replica.Key{Type: "one", Bucket: "b", Key: "k"}
	c.write("A", replica.Write{Key: k, Value: []byte("v")})
	older, _ := a.disk.Get(dataKeyOf(k))
	a.loseBlock(blockOf(k), older)
	c.round()
	wantSame(t, "loss", c.loss("A", true), replica.LossStuck)
	wantSame(t, "the lost keys", a.notices[len(a.notices)-1].Detail, `from type "one" bucket "b" key "k", up to type "one" bucket "b" key "k"`)
}

// The other owners lose the key after they have said that they are complete.
func TestOwnerThatLosesDataMeanwhileJudgesNoSuspect(t *testing.T) {
	c := newCluster(t)
	a, block := c.host("A"), blockOf(key("k"))
	c.put("A", "k", "v", nil, "B", "C")
	last, _ := a.disk.Get(block.Lower)
	a.startWithout(block, last)
	c.intercept = func(to *host, m replica.Message) replica.Message {
		if _, isHeads := m.(replica.Heads); isHeads {
			to.startWithout(block, nil)
		}
		return nil
	}
	wantSame(t, "the check has failed", a.checkAfterLoss() != nil, true)
	wantSame(t, "A has the last copy", c.hasRecord("A", "k"), true)
}

func TestLargeValueComesBackFromOneIncompleteOwner(t *testing.T) {
	c := newCluster(t)
	a, large := c.host("A"), strings.Repeat("v", 200)
	written := c.put("A", "k", large, nil, "B", "C")
	a.loseBlock(storage.ValuesRange(uint32(part)), nil)
	c.host("B").loseBlock(storage.ValuesRange(uint32(part)), nil)
	c.host("C").loseBlock(blockOf(key("other")), nil)
	wantSame(t, "loss", c.kept("A", replica.LossStatus{}), replica.LossAnswer{LacksValues: true})
	wantSame(t, "error", c.run(a, handoff.NewRestore(a.id, part, key("k"), c.ring.Owners(part))), nil)
	wantValues(t, c.values("A", "k"), large)
	read, _ := c.read("A", "k")
	wantSame(t, "seen", read.Seen, written.Context)
}

// The last copy of a record may lack an acknowledged write, so it is only used on an operator's order.
func TestTwoCorruptCopiesOfThree(t *testing.T) {
	c := newCluster(t)
	a := c.host("A")
	c.put("A", "k", "v", nil, "B", "C")
	a.corrupt(t, dataKeyOf(key("k")))
	c.host("B").corrupt(t, dataKeyOf(key("k")))
	c.host("C").loseBlock(blockOf(key("other")), nil)
	succeeds := func(acceptsLoss bool) bool {
		op := handoff.NewRestore(a.id, part, key("k"), c.ring.Owners(part))
		if acceptsLoss {
			op.AcceptLoss()
		}
		return c.run(a, op) == nil
	}
	wantSame(t, "restored without an order", succeeds(false), false)
	c.host("C").down = true
	wantSame(t, "restored without the last copy", succeeds(true), false)
	c.host("C").down = false
	wantSame(t, "restored", succeeds(true), true)
	wantValues(t, c.values("A", "k"), "v")
}

// Each of the other owners answers as if it had never had the suspect.
func TestOwnerWithADoubtfulAnswerGivesUpNoSuspect(t *testing.T) {
	for name, answer := range map[string]struct {
		head  replica.Head
		after replica.StatusAnswer
	}{
		"it has restarted":         {after: replica.StatusAnswer{Incarnation: 1}},
		"it has become incomplete": {after: replica.StatusAnswer{Incomplete: true}},
		"its record is corrupt":    {head: replica.Head{Bad: true}},
	} {
		c := newCluster(t)
		a, block := c.host("A"), blockOf(key("k"))
		c.put("A", "k", "v", nil, "B", "C")
		last, _ := a.disk.Get(block.Lower)
		a.startWithout(block, last)
		status := make(map[*host]replica.StatusAnswer)
		c.intercept = func(to *host, m replica.Message) replica.Message {
			switch m.(type) {
			case replica.Status:
				return status[to]
			case replica.Heads:
				status[to] = answer.after
				return replica.HeadsAnswer{Heads: []replica.Head{answer.head}}
			}
			return nil
		}
		_ = a.checkAfterLoss() // it fails, or leaves the suspect to an operator
		wantSame(t, name+": A has the suspect", c.hasRecord("A", "k"), true)
	}
}

// The Merkle trees of B may still lack its objects.
func TestConcurrentSessionRefusesAnIncompleteOwner(t *testing.T) {
	c := newCluster(t)
	c.host("B").wipe()
	err := c.run(c.host("A"), handoff.NewConcurrentSession(c.sessionConfig("A", "B")))
	wantSame(t, "failed, seen advanced", []bool{err != nil, slices.Contains(c.asked, "AddSeen")}, []bool{true, false})
}
