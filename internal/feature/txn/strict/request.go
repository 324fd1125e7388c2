package strict

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// The limits of a transaction. The caller checks the request against them.
const (
	// KeysMax is the maximum number of distinct keys in a transaction. The commit record must list
	// them, and they are locked in one concurrent batch.
	KeysMax = 100
	// BytesMax limits the size of a request. The same limit applies separately to the values that
	// its gets return.
	BytesMax = 4 << 20
)

// A Request is a client's transaction, with the methods that carrying it out needs.
type Request replica.Transact

// A Result is the outcome of a Request.
type Result replica.TransactAnswer

// Keys returns the distinct keys of the request. The first is the primary key, which records
// whether the transaction commits. The rest are sorted.
//
// The choice of the primary key is deterministic, so that a retry can learn there whether an
// earlier attempt committed. Keys prefers a written key with a version condition, and then any
// written key.
func (r *Request) Keys() []replica.Key {
	keys := make([]replica.Key, 0, len(r.Conditions)+len(r.Operations))
	for _, c := range r.Conditions {
		keys = append(keys, c.Key)
	}
	for i := range r.Operations {
		keys = append(keys, r.Operations[i].Key)
	}
	keys = distinct(keys)
	primary := slices.IndexFunc(keys, r.isDecisive)
	if primary < 0 {
		primary = slices.IndexFunc(keys, r.isWritten)
	}
	if primary > 0 {
		k := keys[primary]
		keys = slices.Insert(slices.Delete(keys, primary, primary+1), 0, k)
	}
	return keys
}

// distinct sorts keys in place, and returns them without duplicates.
func distinct(keys []replica.Key) []replica.Key {
	slices.SortFunc(keys, replica.Key.Compare)
	return slices.Compact(keys)
}

// slackMax is the extra lease time for a request of the maximum size (see Request.Slack). Even with
// it, the locks of a dead coordinator are released within three seconds.
const slackMax = time.Second

// Slack returns the extra time allowed for the request's steps, in proportion to the size of the
// values that it writes.
func (r *Request) Slack() time.Duration {
	return (slackMax * time.Duration(r.bytes()) / BytesMax).Truncate(time.Millisecond)
}

// bytes returns the size of the values that the request writes.
func (r *Request) bytes() (total int) {
	for i := range r.Operations {
		total += len(r.Operations[i].Value)
	}
	return total
}

// expiresBefore reports whether the request writes a value that expires before the given time.
func (r *Request) expiresBefore(limit time.Time) bool {
	return slices.ContainsFunc(r.Operations, func(op replica.Operation) bool {
		return op.Expiry != 0 && op.Expiry < limit.UnixMilli()
	})
}

// IsDecisive reports whether the request has a version condition on a key that it writes. Versions
// are never reused, so such a request takes effect at most once, however often it is sent.
func (r *Request) IsDecisive() bool {
	return slices.ContainsFunc(r.Conditions, func(c replica.KeyCondition) bool {
		return c.Kind == replica.IfVersion && r.isWritten(c.Key)
	})
}

// isRepeatable reports whether a request that writes may be retried after an unknown outcome.
func (r *Request) isRepeatable() bool { return r.Once || r.IsDecisive() }

func (r *Request) isDecisive(k replica.Key) bool { return r.versionOf(k) != 0 && r.isWritten(k) }

func (r *Request) isWritten(k replica.Key) bool { return r.writeOf(k) != nil }

// writeOf returns the write of k, or nil.
func (r *Request) writeOf(k replica.Key) *replica.Write {
	for i := range r.Operations {
		if op := &r.Operations[i]; !op.IsGet && op.Key == k {
			return &op.Write
		}
	}
	return nil
}

// versionOf returns the version that the request requires of k, or 0.
func (r *Request) versionOf(k replica.Key) causal.Ballot {
	i := slices.IndexFunc(r.Conditions, func(c replica.KeyCondition) bool { return c.Key == k && c.Kind == replica.IfVersion })
	if i >= 0 {
		return r.Conditions[i].Version
	}
	return 0
}

// conditionsOf returns the positions of the conditions on k.
func (r *Request) conditionsOf(k replica.Key) (positions []int) {
	for i := range r.Conditions {
		if r.Conditions[i].Key == k {
			positions = append(positions, i)
		}
	}
	return positions
}

// getsOldValue reports whether the request reads k before it writes k.
func (r *Request) getsOldValue(k replica.Key) bool {
	i := slices.IndexFunc(r.Operations, func(op replica.Operation) bool { return op.Key == k })
	return i >= 0 && r.Operations[i].IsGet
}
