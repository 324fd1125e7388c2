package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/memberindex"
)

// newOwnerWithSilentLoss returns an owner that has seen the write foreign(1) of the key k, and lost it.
func newOwnerWithSilentLoss(t *testing.T) *bench {
	b := newOwner(t)
	b.do(replicated("k", "old", foreign(1)))
	b.exchanged(covering(foreign(1)), other)
	b.loseSilently(keyNamed("k"))
	return b
}

func TestStoreThatFindsALossMergesNoneOfItsObjects(t *testing.T) {
	b := newOwnerWithSilentLoss(t)
	b.refuses(replica.KindOverloaded, storeBoth(replicated("j", "v", foreign(3)), withSiblings()))
	b.shows(get("j"), "none")
}

// The other site would delete its copy of the lost key.
func TestComparisonWithASiteFindsASilentLoss(t *testing.T) {
	b := newOwnerWithSilentLoss(t)
	b.config.BucketTypes["default"] = replica.BucketType{N: 3, Sharing: replica.Sharing{ID: 1, Seed: 1}}
	b.install()
	theirs := []replica.Entry{{Key: keyNamed("k"), Version: 1}}
	b.refuses(replica.KindOverloaded,
		replica.ExportRange{Cell: sharedCell, From: keyNamed("a"), To: keyNamed("z"), Theirs: theirs, BytesMax: 999})
}

// Without a counter's tombstone, the amount that it has removed would count again.
func TestMergeVerifiesBeforeItDropsACountersTombstone(t *testing.T) {
	storeBeside := func(meta ...causal.Meta) replica.Store {
		m := replicated("k", "new", foreign(2))
		tombstone := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: foreign(1), Tombstone: true, Meta: meta})
		value, _ := causal.DecodeObject(m.Object)
		m.Object = causal.AppendObject(nil, causal.Merge(tombstone, value))
		return m
	}
	newOwnerWithSilentLoss(t).do(storeBeside())
	newOwnerWithSilentLoss(t).refuses(replica.KindOverloaded, storeBeside(causal.Meta{Key: "a", Value: "Ag"}))
}

// The sites that mirror the type would take the lost keys for deleted ones.
func TestSoleOwnerOfASharedStrictTypeWaitsForAnOperator(t *testing.T) {
	for want, sharing := range map[replica.Loss]replica.Sharing{replica.LossNone: {}, replica.LossStuck: {ID: 1, Seed: 1}} {
		b := newOwner(t)
		b.config.BucketTypes["strict"] = replica.BucketType{N: 1, Linearizable: true, Sharing: sharing}
		b.lose()
		b.exchanged(nil, other, third)
		b.answers(replica.LossStatus{}, replica.LossAnswer{Loss: want})
	}
}

// newOwnerWithSuspects returns an owner whose keys k and l lie in a lost range.
func newOwnerWithSuspects(t *testing.T) *bench { return newOwner(t).withSuspects() }

func (b *bench) withSuspects() *bench {
	b.do(replicated("k", "old", foreign(1)))
	b.do(replicated("l", "v", foreign(3)))
	b.loseRanges(fromKToM())
	return b
}

var outdatedK = replica.Suspects{Keys: []replica.Key{keyNamed("k")}, Verdicts: []replica.Verdict{replica.VerdictOutdated}}

func TestNeitherOwnersNorAnOperatorEndALossWithSuspects(t *testing.T) {
	b := newOwnerWithSuspects(t)
	b.exchanged(nil, other, third)
	b.do(replica.AcceptLoss{})
	b.refuses(replica.KindUnavailable, get("k"))
}

func TestRepeatedVerdictSparesALaterWrite(t *testing.T) {
	b := newOwnerWithSuspects(t)
	b.do(outdatedK)
	b.do(replicated("k", "new", foreign(2)))
	b.do(outdatedK)
	b.do(replica.Suspects{Keys: []replica.Key{keyNamed("l")}, Verdicts: []replica.Verdict{replica.VerdictKeep}})
	b.exchanged(nil, other, third)
	b.shows(get("k"), "[new]")
}

// A handoff has delivered the suspect's write again. It must not count as merged once the suspect is removed.
func TestRemovedSuspectIsNotTakenForDeleted(t *testing.T) {
	b := newOwnerWithSuspects(t)
	incarnation := b.status().Incarnation
	b.do(replicated("k", "old", foreign(1)))
	b.do(outdatedK)
	b.refuses(replica.KindAborted, replica.AddSeen{From: other, Incarnation: incarnation, Seen: covering(foreign(1))})
}

// Empty trees would let anti-entropy pass on the seen vector without the surviving objects.
func TestSparseTreesAreBuiltFromTheObjectsThatSurviveALoss(t *testing.T) {
	b := newOwner(t)
	b.do(set("k", "v"))
	roots := b.do(replica.BeginSession{}).(replica.StatusAnswer).Roots
	b.restart()
	b.lose()
	b.do(replica.LossStatus{HasTrees: true})
	b.equal("roots", b.do(replica.BeginSession{}).(replica.StatusAnswer).Roots, roots)
	b.equal("trees", b.machine.CheckTrees(b.disk), nil)
}

func TestIndexThatLacksAnEntryStaysUnbuiltAfterACrash(t *testing.T) {
	b := newOrderedOwner(t)
	entry := b.indexEntries()[3]
	b.tamper(func(changes *storage.Batch) { changes.Delete(entry) })
	b.do(replica.CheckTree{Limit: 9, SkipsEntries: true})
	b.crash()
	b.refuses(replica.KindUnavailable, probeKeys, cityQuery)
	b.equal("entries", b.settleIndexes(), 4)
}

// An older release may have discarded the block with the latest status, and so uncovered an earlier one.
func TestOutdatedIndexStatusRevivesNoLaterGeneration(t *testing.T) {
	b := newOrderedOwner(t)
	outdated, err := b.disk.Get(memberindex.StatusKey(partition))
	b.equal("reading the status", err, nil)
	b.tamper(func(changes *storage.Batch) { changes.Delete(metaKey("indexes")) })
	b.crash()
	b.settleIndexes()
	b.tamper(func(changes *storage.Batch) {
		changes.Set(memberindex.StatusKey(partition), outdated)
		changes.Delete(metaKey("indexes"))
		changes.Delete(diskKey(keyNamed("people/a")))
	})
	b.actors += 100
	b.crash()
	b.workOff(replica.BuildIndexes{})
	b.equal("check", b.machine.CheckIndexes(b.disk), nil)
}

func TestLostIndexStatusLeavesNoLocalEntries(t *testing.T) {
	for name, lose := range map[string]func(b *bench){
		"it is corrupt, and the index is removed": func(b *bench) {
			b.corrupt(metaKey("indexes"))
			b.config.BucketTypes["people"] = replica.BucketType{N: 3}
		},
		"it is missing, and so are the objects": func(b *bench) {
			b.tamper(func(changes *storage.Batch) {
				changes.Delete(metaKey("indexes"))
				changes.Delete(diskKey(keyNamed("people/a")))
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newOwner(t).withIndex()
			b.do(set("people/a", `{"city":"Bern"}`))
			b.equal("local entries before the loss", b.localEntries(), 1)
			lose(b)
			b.crash()
			b.workOff(replica.BuildIndexes{})
			b.equal("local entries", b.localEntries(), 0)
		})
	}
}
