package ordered

import (
	"slices"

	"github.com/ringd/ringd/internal/format/scanpage"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// Query selects the keys of a Listing.
type Query struct {
	Type   replica.BucketType
	Bucket string
	Keys   replica.KeyRange
	// Index, if not empty, names a secondary index. The Listing then returns the entries that match the
	// fields Leading and Where, in index order. Where applies to the last field of a compound index.
	Index   string
	Leading term.Leading
	Where   term.Union
	Reverse bool
	// Values requests the values along with the keys. It does not apply to CRDT bucket types.
	Values bool
}

// Partitions returns the partitions that may have keys of q, in ascending order.
func Partitions(r *ring.Ring, q Query) []ring.PartitionID {
	collection := ring.Collection(q.Keys.From, q.Type.Separator)
	if collection != q.Keys.From && replica.PrefixRange(collection+q.Type.Separator).Intersect(q.Keys) == q.Keys {
		return []ring.PartitionID{q.Type.Partition(r, q.Bucket, q.Keys.From)}
	}
	all := make([]ring.PartitionID, r.Partitions())
	for i := range all {
		all[i] = ring.PartitionID(i)
	}
	return all
}

// RecordsOf returns the range of record names under which the given key is stored. A CRDT has one
// record for each of its parts.
func (q *Query) RecordsOf(key string) replica.KeyRange {
	if q.Type.Data.Kind == crdt.None {
		return scanpage.Only(key)
	}
	return replica.PrefixRange(string(crdt.AppendObject(nil, key)))
}

// spans returns the ranges of record names that q covers, in listing order. There is at least one.
func (q *Query) spans() (spans []replica.KeyRange) {
	if q.Index == "" {
		names := replica.KeyRange{From: q.RecordsOf(q.Keys.From).From}
		if q.Keys.To != "" {
			names.To = q.RecordsOf(q.Keys.To).From
		}
		return []replica.KeyRange{names}
	}
	for _, part := range q.Where.Split() {
		spans = append(spans, q.Leading.Entries(part[0].Entries()))
	}
	if q.Reverse {
		slices.Reverse(spans)
	}
	return spans
}
