package scan

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/view"
)

// groupScanMax bounds the objects that are read to find out whether a group of keys, such as a
// bucket, has a value. If a group begins with this many deleted keys, the coordinator has to check
// the remaining keys itself.
const groupScanMax = 1000

// Lister lists the names of one partition's keys, buckets, or CRDT objects.
type Lister struct {
	Partition  uint32
	BucketType view.BucketType
	// ExpiredBy is the time by which values count as expired, in Unix milliseconds.
	ExpiredBy int64
	// MayHaveExpired reports whether the time is too uncertain to list an object or to leave it out.
	MayHaveExpired func(causal.Object) bool

	engine storage.Reader
}

// List reads the page that m asks for.
func (l *Lister) List(engine storage.Reader, m replica.List) (replica.ListAnswer, error) {
	l.engine = engine
	switch {
	case m.Buckets:
		lower, upper := storage.TypeRange(l.Partition, []byte(m.Type))
		return l.listGroups(m, lower, upper, keyGrouping{
			rangeOf: func(bucket []byte) (lower, upper []byte) {
				return storage.BucketRange(l.Partition, []byte(m.Type), bucket)
			},
			nameOf: func(k storage.DataKey) []byte { return k.Bucket },
		})
	case m.Wholes:
		lower, upper := storage.ObjectsRange(l.Partition, []byte(m.Type), []byte(m.Bucket), nil)
		return l.listGroups(m, lower, upper, keyGrouping{
			rangeOf: func(prefix []byte) (lower, upper []byte) {
				return storage.ObjectsRange(l.Partition, []byte(m.Type), []byte(m.Bucket), prefix)
			},
			nameOf: func(k storage.DataKey) []byte { return []byte(objectPrefix(string(k.Key))) },
		})
	default:
		return l.listKeys(m)
	}
}

func (l *Lister) listKeys(m replica.List) (replica.ListAnswer, error) {
	lower, upper := storage.BucketRange(l.Partition, []byte(m.Type), []byte(m.Bucket))
	if m.Started {
		lower = storage.Successor(storage.AppendDataKey(nil, l.Partition, []byte(m.Type), []byte(m.Bucket), []byte(m.After)))
	}
	answer := replica.ListAnswer{Done: true}
	err := l.listRange(lower, upper, func(k storage.DataKey, o causal.Object) bool {
		if len(answer.Entries) == m.Limit {
			answer.Done = false
			return false
		}
		answer.Entries = append(answer.Entries, l.listEntry(k.Key, o))
		return true
	})
	return answer, err
}

// listEntry returns the listing entry for key, whose object is o. For a live key, the entry carries
// the dots of its values rather than its whole causal context. Another owner may have pruned
// entries from that context, and a later deletion at that owner would then look concurrent.
func (l *Lister) listEntry(key []byte, o causal.Object) replica.ListEntry {
	if o.IsUnsettled() { // in a transaction: omit the context, so that the coordinator treats the owners as disagreeing
		return replica.ListEntry{Name: string(key), Live: l.isLive(o)}
	}
	if o.IsRegister() {
		// Ignore the Paxos promise, which changes no value.
		o.Context = causal.Ballots{Accepted: o.Ballots().Accepted}.Vector(l.BucketType.Class)
	}
	if !l.isLive(o) {
		return replica.ListEntry{Name: string(key), Context: o.Context.Clone()}
	}
	e := replica.ListEntry{Name: string(key), Live: true}
	for i := range o.Siblings {
		if s := &o.Siblings[i]; !s.Tombstone {
			e.Context = e.Context.Join(causal.Vector{{Actor: s.Dot.Actor, Counter: s.Dot.Counter}})
		}
	}
	return e
}

// listRange calls yield for the objects in a range of the engine's keys, in order, until yield
// returns false. The arguments of yield are valid during the call only.
func (l *Lister) listRange(lower, upper []byte, yield func(storage.DataKey, causal.Object) bool) error {
	var bad error
	err := l.engine.Scan(lower, upper, func(key, value []byte) bool {
		k, err := storage.ParseDataKey(key)
		var o causal.Object
		if err == nil {
			o, err = causal.DecodeObject(value)
		}
		if err == nil && l.MayHaveExpired(o) {
			err = replica.TimeUnknown("whether the value has expired")
		}
		bad = err
		return err == nil && yield(k, o)
	})
	if err == nil {
		err = bad
	}
	return err
}

// isLive reports whether a read would find a value in o.
func (l *Lister) isLive(o causal.Object) bool {
	t := l.BucketType
	return causal.Fold(o, causal.FoldOptions{
		LastWriteWins: t.LastWriteWins,
		Part:          t.HasParts,
		Now:           l.ExpiredBy,
	}).Live()
}

// keyGrouping says how keys form groups, such as buckets.
type keyGrouping struct {
	rangeOf func(name []byte) (lower, upper []byte) // the engine's keys of a group
	nameOf  func(storage.DataKey) []byte            // the group of a key
}

// listGroups lists the groups of keys (buckets or CRDT objects) among the storage keys in [lower,
// upper).
func (l *Lister) listGroups(m replica.List, lower, upper []byte, g keyGrouping) (replica.ListAnswer, error) {
	if m.Started {
		_, lower = g.rangeOf([]byte(m.After))
	}
	var answer replica.ListAnswer
	for len(answer.Entries) < m.Limit {
		e, found, err := l.nextGroup(m, lower, upper, g)
		if err != nil {
			return answer, err
		}
		if !found {
			answer.Done = true
			break
		}
		answer.Entries = append(answer.Entries, e)
		_, lower = g.rangeOf([]byte(e.Name))
	}
	return answer, nil
}

// nextGroup returns the listing entry of the first bucket or CRDT object in [lower, upper), if
// there is one.
func (l *Lister) nextGroup(
	m replica.List, lower, upper []byte, g keyGrouping,
) (e replica.ListEntry, found bool, err error) {
	scanned := 0
	err = l.listRange(lower, upper, func(k storage.DataKey, o causal.Object) bool {
		if of := g.nameOf(k); scanned == 0 {
			e.Name = string(of)
		} else if string(of) != e.Name {
			return false
		}
		scanned++
		digest := xxhash.Sum64(k.Key) * (o.Digest() | 1)
		switch {
		case l.isLive(o):
			e.Live, e.Digest = true, digest
		case scanned == groupScanMax, o.IsUnsettled():
			e.Live, e.Digest = true, 0
		default:
			e.Digest += digest
		}
		return !e.Live
	})
	return e, scanned > 0, err
}
