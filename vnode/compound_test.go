package vnode_test

import (
	"flag"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

var indexedKeys = flag.Int("indexed-keys", 2000, "the most keys in TestPageOfACompoundIndexReadsOnlyItsMatches")

func (b *bench) indexPeopleBy(names ...string) {
	indexes, err := replica.NewIndexes(names...)
	if err != nil {
		b.t.Fatal(err)
	}
	b.config.BucketTypes["people"] = replica.BucketType{N: 3, Indexes: indexes}
	b.install()
}

func TestValueWithTwoListsRefusesQueriesUntilItIsReplaced(t *testing.T) {
	b := newOwner(t)
	b.indexPeopleBy()
	b.do(replicated("people/a", `{"city":["Bern","Oslo"],"age":1}`, foreign(1)))
	b.do(replicated("people/b", `{"city":["Bern","Oslo"],"age":[1,2]}`, foreign(2)))
	b.do(replicated("people/c", `{"city":"Bern"}`, foreign(3)))
	b.indexPeopleBy("city,age")
	b.equal("entries", b.settleIndexes(), 3)
	page := b.do(scanOf("people", "city,age")).(replica.MemberPage)
	b.equal("entries of the refused page", len(page.Entries), 0)
	b.equal("the refusal", page.Refused[0].Err.Kind, replica.KindPrecondition)
	b.do(replicated("people/b", `{"city":"Bern","age":[1,2,3]}`, foreign(4), foreign(2)))
	b.equal("entries after a new value", b.settleIndexes(), 5)
	b.equal("the page", summaryOf(b.do(scanOf("people", "city,age"))), "5 []")
}

// Only a write removes an expired sibling, so it may be stored for a long time.
func TestExpiredValueWithTwoListsRefusesNoQuery(t *testing.T) {
	const expiry = 1000
	b := newOwner(t)
	b.indexPeopleBy("city,age")
	lists := []byte(`{"city":["Bern","Oslo"],"age":[1,2]}`)
	o := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: foreign(1), Value: lists, ValueSize: len(lists), Expiry: expiry})
	b.do(replica.Store{Key: keyNamed("people/a"), Object: causal.AppendObject(nil, o)})
	b.do(replicated("people/a", `{"city":"Bern","age":1}`, foreign(2)))
	scan := scanOf("people", "city,age")
	leading, err := term.NewLeading("city,age", map[string][]byte{"city": []byte("Bern")})
	if err != nil {
		t.Fatal(err)
	}
	scan.Range.Keys = leading.Entries(term.Condition{}.Entries())
	scan.ExpiredBy = expiry - 1
	b.equal("entries before the expiry", len(b.do(scan).(replica.MemberPage).Entries), 0)
	scan.ExpiredBy = expiry
	b.equal("the page afterwards", summaryOf(b.do(scan)), "1 []")
	b.equal("a range of one partition", len(b.do(scan.Range).(replica.PartsAnswer).Names), 1)
}

// With -v, the test prints how many entries and records a page of 20 reads.
func TestPageOfACompoundIndexReadsOnlyItsMatches(t *testing.T) {
	b := newOwner(t)
	b.indexPeopleBy("n", "t,s,n")
	var reads atomic.Int64
	readsOfPage := func(index string, where map[string][]byte) int64 {
		leading, err := term.NewLeading(index, where)
		if err != nil {
			t.Fatal(err)
		}
		scan := scanOf("people", index)
		scan.Range.Keys = leading.Entries(term.Condition{}.Entries())
		scan.Range.Limit = 20
		scan.Range.Reverse = true
		b.disk.FailReads(func([]byte) bool { return reads.Add(1) < 0 }, nil) // only counts
		defer b.disk.FailReads(nil, nil)
		b.equal("the page of "+index, summaryOf(b.do(scan)), "20 []")
		return reads.Swap(0)
	}
	b.do(scanOf("people", "n")) // loads the vnodes
	stored := 0
	var first int64
	for _, keys := range []int{*indexedKeys / 10, *indexedKeys} {
		for ; stored < keys; stored++ {
			value := fmt.Sprintf(`{"t":"t%d","s":%d,"n":%d}`, stored%3, stored%2, stored)
			b.do(replicated(fmt.Sprint("people/", stored), value, causal.Dot{Actor: 1, Counter: uint64(stored + 1)}))
		}
		simple, compound := readsOfPage("n", nil), readsOfPage("t,s,n", map[string][]byte{"t": []byte("t1"), "s": []byte("0")})
		t.Logf("with %d keys, the simple index reads %d times, and the compound one %d times", keys, simple, compound)
		b.equal("reads of the compound index", compound, simple+1) // it also looks for a value that it can't list
		if first == 0 {
			first = compound
		}
		b.equal("reads with more keys", compound, first)
	}
}
