package counters

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/records"
)

// A read of a counter asks only for its latest increments, and for the subtotal of all (see
// replica.Parts.Latest). The subtotal comes from the counter's cached summary.

// Rebase makes the summary of k's counter fit the given sum of its old increments. What an increment
// contributes depends on whether the sum includes it. So after a change of the sum, Rebase reads the
// increments that are old enough for that.
func (cs *Counters) Rebase(k replica.Key, sum causal.Object) error {
	c, err := cs.summary(k)
	if err != nil {
		return err
	}
	var rebased crdt.Records
	if err := rebased.Add(sumName, sum.Siblings); err != nil {
		return err
	}
	upTo := max(c.records.FoldedUpTo(), rebased.FoldedUpTo())
	firstLater := Of(k)
	firstLater.Key += string(crdt.Record(causal.NewRequestID(time.UnixMilli(upTo+1), [10]byte{})).Append(nil))
	lower, _ := cs.incrementsRange(Of(k))
	err = cs.scanRange(lower, records.DataKey(cs.batch.ID, firstLater), func(name string, o causal.Object) (bool, error) {
		if err := c.records.Subtract(name, o.Siblings); err != nil {
			return false, err
		}
		return true, rebased.Add(name, o.Siblings)
	})
	if err != nil {
		return err
	}
	rebased.AddSubtotal(c.records.Subtotal())
	c.records = rebased
	c.sumDigest = sum.Digest()
	cs.summaries[Of(k)] = c
	return nil
}

// IsBasedOn reports whether the summary of k's counter is cached, and fits the given sum.
func (cs *Counters) IsBasedOn(k replica.Key, sum causal.Object) bool {
	c, ok := cs.summaries[Of(k)]
	return ok && c.sumDigest == sum.Digest()
}

// Abridge takes the last parts of k's counter, and returns the parts for an answer to
// replica.Parts.Latest: the ordinary increments, the sum, and the exactly-once increments among the
// given parts. It also returns the subtotal of all increments, or nil if none is left out.
// IsBasedOn has to be true for the stored sum.
func (cs *Counters) Abridge(
	k replica.Key, last []records.ScannedObject,
) (parts []records.ScannedObject, _ *crdt.Subtotal, _ error) {
	counter, sumKey := Of(k), SumKey(k)
	for _, k := range []replica.Key{counter, sumKey} {
		s, err := cs.batch.Load(k)
		if err != nil {
			return nil, nil, err
		}
		if len(s.Encoded) > 0 {
			parts = append(parts, records.ScannedObject{StoredObject: s})
		}
	}
	increments := slices.DeleteFunc(last, func(s records.ScannedObject) bool { return s.Key.Key <= sumKey.Key })
	parts = append(parts, increments...)
	if len(increments) < len(last) {
		return parts, nil, nil
	}
	summary := cs.summaries[counter]
	return parts, new(summary.records.Subtotal()), nil
}
