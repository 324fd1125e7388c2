package vnode_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// loseSilently removes the record of k, and restarts the vnode.
func (b *bench) loseSilently(k replica.Key) {
	b.tamper(func(changes *storage.Batch) { changes.Delete(diskKey(k)) })
	b.crash()
}

// withSiblings returns a Store of the key k with the values "old" and "new".
func withSiblings() replica.Store {
	m := replicated("k", "old", foreign(1))
	old, _ := causal.DecodeObject(m.Object)
	added, _ := causal.DecodeObject(replicated("k", "new", foreign(2)).Object)
	m.Object = causal.AppendObject(nil, causal.Merge(old, added))
	return m
}

func verifiedGet(key string) replica.Read {
	m := get(key)
	m.Verified = true
	return m
}

// Each of these requests would turn the lost value into a deleted one. It finds the loss instead.
func TestRequestsFindASilentLoss(t *testing.T) {
	afterRead := set("k", "mine")
	afterRead.Known = withSiblings().Object
	for _, m := range []replica.Message{
		withSiblings(), transferOf(0, withSiblings()), storeBoth(replicated("j", "v", foreign(3)), withSiblings()),
		afterRead, verifiedGet("k"),
		replica.Parts{Key: keyNamed("k"), Verified: true},
		replica.Range{Type: "default", Bucket: "b", Verified: true},
	} {
		b := newOwner(t)
		b.do(replicated("k", "old", foreign(1)))
		b.exchanged(covering(foreign(1)), other)
		b.loseSilently(keyNamed("k"))
		b.refuses(replica.KindOverloaded, m)
		b.do(withSiblings())
		b.equal(fmt.Sprintf("siblings after %T", m), len(object(t, b.do(get("k"))).Siblings), 2)
	}
}

// A value that is really deleted costs one scan after a start, and none while the vnode remembers the drop.
func TestDroppedValueStaysDropped(t *testing.T) {
	for restarts := range 2 {
		b := newOwner(t)
		b.do(replicated("k", "old", foreign(1)))
		b.do(replicated("kept", "v", foreign(3)))
		b.exchanged(covering(foreign(1)), other)
		b.do(replica.DropBucket{From: keyNamed(""), Cut: covering(foreign(1))})
		for range restarts {
			b.restart()
		}
		b.do(withSiblings())
		b.shows(verifiedGet("k"), "[new]")
		b.noticed(vnode.NoticeScanned, restarts)
	}
}

func TestLongVerificationEndsInTheBackground(t *testing.T) {
	b := newOwner(t)
	b.config.AnswerEntries = 1
	b.restart()
	for i := range 40 {
		b.do(set(fmt.Sprint(i), "v"))
	}
	b.refuses(replica.KindOverloaded, verifiedGet("0"))
	b.noticed(vnode.NoticeUnverified, 1)
	b.refuses(replica.KindOverloaded, replica.VerifyRecords{})
	b.do(replica.VerifyRecords{})
	b.shows(verifiedGet("0"), "[v]")
}

// A disk loses a batch with a record and the roots, but keeps the later batch with the seen vector.
func TestLostBatchBeforeTheSeenVector(t *testing.T) {
	b := newOwner(t)
	b.do(replicated("kept", "v", foreign(3)))
	b.restart()
	oldRoots, _ := b.disk.Get(metaKey("roots"))
	b.do(replicated("k", "old", foreign(1)))
	b.tamper(func(changes *storage.Batch) { changes.Set(metaKey("roots"), oldRoots) })
	b.exchanged(covering(foreign(1)), other)
	b.loseSilently(keyNamed("k"))
	b.refuses(replica.KindOverloaded, verifiedGet("k"))
	b.equal("seen", len(b.status().Seen), 0)
}

// The removal of tombstones must not make the Merkle tree agree with a loss.
func TestReapFindsALostRecord(t *testing.T) {
	b := newOwner(t)
	b.do(replicated("gone", "", foreign(2), foreign(1)))
	b.loseSilently(keyNamed("gone"))
	b.refuses(replica.KindAborted, replica.Reap{Limit: 9})
	b.noticed(vnode.NoticeReadFailed, 1)
}

// A sum replaces all older increments, also those that the disk has lost.
func TestFoldingWaitsForAComparisonOrTheVerification(t *testing.T) {
	for _, isCompared := range []bool{false, true} {
		b := newOwner(t)
		b.config.BucketTypes["counters"] = replica.BucketType{N: 3, Data: replica.DataType{Kind: crdt.Counter}}
		b.restart()
		b.count(b.now.Add(time.Second))
		b.count(b.now.Add(2 * time.Second))
		b.now = b.now.Add(3 * window)
		for _, id := range []ring.MemberID{other, third} {
			b.do(replica.AddSeen{From: id, Incarnation: b.status().Incarnation, Complete: true, Closed: b.now.Add(-window).UnixMilli()})
		}
		uncompared := b.do(replica.Reap{Limit: 9}).(replica.ReapAnswer).Uncompared.Keys
		b.equal("counters to compare", len(uncompared), 1)
		_, _, isFolded, _ := b.counted()
		b.equal("folded at first", isFolded, false)
		if isCompared {
			for _, isDone := range []bool{false, true} {
				b.equal("done", b.do(replica.FoldCounter{Counter: uncompared[0]}).(replica.ReapAnswer).Done, isDone)
			}
		} else {
			b.do(replica.VerifyRecords{})
			b.do(replica.Reap{Limit: 9})
		}
		_, _, isFolded, _ = b.counted()
		b.equal("folded", isFolded, true)
		b.noticed(vnode.NoticeUnverified, 0)
	}
}

func TestFoldingEndsWhereTheComparisonDid(t *testing.T) {
	b := newOwner(t)
	b.config.BucketTypes["counters"] = replica.BucketType{N: 3, Data: replica.DataType{Kind: crdt.Counter}}
	first, second := b.now.Add(time.Second), b.now.Add(2*time.Second)
	b.restart()
	b.count(first)
	b.count(second)
	b.now = b.now.Add(3 * window)
	b.exchanged(nil, other, third)
	list := b.do(replica.Reap{Limit: 9}).(replica.ReapAnswer).Uncompared
	if list.UpTo.Before(second) || list.UpTo.After(b.now.Add(-window)) {
		t.Errorf("increments up to %v are to be compared, at %v", list.UpTo, b.now)
	}
	hasFolded := func(upTo time.Time) bool {
		return !b.do(replica.FoldCounter{Counter: list.Keys[0], UpTo: upTo}).(replica.ReapAnswer).Done
	}
	b.equal("folds", []bool{hasFolded(first), hasFolded(first), hasFolded(second)}, "[true false true]")
}

// A campaign meets a strict key's value, and an owner that seems to have forgotten the key.
func TestCampaignDoubtsAForgottenKey(t *testing.T) {
	const ballot, merged = causal.Ballot(1<<20 + 1), causal.Ballot(1<<21 - 1)
	k := keyNamed("strict/k")
	state := causal.Sibling{Dot: ballot.Dot(3), State: &causal.State{Version: ballot, Voted: true}}
	value := causal.Object{Context: causal.Ballots{Accepted: ballot}.Vector(3), Siblings: []causal.Sibling{state}}
	forgotten := causal.Object{Context: causal.Ballots{Accepted: merged}.Vector(3)}
	confirm := replica.Write{Key: k, Confirm: true}
	for _, m := range []replica.Message{
		replica.Propose{Write: confirm, Latest: value}, replica.Prepare{Key: k, Ballot: 1 << 22, Verified: true},
	} {
		b := newOwner(t)
		b.config.BucketTypes["strict"] = replica.BucketType{N: 3, Linearizable: true}
		b.restart()
		b.do(replica.Accept{Key: k, Object: causal.AppendObject(nil, value)})
		b.exchanged(forgotten.Context, other)
		_, isDisputed := b.do(replica.Propose{Write: confirm, Latest: forgotten}).(replica.Disputed)
		b.equal("another owner's word is disputed", isDisputed, true)
		b.loseSilently(k)
		b.refuses(replica.KindOverloaded, m)
		b.equal("incomplete", b.status().Incomplete, true)
	}
}
