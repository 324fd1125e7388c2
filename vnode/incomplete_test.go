package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// The member keeps its corrupt tables until IsComplete is true, because they may have the only copy.
func TestVnodeIsCompleteOnlyWithItsRecordsAndValues(t *testing.T) {
	b := newOwner(t)
	b.do(set("j", largeValue))
	b.equal("before the loss", vnode.IsComplete(b.disk, partition), true)
	b.loseRanges(fromKToM())
	b.equal("after the loss", vnode.IsComplete(b.disk, partition), false)
	b.exchanged(nil, other, third)
	b.answers(replica.LossStatus{}, replica.LossAnswer{LacksValues: true})
	b.equal("before the values are checked", vnode.IsComplete(b.disk, partition), false)
	b.ask(b.address(replica.LossStatus{HasValues: true}))
	b.equal("in the end", vnode.IsComplete(b.disk, partition), true)
}

func TestOperatorAcceptsNoLossOfACopy(t *testing.T) {
	b := newOutsider(t)
	b.addType("all", replica.CopyClass(3))
	b.install()
	incarnation := b.do(sentBy{other, replica.BeginSession{}}).(replica.StatusAnswer).Incarnation
	for _, incomplete := range []ring.MemberID{other, third, fourth} {
		b.do(sentBy{incomplete, replica.AddSeen{From: incomplete, Incarnation: incarnation, Closed: 1}})
	}
	b.answers(replica.AcceptLoss{}, replica.LossAnswer{Loss: replica.LossMending})
}

func TestNoSuspectLeavesWithAScanOfVersions(t *testing.T) {
	newOwnerWithSuspects(t).refuses(replica.KindOverloaded, replica.ScanVersions{Class: 3, WithObjects: true})
}

// Intact suspects would reach the owners unchecked. A corrupt record is never sent.
func TestFormerOwnerGivesUpItsIntactSuspects(t *testing.T) {
	b := newOwnerWithSuspects(t)
	b.corrupt(diskKey(keyNamed("l")))
	b.assign(0, fourth, 5)
	b.ask(b.address(replica.Leftovers{}))
	left, _ := b.records(fromKToM().Lower, fromKToM().Upper)
	b.equal("records", left, [][]byte{diskKey(keyNamed("l"))})
}

// The loss has emptied the dense Merkle trees, so the suspect may have no entry that its removal could take out.
func TestRemovedSuspectLeavesNoTraceInTheTrees(t *testing.T) {
	b := newOwner(t).withDenseTrees().withSuspects()
	before := b.status()
	b.do(outdatedK)
	after := b.status()
	b.equal("roots and keys", []any{after.Roots, after.Keys}, []any{before.Roots, before.Keys})
}

func TestSeenVectorForgetsARemovedSuspect(t *testing.T) {
	b := newOwnerWithSuspects(t)
	b.do(replica.AddSeen{From: other, Incarnation: b.status().Incarnation, Seen: covering(foreign(1))})
	b.do(outdatedK)
	b.equal("the write counts as merged", b.status().Seen.Covers(foreign(1)), false)
}

// The vnode would take the lost key j for deleted, and refuse to get it back.
func TestFormerSeenVectorDoesNotRefuteAFurtherLoss(t *testing.T) {
	j := keyNamed("j")
	for name, lose := range map[string]func(*bench){
		"a corrupt record": func(b *bench) {
			b.loseRanges(fromKToM())
			b.corrupt(diskKey(j))
			b.do(replica.Restore{Key: j})
		},
		"a missing record": func(b *bench) {
			b.loseRanges(fromKToM())
			b.do(replica.CheckTree{Limit: 9})
			b.loseSilently(j)
			b.do(replica.CheckTree{Limit: 9})
		},
		"the vector may be that of a copy": func(b *bench) {
			b.tamper(func(changes *storage.Batch) {
				changes.Set(metaKey("standing"), []byte("corrupt"))
				changes.Delete(diskKey(j))
			})
			b.loseRanges(fromKToM())
		},
	} {
		b := newOwner(t)
		b.do(replicated("j", "v", foreign(1)))
		b.exchanged(covering(foreign(1)), other)
		b.restart()
		lose(b)
		b.crash()
		b.equal(name, b.do(replicated("j", "v", foreign(1))).(replica.StoreAnswer).Changed, true)
	}
}

// loseWhileRunning removes a record from the disk, and lets the vnode find that out.
func (b *bench) loseWhileRunning(k replica.Key) {
	b.t.Helper()
	b.tamper(func(changes *storage.Batch) { changes.Delete(diskKey(k)) })
	b.do(replica.CheckTree{Limit: 99})
}

func TestLossEndsTheAntiEntropySession(t *testing.T) {
	b := newOwner(t)
	b.do(set("k", "v"))
	b.do(sentBy{other, replica.BeginSession{}})
	b.refuses(replica.KindOverloaded, sentBy{third, replica.BeginSession{}})
	b.loseWhileRunning(keyNamed("k"))
	b.do(sentBy{third, replica.BeginSession{}})
}

// The disk may have lost hints too. A later dot of their actor would cover them.
func TestLossRetiresTheActorOfHints(t *testing.T) {
	b := newOwner(t)
	b.do(set("k", "v"))
	before := b.dot(hinted{set("j", "v")})
	b.loseWhileRunning(keyNamed("k"))
	b.equal("the same actor", b.dot(hinted{set("j", "v")}).Actor == before.Actor, false)
}

func TestLostIncrementDoesNotCountTowardTheLimit(t *testing.T) {
	b := newOwner(t)
	b.config.OnceRecordsMax = 1
	b.crash()
	b.count(b.now)
	b.loseWhileRunning(counterPart(crdt.Record(causal.NewRequestID(b.now, [10]byte{}))))
	b.now = b.now.Add(window / 8)
	b.equal("the answer", b.count(b.now), replica.Committed{})
}

// The seen vector has the vnode's promises for forgotten strict keys.
func TestOneOfTwoOwnersVotesNoMoreWithoutItsSeenVector(t *testing.T) {
	b := newStrictOwner(t, self, other)
	b.exchanged(covering(foreign(1)), other)
	b.corrupt(metaKey("seen"))
	b.crash()
	b.refuses(replica.KindUnavailable, replica.Prepare{Key: strictKey, Ballot: 1 << 30})
}

// completeAndNot runs a test with a complete owner, and with one that a suspect keeps incomplete
// after the call of lose.
func completeAndNot(t *testing.T, test func(b *bench, lose func(), isComplete bool)) {
	for _, isComplete := range []bool{true, false} {
		b := newOwner(t)
		b.do(replicated("k", "v", foreign(9)))
		test(b, func() {
			if !isComplete {
				b.loseRanges(fromKToM())
			}
		}, isComplete)
	}
}

func TestIncompleteVnodeShortensNoContext(t *testing.T) {
	completeAndNot(t, func(b *bench, lose func(), isComplete bool) {
		b.config.ContextEntries = 1
		b.crash()
		lose()
		b.do(replicated("a", "v", foreign(2), foreign(1)))
		last := b.dot(set("a", "v", foreign(2)))
		for range 4 {
			b.exchanged(covering(foreign(1), foreign(2), last), other, third)
			last = b.dot(set("a", "v", last))
		}
		b.equal("the context is short", len(object(t, b.do(set("a", "v", last))).Context) == 1, isComplete)
	})
}

func TestIncompleteVnodeForgetsNoRequestID(t *testing.T) {
	completeAndNot(t, func(b *bench, lose func(), isComplete bool) {
		last := b.dot(set("a", "second", b.dot(setOnce(set("a", "first"), b.now))))
		lose()
		b.now = b.now.Add(2 * window)
		b.exchanged(nil, other, third)
		b.reap()
		b.equal("the id is forgotten", len(object(t, b.do(set("a", "third", last))).Spent) == 0, isComplete)
	})
}

// The increments that the tombstone removes may be among the records that are still to come back.
func TestIncompleteVnodeKeepsTheTombstoneOfASum(t *testing.T) {
	completeAndNot(t, func(b *bench, lose func(), isComplete bool) {
		b.count(b.now)
		b.now = b.now.Add(2 * window)
		for range 2 { // folds the increment, and removes its record
			b.exchanged(b.status().Seen, other, third)
			b.reap()
		}
		k := counterPart(crdt.Folded())
		sum := object(t, b.do(replica.Read{Key: k, Full: true}))
		meta, err := crdt.RemovalMeta(string(crdt.Folded().Append(nil)), sum.Siblings)
		noError(t, err)
		b.do(replica.Coordinate{Write: replica.Write{Key: k, Delete: true, Context: causal.Context{Seen: sum.Context}, Meta: meta}})
		seen := b.status().Seen
		lose()
		b.do(replica.CheckTree{Limit: 9})
		b.exchanged(seen, other, third)
		b.reap()
		_, err = b.disk.Get(diskKey(k))
		b.equal("the tombstone is removed", err != nil, isComplete)
	})
}

// The vnode would send the other site a deletion of the lost key.
func TestImportFindsASilentLoss(t *testing.T) {
	b := newOwner(t)
	b.config.BucketTypes["default"] = replica.BucketType{N: 3, Sharing: replica.Sharing{ID: 1, Seed: 1}}
	b.install()
	write := replicated(b.keyInCell(), "v", foreign(1))
	b.do(write)
	b.exchanged(covering(foreign(1)), other)
	b.loseSilently(write.Key)
	b.refuses(replica.KindAborted, replica.Import{Cell: sharedCell, Items: transferOf(0, write).Items})
}
