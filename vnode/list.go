package vnode

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/crdt"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/view"
)

// groupScanMax bounds the objects that are read to find out whether a group of keys, such as a
// bucket, has a value. If a group begins with this many deleted keys, the coordinator has to check
// the remaining keys itself.
const groupScanMax = 1000

// list answers with a page of keys, buckets, or CRDT objects.
func (p *partition) list(m replica.List) error {
	if err := p.ownership.checkComplete(); err != nil {
		return err
	}
	m.Limit = p.batch.Limit(m.Limit)
	if m.InTransactions {
		return p.respond(p.findUnsettled(m.Type))
	}
	l, err := awaitAs(p.x, Fetch{IsScan: true}, func() *listTask {
		return &listTask{id: uint32(p.id), request: m, bucketType: p.view.Types[m.Type], clock: p.x.expiryClock()}
	})
	if err != nil {
		return err
	}
	return p.respond(l.answer, l.err)
}

// listTask reads the page for one List request, outside the executor's goroutine. Each seek depends
// on the previous result, so prefetching would need a separate round of disk reads for each bucket.
type listTask struct {
	id         uint32
	request    replica.List
	bucketType view.BucketType
	clock      expiryClock

	engine storage.Reader
	answer replica.ListAnswer
	err    error
}

func (l *listTask) run(engine storage.Reader) []storage.Table {
	l.engine = engine
	switch m := l.request; {
	case m.Buckets:
		lower, upper := storage.TypeRange(l.id, []byte(m.Type))
		l.answer, l.err = l.listGroups(m, lower, upper, keyGrouping{
			rangeOf: func(bucket []byte) (lower, upper []byte) {
				return storage.BucketRange(l.id, []byte(m.Type), bucket)
			},
			nameOf: func(k storage.DataKey) []byte { return k.Bucket },
		})
	case m.Wholes:
		lower, upper := storage.ObjectsRange(l.id, []byte(m.Type), []byte(m.Bucket), nil)
		l.answer, l.err = l.listGroups(m, lower, upper, keyGrouping{
			rangeOf: func(prefix []byte) (lower, upper []byte) {
				return storage.ObjectsRange(l.id, []byte(m.Type), []byte(m.Bucket), prefix)
			},
			nameOf: partsPrefix,
		})
	default:
		l.answer, l.err = l.listKeys(m)
	}
	return nil
}

func (l *listTask) listKeys(m replica.List) (replica.ListAnswer, error) {
	lower, upper := storage.BucketRange(l.id, []byte(m.Type), []byte(m.Bucket))
	if m.Started {
		lower = storage.Successor(storage.AppendDataKey(nil, l.id, []byte(m.Type), []byte(m.Bucket), []byte(m.After)))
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
func (l *listTask) listEntry(key []byte, o causal.Object) replica.ListEntry {
	if o.IsUnsettled() { // in a transaction: omit the context, so that the coordinator treats the owners as disagreeing
		return replica.ListEntry{Name: string(key), Live: l.isLive(o)}
	}
	if o.IsRegister() {
		// Ignore the Paxos promise, which changes no value.
		o.Context = causal.Ballots{Accepted: o.Ballots().Accepted}.Vector(l.bucketType.Class)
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
func (l *listTask) listRange(lower, upper []byte, yield func(storage.DataKey, causal.Object) bool) error {
	var bad error
	err := l.engine.Scan(lower, upper, func(key, value []byte) bool {
		k, err := storage.ParseDataKey(key)
		var o causal.Object
		if err == nil {
			o, err = causal.DecodeObject(value)
		}
		if err == nil && l.clock.mayHaveExpired(o) {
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
func (l *listTask) isLive(o causal.Object) bool {
	t := l.bucketType
	return causal.Fold(o, causal.FoldOptions{
		LastWriteWins: t.LastWriteWins,
		Part:          t.HasParts,
		Now:           l.clock.reached,
	}).Live()
}

// expiryClock decides whether values have expired. The fields reached and timeOfDay are a lower and
// an upper bound on the true time, in Unix milliseconds (see view.View.TimeReached and TimeOfDay).
type expiryClock struct {
	reached, timeOfDay int64
	isUnknown          bool
}

func (x *Executor) expiryClock() expiryClock {
	return expiryClock{
		reached:   x.view.TimeReached.UnixMilli(),
		timeOfDay: x.view.TimeOfDay.UnixMilli(),
		isUnknown: x.config.Clock.IsUnknown,
	}
}

// mayHaveExpired reports whether the values of o have expired according to a local clock that no
// other member has confirmed. The executor can then neither return nor hide them.
func (c expiryClock) mayHaveExpired(o causal.Object) bool {
	return c.isUnknown && o.Live() && !o.LiveAt(c.timeOfDay)
}

// partsPrefix returns the key prefix that k shares with the other parts of its CRDT object.
func partsPrefix(k storage.DataKey) []byte {
	object, _, err := crdt.CutObject(string(k.Key))
	if err != nil {
		return k.Key
	}
	return crdt.AppendObject(nil, object)
}

// keyGrouping says how keys form groups, such as buckets.
type keyGrouping struct {
	rangeOf func(name []byte) (lower, upper []byte) // the engine's keys of a group
	nameOf  func(storage.DataKey) []byte            // the group of a key
}

// listGroups lists the groups of keys (buckets or CRDT objects) among the storage keys in [lower,
// upper).
func (l *listTask) listGroups(m replica.List, lower, upper []byte, g keyGrouping) (replica.ListAnswer, error) {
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
func (l *listTask) nextGroup(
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
