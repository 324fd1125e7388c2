package vnode_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// The keys of a new type are safe from late messages of the deleted one, and from a cluster state that goes back.
func TestNameOfADeletedTypeIsUsedAgain(t *testing.T) {
	b := newOwner(t).withIndex()
	objects := func() int {
		keys, _ := b.records(storage.DataRange(uint32(partition)))
		return len(keys)
	}
	deleteType := func() {
		delete(b.config.BucketTypes, "people")
		b.config.DeletedTypes = map[string]replica.DeletedType{"people": {Number: 7, Class: 3, Holders: []ring.MemberID{self}}}
		b.restart()
		for isDone := false; !isDone; {
			isDone = b.do(replica.ClearType{Name: "people", Number: 7}).(replica.WorkAnswer).Done
		}
	}
	reuseIn := func(epoch ring.Epoch) {
		b.config.DeletedTypes = map[string]replica.DeletedType{"people": {Number: 7, Class: 3, ReusedIn: epoch}}
		b.withIndex()
	}
	old, sent := replicated("people/old", "v", foreign(1)), b.config.Ring.Epoch()
	b.do(old)
	deleteType()
	b.equal("objects after the deletion", objects(), 0)
	reuseIn(ring.Epoch{Generation: sent.Generation, Number: sent.Number + 1})
	b.refuses(replica.KindUnavailable, old, transferOf(0, old))
	reuseIn(sent)
	b.do(replicated("people/new", "v", foreign(2)))
	deleteType()
	b.equal("objects after the same deletion", objects(), 1)
	b.corrupt(metaKey("cleared.people"))
	deleteType()
	b.equal("objects after a deletion that finds a damaged mark", objects(), 0)
}

func TestClosedTypeIsOnlyListed(t *testing.T) {
	b := newOwner(t).withIndex()
	b.do(replicated("people/early", "v", foreign(1)))
	b.config.ClosedTypes = map[string]uint64{"people": 7}
	b.restart()
	late := replicated("people/late", "v", foreign(2))
	b.refuses(replica.KindUnavailable, late, transferOf(0, late))
	listed := b.do(replica.List{Type: "people", Buckets: true, Limit: 1}).(replica.ListAnswer)
	b.equal("buckets", len(listed.Entries), 1)
}

// A lost block uncovers an object of a deleted type, which no seen covers. It goes, and an object of the next type stays.
func TestLostBlockUncoversADeletedType(t *testing.T) {
	for isReused, want := range map[bool]int{false: 0, true: 1} {
		b := newOwner(t).withIndex()
		lower, upper := storage.DataRange(uint32(partition))
		old := replicated("people/old", "v", foreign(1))
		b.do(old)
		stored, _ := b.records(lower, upper)
		delete(b.config.BucketTypes, "people")
		b.config.DeletedTypes = map[string]replica.DeletedType{"people": {Number: 7, Class: 3, Holders: []ring.MemberID{self}}}
		b.restart()
		for isDone := false; !isDone; {
			isDone = b.do(replica.ClearType{Name: "people", Number: 7}).(replica.WorkAnswer).Done
		}
		if isReused {
			b.withIndex().do(replicated("people/new", "v", foreign(2)))
		}
		b.tamper(func(batch *storage.Batch) { batch.Set(stored[0], old.Object) })
		b.tamper(func(batch *storage.Batch) {
			err := vnode.LoseRanges(batch, b.disk, partition, self, b.config.Installed, []storage.Range{{Lower: lower, Upper: upper}})
			b.equal("error", err, nil)
		})
		left, _ := b.records(lower, upper)
		b.equal("objects", len(left), want)
	}
}

func TestVersionsOfADeletedTypeOutlastACrash(t *testing.T) {
	b := newStrictOwner(t, self, other, third)
	version := uint64(b.lead(proposal("v")).Version)
	delete(b.config.BucketTypes, "strict")
	b.config.DeletedTypes = map[string]replica.DeletedType{"strict": {Number: 7, Class: 3, Holders: []ring.MemberID{self}}}
	b.restart()
	for range 3 { // a page with the key, the last page, and a repeated request
		answer := b.do(replica.ClearType{Name: "strict", Number: 7}).(replica.WorkAnswer)
		b.equal("the floor is above the version", answer.VersionFloor > version, true)
		b.crash()
	}
}

// The strict keys of the next type have the same ballots as the uncovered one.
func TestLostBlockUncoversADeletedStrictType(t *testing.T) {
	b := newStrictOwner(t, self)
	old := b.lead(proposal("old")).Object
	strict := b.config.BucketTypes["strict"]
	delete(b.config.BucketTypes, "strict")
	b.config.DeletedTypes = map[string]replica.DeletedType{"strict": {Number: 7, Class: 1, Holders: []ring.MemberID{self}}}
	b.restart()
	for isDone := false; !isDone; {
		isDone = b.do(replica.ClearType{Name: "strict", Number: 7}).(replica.WorkAnswer).Done
	}
	b.config.BucketTypes["strict"] = strict
	b.restart()
	next, err := causal.DecodeObject(old)
	b.equal("error", err, nil)
	next.State().Time++
	nextKey := diskKey(keyNamed("strict/next"))
	b.tamper(func(batch *storage.Batch) {
		batch.Set(diskKey(strictKey), old)
		batch.Set(nextKey, causal.AppendObject(nil, next))
	})
	lower, upper := storage.DataRange(uint32(partition))
	b.tamper(func(batch *storage.Batch) {
		err := vnode.LoseRanges(batch, b.disk, partition, self, b.config.Installed, []storage.Range{{Lower: lower, Upper: upper}})
		b.equal("error", err, nil)
	})
	left, _ := b.records(lower, upper)
	b.equal("objects", left, [][]byte{nextKey})
}
