package counters

import (
	"math/big"
	"strings"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// A counter stores a sum of its ordinary increments, and one record for each exactly-once increment
// (crdt.Record). Old records are added up into a second sum ("folded", see fold.go). The
// coordinator refuses an increment that would overflow an int64. Usually it need not add up the
// records for that: a counter that stays within both bounds below can't overflow.
const (
	// incrementsMax bounds the sum of a counter's exactly-once increments, whether it is positive or negative.
	incrementsMax = 1 << 62
	// sumMax bounds the absolute value of the sum of a counter's ordinary increments. Above that
	// bound, the coordinator has to add up the exactly-once increments too, to rule out an
	// overflow.
	sumMax = 1 << 61
)

// Counters reads the exactly-once increments of a vnode's counters, and caches their summaries.
//
// Invariant: a cached summary describes the increments that are stored, including those in the open batch.
type Counters struct {
	view    *view.View
	batch   *records.Batch
	history *history.History // read-only
	// summaries has an entry for each counter that was written recently. It has at most summariesMax entries.
	summaries map[replica.Key]incrementSummary
}

const summariesMax = 10_000

// New returns the counters of the vnode that writes to b.
func New(v *view.View, b *records.Batch, h *history.History) *Counters {
	return &Counters{view: v, batch: b, history: h}
}

// Forget empties the cache of summaries.
func (cs *Counters) Forget() { cs.summaries = nil }

// Of returns the key prefix that k shares with all other records of the same counter.
func Of(k replica.Key) replica.Key {
	_, part, err := crdt.CutObject(k.Key)
	if err != nil {
		k.Key = crdt.Part{}.Name("") // a malformed name must not be the prefix of other counters
	}
	k.Key = strings.TrimSuffix(k.Key, part)
	return k
}

// SumKey returns the key under which k's counter stores the sum of its old exactly-once increments (see fold.go).
func SumKey(k replica.Key) replica.Key {
	folded := Of(k)
	folded.Key += sumName
	return folded
}

// sumName is the name of that sum within its counter.
var sumName = string(crdt.Folded().Append(nil))

// incrementSummary summarizes those exactly-once increments of a counter that still have their own records.
type incrementSummary struct {
	increments int
	// units is an upper bound for the sum of the increments' absolute values, in units of 2^unitBits.
	units uint64
	// records adds the increments up, beside the sum that has the digest sumDigest. That may no longer
	// be the stored sum: see Rebase.
	records   crdt.Records
	sumDigest uint64
}

// unitBits is large enough that incrementSummary.units stays far below 2^64, even if a counter has
// the most increments allowed (once_records_max) and each has the largest amount (crdt.DeltaMax).
const unitBits = 20

// with returns c with the increment o added, which has the given name within its counter. If isAdded
// is false, it takes o out instead.
func (c incrementSummary) with(name string, o causal.Object, isAdded bool) (incrementSummary, error) {
	delta, err := crdt.RecordAmount(o.Siblings)
	if err != nil {
		return c, err
	}
	units := uint64(max(delta, -delta))>>unitBits + 1
	if isAdded {
		c.increments++
		c.units += units
		err = c.records.Add(name, o.Siblings)
	} else {
		c.increments--
		c.units -= units
		err = c.records.Subtract(name, o.Siblings)
	}
	return c, err
}

// summary returns the summary of the counter that k is a part of. If none is cached, it reads all increments.
func (cs *Counters) summary(k replica.Key) (incrementSummary, error) {
	name := Of(k)
	if c, ok := cs.summaries[name]; ok {
		return c, nil
	}
	c := incrementSummary{sumDigest: causal.Object{}.Digest()}
	if err := cs.scanIncrements(name, func(part string, o causal.Object) (bool, error) {
		var err error
		c, err = c.with(part, o, true)
		return true, err
	}); err != nil {
		return incrementSummary{}, err
	}
	if cs.summaries == nil || len(cs.summaries) >= summariesMax {
		cs.summaries = make(map[replica.Key]incrementSummary)
	}
	cs.summaries[name] = c
	return c, nil
}

// HasSummary reports whether the summary of k's counter is cached, so that Increments reads nothing.
func (cs *Counters) HasSummary(k replica.Key) bool {
	_, ok := cs.summaries[Of(k)]
	return ok
}

// Increments returns how many exactly-once increments of k's counter still have their own records.
func (cs *Counters) Increments(k replica.Key) (int, error) {
	c, err := cs.summary(k)
	return c.increments, err
}

// Update adjusts the cached summary of a counter when the object of k changes. It does nothing
// unless k is an increment. The flag "was" says whether k had a record before the change, and the
// flag "is" whether it has one afterwards.
func (cs *Counters) Update(k replica.Key, before, after causal.Object, was, is bool) {
	if len(cs.summaries) == 0 || !cs.view.IsIncrement(k) {
		return
	}
	name := Of(k)
	c, ok := cs.summaries[name]
	if !ok {
		return
	}
	part := k.Key[len(name.Key):]
	var err error
	if was {
		c, err = c.with(part, before, false)
	}
	if is && err == nil {
		c, err = c.with(part, after, true)
	}
	cs.summaries[name] = c
	if err != nil {
		delete(cs.summaries, name) // the amount could not be read, so compute the summary anew when it is next needed
	}
}

// incrementsRange returns the range of storage keys that holds the exactly-once increments of the
// given counter.
func (cs *Counters) incrementsRange(counter replica.Key) (lower, upper []byte) {
	_, upper = storage.ObjectsRange(uint32(cs.batch.ID), []byte(counter.Type),
		[]byte(counter.Bucket), append([]byte(counter.Key), crdt.RecordPrefix...))
	return storage.Successor(records.DataKey(cs.batch.ID, SumKey(counter))), upper
}

// scanIncrements calls yield for each increment of a counter that still has its own record, in key
// order, until yield returns false or an error.
func (cs *Counters) scanIncrements(
	counter replica.Key, yield func(name string, o causal.Object) (bool, error),
) error {
	lower, upper := cs.incrementsRange(counter)
	return cs.scanRange(lower, upper, yield)
}

// scanRange is like scanIncrements, for a range of storage keys.
func (cs *Counters) scanRange(lower, upper []byte, yield func(name string, o causal.Object) (bool, error)) error {
	var bad error
	err := records.ScanObjects(cs.batch.Scan, lower, upper, func(k replica.Key, encoded []byte) bool {
		_, name, err := crdt.CutObject(k.Key)
		var o causal.Object
		if err == nil {
			o, err = causal.DecodeObject(encoded)
		}
		if err == nil {
			o, err = records.ReadValues(cs.batch, cs.batch.ID, k, o)
		}
		goesOn := false
		if err == nil {
			goesOn, err = yield(name, o)
		}
		bad = err
		return goesOn && err == nil
	})
	if err == nil {
		err = bad
	}
	return err
}

// CheckOverflow returns a *replica.Error if an increment would take a counter out of the range of an
// int64. Any other error comes from the disk. The first argument is the object that the increment w
// changes.
func (cs *Counters) CheckOverflow(before causal.Object, w replica.Write) error {
	isOnce := w.Once && cs.view.IsIncrement(w.Key)
	if w.Delete || (!isOnce && w.Change != crdt.Increment) {
		return nil
	}
	delta, err := crdt.DecodeDelta(w.Value)
	if err != nil {
		return replica.Invalid("changes", "%v", err)
	}
	if isOnce {
		if before, err = cs.batch.LoadWhole(Of(w.Key)); err != nil {
			return err
		}
	}
	count, err := crdt.Count(before, cs.view.TimeReached.UnixMilli())
	if err != nil {
		return err
	}
	sum := count.Total()
	fits := false
	if isOnce {
		limit, err := cs.incrementsLimit(w.Key)
		if err != nil {
			return err
		}
		fits = isWithin(sum, sumMax) && isWithin(limit.Add(limit, absolute(delta)), incrementsMax)
	} else {
		fits = isWithin(new(big.Int).Add(sum, big.NewInt(delta)), sumMax)
	}
	if fits {
		return nil
	}
	increments, err := cs.sumOfIncrements(w.Key)
	if err != nil {
		return err
	}
	if after := new(big.Int).Add(increments, big.NewInt(delta)); isOnce && !isWithin(after, incrementsMax) {
		return replica.Invalid("changes",
			"this counter's exactly-once increments would add up to %v, beyond the limit of plus or minus %d",
			after, int64(incrementsMax))
	}
	if err := crdt.CanCount(sum.Add(sum, increments), delta); err != nil {
		return replica.Invalid("changes", "%v", err)
	}
	return nil
}

func absolute(delta int64) *big.Int {
	n := big.NewInt(delta)
	return n.Abs(n)
}

func isWithin(n *big.Int, limit int64) bool { return n.CmpAbs(big.NewInt(limit)) <= 0 }

// incrementsLimit returns an upper bound for the absolute value of the sum of all exactly-once
// increments of k's counter. That includes old increments, which no longer have their own records.
func (cs *Counters) incrementsLimit(k replica.Key) (*big.Int, error) {
	c, err := cs.summary(k)
	if err != nil {
		return nil, err
	}
	folded, err := cs.foldedSum(k)
	if err != nil {
		return nil, err
	}
	limit := new(big.Int).Lsh(new(big.Int).SetUint64(c.units), unitBits)
	return limit.Add(limit, absolute(folded.Value())), nil
}

// foldedSum returns the stored sum of the old exactly-once increments of k's counter (see fold.go).
func (cs *Counters) foldedSum(k replica.Key) (*crdt.Records, error) {
	o, err := cs.batch.LoadWhole(SumKey(k))
	if err != nil {
		return nil, err
	}
	sum := new(crdt.Records)
	return sum, sum.Add(sumName, o.Siblings)
}

// sumOfIncrements adds up the exactly-once increments of k's counter, including old ones that
// survive only as a stored sum. It returns 0 for a counter inside a map, which has no such
// increments.
func (cs *Counters) sumOfIncrements(k replica.Key) (*big.Int, error) {
	if !cs.view.Types[k.Type].IsCounter {
		return new(big.Int), nil
	}
	sum, err := cs.foldedSum(k)
	if err != nil {
		return nil, err
	}
	err = cs.scanIncrements(Of(k), func(name string, o causal.Object) (bool, error) {
		return true, sum.Add(name, o.Siblings)
	})
	return sum.Total(), err
}
