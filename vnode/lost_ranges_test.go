package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// fromKToM is the range of the store that has the keys k and l.
func fromKToM() storage.Range {
	return storage.Range{Lower: diskKey(keyNamed("k")), Upper: diskKey(keyNamed("m"))}
}

// loseRanges restarts the member as one whose store has lost changes in the given ranges.
func (b *bench) loseRanges(lost ...storage.Range) {
	b.tamper(func(changes *storage.Batch) {
		b.equal("LoseRanges", vnode.LoseRanges(changes, b.disk, partition, self, b.config.Installed, lost), nil)
		b.keepDense(changes)
	})
	b.crash()
}

func TestFormerSeenVectorCountsOnlyWhereNothingIsLost(t *testing.T) {
	metadata := storage.Range{Lower: metaKey("seen"), Upper: storage.Successor(metaKey("seen"))}
	for name, c := range map[string]struct {
		lost     []storage.Range
		key      string
		isStored bool
	}{
		"another key":             {[]storage.Range{fromKToM()}, "j", false},
		"a lost key":              {[]storage.Range{fromKToM()}, "k", true},
		"the vector is uncovered": {[]storage.Range{fromKToM(), metadata}, "j", true},
	} {
		b := newOwner(t)
		b.exchanged(covering(foreign(1)), other)
		b.restart()
		b.loseRanges(c.lost...)
		b.equal(name, b.do(replicated(c.key, "v", foreign(1))).(replica.StoreAnswer).Changed, c.isStored)
	}
}

func TestLossThatNeedsAnOperatorOutlastsARestart(t *testing.T) {
	for name, event := range map[string]func(*bench){
		"a suspect has no verdict": func(b *bench) {
			b.do(replica.Suspects{
				Keys:     []replica.Key{keyNamed("k"), keyNamed("l")},
				Verdicts: []replica.Verdict{replica.VerdictUnknown, replica.VerdictKeep},
			})
		},
		"the record of the lost ranges is corrupt": func(b *bench) { b.corrupt(metaKey("incomplete")) },
	} {
		b := newOwnerWithSuspects(t)
		event(b)
		b.crash()
		b.exchanged(nil, other, third)
		b.equal(name, b.do(replica.LossStatus{}).(replica.LossAnswer).Loss, replica.LossStuck)
	}
}

func TestSoleOwnerThatFindsASharedStrictKeyLostWaitsForAnOperator(t *testing.T) {
	for _, isSparse := range []bool{false, true} {
		b := newStrictOwner(t, self)
		b.shareStrict(replica.Sharing{ID: 1})
		var check replica.Message = replica.VerifyRecords{}
		if !isSparse {
			b.withDenseTrees()
			check = replica.CheckHashes{Class: 1, Range: replica.LeafRange{To: 4}}
		}
		b.lead(proposal("v"))
		b.loseSilently(strictKey)
		b.send(check)
		b.equal("incomplete", b.status().Incomplete, true)
	}
}

// Anti-entropy would take the cached record for a stored one, and not repair it.
func TestLostRecordLeavesTheCache(t *testing.T) {
	b := newOwner(t)
	b.config.CacheBytes = 1 << 20
	b.restart()
	b.do(set("k", "v"))
	b.restart()
	b.shows(get("k"), "[v]")
	b.tamper(func(changes *storage.Batch) { changes.Delete(diskKey(keyNamed("k"))) })
	b.refuses(replica.KindOverloaded, replica.VerifyRecords{})
	b.shows(get("k"), "none")
}
