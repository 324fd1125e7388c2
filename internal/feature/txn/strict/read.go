package strict

import (
	"slices"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

// This file implements the reads that a transaction performs.

// snapshotTries is how often a read-only transaction tries for a snapshot before it takes locks.
const snapshotTries = 2

// smallMax is the size up to which a transaction's values are read concurrently. Larger values are
// read one at a time, so that their total size can be limited.
const smallMax = BytesMax / KeysMax

var errTooMuch = replica.ReasonTooLarge.Errorf("the transaction would read more than %d MiB of values: get fewer keys in it", BytesMax>>20)

// readResults holds the read result of each key.
type readResults map[replica.Key]quorum.Result

// snapshot executes a read-only transaction without locks, by reading its keys twice. If no version
// has changed, the first reads form a consistent snapshot. It reports false if the keys keep
// changing.
func (t *transaction) snapshot() (_ Result, isSnapshot bool, _ error) {
	for range snapshotTries {
		first, err := t.read(t.keys, true)
		if err != nil {
			return Result{}, false, err
		}
		if failed := t.failedIn(first); len(failed) > 0 {
			return Result{Failed: failed}, true, nil
		}
		second := first
		if len(t.keys) > 1 {
			second, err = t.readSome(t.keys, headOnly, true, isNeverNeeded)
			if err != nil {
				return Result{}, false, err
			}
		}
		if !t.hasChanged(first, second) {
			states, err := t.statesAfter(first, nil, nil)
			return Result{States: states}, true, err
		}
	}
	return Result{}, false, nil
}

// hasChanged reports whether one of the transaction's keys was written between two reads.
func (t *transaction) hasChanged(first, second readResults) bool {
	return slices.ContainsFunc(t.keys, func(k replica.Key) bool { return versionOf(first[k]) != versionOf(second[k]) })
}

func isNeverNeeded(replica.Key, int) bool { return false }

// read reads keys. It fetches a large value only if one of the request's gets or conditions needs
// it.
func (t *transaction) read(keys []replica.Key, resolves bool) (readResults, error) {
	isNeeded := func(k replica.Key, size int) bool { return t.request.getsOldValue(k) || t.mayEqual(k, size) }
	return t.readSome(keys, smallMax, resolves, isNeeded)
}

func (t *transaction) readForConditions(keys []replica.Key) (readResults, error) {
	return t.readSome(keys, smallMax, true, t.mayEqual)
}

// mayEqual reports whether a condition compares k with a value of the given size. If not, the
// conditions can be checked without fetching k's value.
func (t *transaction) mayEqual(k replica.Key, size int) bool {
	return slices.ContainsFunc(t.request.Conditions, func(c replica.KeyCondition) bool {
		return c.Key == k && c.Kind == replica.IfValue && len(c.Value) == size
	})
}

// readSome reads keys, fetching a value larger than bytesMax only if isNeeded returns true. If the
// resolves flag is set, it passes locked keys through Resolve. Otherwise it ignores their locks.
func (h txnHost) readSome(
	keys []replica.Key, bytesMax int, resolves bool, isNeeded func(k replica.Key, size int) bool,
) (readResults, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	settled := func(k replica.Key, r quorum.Result, bytesMax int) (quorum.Result, error) {
		switch {
		case r.Err != nil:
			return r, r.Err
		case resolves && r.Object.IsUnsettled():
			return Resolve(h.Member, k, r, bytesMax)
		}
		return r, nil
	}
	found := make(readResults, len(keys))
	bytesLeft := 2 * BytesMax // BytesMax for gets, plus BytesMax for conditions
	for i, first := range h.Read(keys, bytesMax) {
		k := keys[i]
		r, err := settled(k, first, bytesMax)
		if err == nil && r.Unread > 0 && isNeeded(k, r.Unread) {
			bytesLeft -= r.Unread
			if bytesLeft < 0 {
				return nil, errTooMuch
			}
			r, err = settled(k, h.Read(keys[i:i+1], 0)[0], 0)
		}
		if err != nil {
			return nil, txn.WithOutcome(err, false)
		}
		found[k] = r
	}
	return found, nil
}

// failedIn returns the indexes of the conditions that the given read results violate. It skips
// conditions on keys that were not read.
func (t *transaction) failedIn(found readResults) (failed []int) {
	for i, c := range t.request.Conditions {
		if r, ok := found[c.Key]; ok && !c.Holds(r.Object.State()) {
			failed = append(failed, i)
		}
	}
	return failed
}

// statesAfter computes Result.States, the state of each operation's key after that operation. The
// read results must cover every key that the request reads before writing it. The map is the result
// of readPatched.
func (t *transaction) statesAfter(
	before readResults, patched map[replica.Key]*causal.Sibling, versionAt func(replica.Key) causal.Ballot,
) ([]*causal.Sibling, error) {
	states := make([]*causal.Sibling, len(t.request.Operations))
	bytesLeft := BytesMax
	written := make(map[replica.Key]*causal.Sibling)
	for i := range t.request.Operations {
		op := &t.request.Operations[i]
		if !op.IsGet {
			s := op.Sibling(causal.HLC(0).Next(t.TimeReached()))
			if staged := patched[op.Key]; staged != nil {
				s = *staged
			} else if op.Patch != nil && op.Patch.KeepsExpiry {
				s.Expiry = 0 // only the key's leader knows it
			}
			s.State = &causal.State{Version: versionAt(op.Key)}
			s.Tombstone = s.Tombstone || s.Expired(t.began)
			written[op.Key] = &s
		}
		s := written[op.Key]
		if s == nil {
			s = before[op.Key].Object.State()
		}
		if s == nil || s.Tombstone {
			continue
		}
		states[i] = s
		if op.IsGet {
			bytesLeft -= s.ValueSize
		}
	}
	if bytesLeft < 0 {
		return nil, errTooMuch
	}
	return states, nil
}
