package vnode_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
)

// withIndex gives the bench the bucket type "people", with the index "city".
func (b *bench) withIndex() *bench {
	b.config.BucketTypes["people"] = replica.BucketType{N: 3, Indexes: "city", Separator: "/"} // with a local copy
	b.restart()
	return b
}

func TestCrashWhileIndexedObjectsArrive(t *testing.T) {
	b := newOutsider(t).withIndex()
	b.plan(replica.Move{Number: 5, From: other, To: self})
	b.do(sentBy{other, replica.BeginMove{Move: 5}})
	b.crashWithin(sentBy{other, transferOf(5, replicated("people/a", `{"city":"Bern"}`, foreign(1)))}, 1)
	b.do(sentBy{other, replica.Status{}})
	entries, _ := b.records(storage.TermsRange(uint32(partition)))
	b.equal("entries", len(entries), 1)
}

// An index with a wrong entry, or with a damaged status, answers no query until it is built anew.
func TestIndexHeals(t *testing.T) {
	k, id := keyNamed("people/a"), uint32(partition)
	for name, harm := range map[string]func(*bench){
		"wrong entry": func(b *bench) {
			b.tamper(func(changes *storage.Batch) {
				changes.Set(storage.AppendTermKey(nil, id, []byte(k.Type), []byte("city"), []byte(k.Bucket), []byte("tOslo\x00\x01a")), nil)
			})
		},
		"damaged status": func(b *bench) { b.corrupt(storage.AppendPartitionMetaKey(nil, id, "indexes")) },
	} {
		b := newOwner(t).withIndex()
		b.do(replicated("people/a", `{"city":"Bern"}`, foreign(1)))
		harm(b)
		b.restart()
		query := replica.Range{Type: k.Type, Bucket: k.Bucket, Index: "city", Limit: 9, BytesMax: 1 << 10}
		b.refuses(replica.KindUnavailable, query)
		built := b.do(replica.BuildIndexes{}).(replica.WorkAnswer)
		b.equal(name+": built, has read", []bool{built.Done, built.Bytes > 0}, "[true true]")
		b.equal(name+": entries", b.do(query).(replica.PartsAnswer).Names, []string{"tBern\x00\x01a"})
	}
}

// The terms of a damaged value can't be read, so its entries can't be removed one by one when it is overwritten.
func TestDamagedIndexedValueIsOverwritten(t *testing.T) {
	b, k := newOwner(t).withIndex(), keyNamed("people/a")
	person := func(city string) string { return fmt.Sprintf(`{"city":%q,"notes":"%*s"}`, city, len(largeValue), "") }
	b.do(replicated("people/a", person("Bern"), foreign(1)))
	b.corrupt(b.valueRecords("people/a")[0])
	b.restart()
	b.do(replicated("people/a", person("Oslo"), foreign(2), foreign(1)))
	b.do(replica.BuildIndexes{})
	query := replica.Range{Type: k.Type, Bucket: k.Bucket, Index: "city", Limit: 9, BytesMax: 1 << 10}
	b.equal("entries", b.do(query).(replica.PartsAnswer).Names, []string{"tOslo\x00\x01a"})
}
