package records_test

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/parttest"
	"github.com/ringd/ringd/vnode/internal/records"
)

func TestCollectReturnsPagesAndReportsDamage(t *testing.T) {
	v := parttest.New(t)
	v.Put("a", "1")
	v.Put("c", "3")
	v.Commit()
	v.Batch.Set(v.Batch.DiskKey(parttest.Key("b")), []byte("garbage"))
	lower, upper := v.Batch.After(false, replica.Key{})
	page, isAll, err := v.Batch.Collect(lower, upper, 2, false)
	v.Must(err)
	v.Equal("first page", []any{len(page), isAll, page[0].Err, records.IsCorrupt(page[1].Err)}, "[2 false <nil> true]")
	v.Equal("reports", v.Events[records.Damaged], 1)

	lower, upper = v.Batch.After(true, page[1].Key)
	page, isAll, err = v.Batch.Collect(lower, upper, 2, false)
	v.Must(err)
	v.Equal("last page", []any{len(page), isAll, page[0].Key.Key}, "[1 true c]")
}

func TestValueThatIsStoredApartIsChecked(t *testing.T) {
	v, k := parttest.New(t), parttest.Key("k")
	s := causal.Sibling{Dot: causal.Dot{Actor: 7, Counter: 1}, Apart: true, ValueSize: 2}
	o := causal.Object{Siblings: []causal.Sibling{s}}
	isCorrupt := func() bool {
		_, err := v.Batch.WithValues(k, o)
		return records.IsCorrupt(err)
	}
	store := func(record []byte) { v.Batch.Set(records.ValueKey(v.Batch.ID, k, s.Dot), record) }
	v.Equal("missing", isCorrupt(), true)
	store(records.Seal([]byte{records.Version, 'a'}))
	v.Equal("too short", isCorrupt(), true)
	store([]byte{records.Version, 'a', 'b', 0, 0, 0, 0})
	v.Equal("wrong checksum", isCorrupt(), true)

	store(records.Seal([]byte{records.Version, 'a', 'b'}))
	whole, err := v.Batch.WithValues(k, o)
	v.Must(err)
	v.Equal("value", string(whole.Siblings[0].Value), "ab")
}
