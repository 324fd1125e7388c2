package records

import (
	"cmp"
	"math/big"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// ownersMajority makes a request wait for a majority of the owners, whatever the defaults of the bucket type are.
var ownersMajority = replica.Options{
	R: replica.Quorum, W: replica.Quorum, PR: replica.None, PW: replica.None,
	Sloppy: replica.Off, Timeout: replica.DefaultTimeout,
}

// shownValues returns the values that a read of o shows, oldest first.
func shownValues(t replica.BucketType, o causal.Object, now int64) []causal.Sibling {
	shown := t.Shown(o, now).WithoutTombstones()
	return slices.SortedStableFunc(slices.Values(shown.Siblings), func(a, b causal.Sibling) int {
		return cmp.Compare(a.Time, b.Time)
	})
}

// valuesRecord returns a backup record that holds the given plain values. Its Key is not set.
func valuesRecord(values []causal.Sibling) *ringdv1.Record {
	r := new(ringdv1.Record)
	for _, v := range values {
		r.Siblings = append(r.Siblings, &ringdv1.Sibling{
			Value:        v.Value,
			ContentType:  v.ContentType,
			Metadata:     checks.MetaTo(v.Meta),
			ExpiryUnixMs: v.Expiry,
		})
	}
	return r
}

// entryRecord returns the backup record for one part of a CRDT, which must be live at the given
// time. The record's Key is not set.
func entryRecord(data replica.DataType, part quorum.Part, now int64) (*ringdv1.Record, error) {
	e, err := keyio.EntryOf(data, part, now)
	if err != nil {
		return nil, err
	}
	r := &ringdv1.Record{Entry: e, ExpiryUnixMs: new(part.Object.PartExpiry())}
	if data.Kind == crdt.HyperLogLog {
		r.Sketch, err = crdt.JoinedSketch(data.Precision, part.Object.Current(now).Siblings)
	}
	return r, err
}

// counterRecord returns the record of a whole counter, without its key. It is nil if the counter has no value.
func counterRecord(read *quorum.CounterRead, now int64) (r *ringdv1.Record, err error) {
	switch {
	case read.Plain != nil:
		if r, err = entryRecord(replica.DataType{Kind: crdt.Counter}, *read.Plain, now); err != nil {
			return nil, err
		}
	case read.Records.Empty():
		return nil, nil
	default:
		r = &ringdv1.Record{Entry: new(ringdv1.Entry)}
	}
	if !read.Records.Empty() {
		r.ExpiryUnixMs = new(int64) // exactly-once increments never expire
	}
	keyio.SetCounter(r.Entry, new(big.Int).Add(read.Records.Total(), keyio.CounterOf(r.Entry)))
	return r, nil
}
