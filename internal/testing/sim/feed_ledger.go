package sim

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// ledgerPartitions is how many partitions have keys of a ledger. They are few, so that a scan takes several pages.
	ledgerPartitions = 3
	// ledgerPause is the longest pause between two new keys of a ledger.
	ledgerPause = time.Second
	// keyPause is the longest pause between two writes to a key of a ledger.
	keyPause = 15 * time.Second
	// FaultStray adds strayKeys keys and strayReaders readers within the time strayWithin.
	strayKeys, strayReaders = 8, 2
	strayWithin             = time.Second
)

var ledgerBuckets = []string{"a", "b"}

// ledgerWorkload is the workload of a bucket type with many keys, each of which is written only a
// few times. If a reader of the feed misses a change of a busy key, the next change hides that. In
// a ledger, it shows at the end.
type ledgerWorkload struct {
	w          *world
	of         replica.BucketType
	partitions []ring.PartitionID
	// born has the time of each key's first write.
	born   map[replica.Key]time.Time
	writes int
	// followed holds one key for each partition. A reader follows that key's collection, and further
	// keys are added to the collection.
	followed map[ring.PartitionID]replica.Key
}

// newLedger returns a ledger of type t. Some ledgers get their feed only while the run goes on.
func (w *world) newLedger(t replica.BucketType) *ledgerWorkload {
	l := &ledgerWorkload{
		w:        w,
		of:       t,
		born:     make(map[replica.Key]time.Time),
		followed: make(map[ring.PartitionID]replica.Key),
	}
	l.of.Separator = separator
	if w.chance(75) {
		l.of.Feed = w.feed()
	}
	for _, p := range w.rng.Perm(w.config.Partitions)[:ledgerPartitions] {
		l.partitions = append(l.partitions, ring.PartitionID(p))
	}
	return l
}

// run starts the writer, and four readers for each partition.
func (l *ledgerWorkload) run() {
	w := l.w
	w.after(w.upTo(faultsWithin/2), func() { w.switchFeedOn(l.of.Name) })
	l.addKeys()
	for _, p := range l.partitions {
		w.follow(&feedReader{typeName: l.of.Name, partition: p})
		w.follow(&feedReader{typeName: l.of.Name, partition: p, bucket: ledgerBuckets[w.rng.IntN(len(ledgerBuckets))]})
		w.follow(&feedReader{typeName: l.of.Name, partition: p, now: tailState{isWanted: true, born: l.born}})
		k := l.newKey(p)
		l.followed[p] = k
		l.write(k, causal.Context{}, nil)
		w.follow(&feedReader{
			typeName:   l.of.Name,
			partition:  p,
			bucket:     k.Bucket,
			collection: k.Key + separator,
			waits:      true,
		})
	}
}

// addKeys writes one new key after the other, until faults end.
func (l *ledgerWorkload) addKeys() {
	if w := l.w; !w.healed {
		l.write(l.newKey(l.partitions[w.rng.IntN(len(l.partitions))]), causal.Context{}, nil)
		w.after(w.upTo(ledgerPause), l.addKeys)
	}
}

// stray injects FaultStray. The owners of a partition then differ, while readers reach them all through other members.
func (l *ledgerWorkload) stray() {
	w := l.w
	p := l.partitions[w.rng.IntN(len(l.partitions))]
	owners := w.raft.state.Ring.Owners(p)
	m := w.byID[owners[w.rng.IntN(len(owners))]]
	w.log("%s strays from the owners of partition %d", m.name, p)
	var reconnects []func()
	for _, id := range owners {
		if id != m.id {
			reconnects = append(reconnects, w.net.cut(m, w.byID[id]), w.net.cut(w.byID[id], m))
		}
	}
	w.window(func() {
		for _, do := range reconnects {
			do()
		}
	})
	for range strayKeys {
		w.after(w.upTo(strayWithin), func() { l.write(l.newKey(p), causal.Context{}, m) })
	}
	for range strayReaders {
		w.followAfter(w.upTo(strayWithin), &feedReader{typeName: l.of.Name, partition: p, restless: 100, isBrief: true})
	}
}

// newKey returns a key of partition p that has not been written yet.
func (l *ledgerWorkload) newKey(p ring.PartitionID) replica.Key {
	w := l.w
	k := replica.Key{Type: l.of.Name, Bucket: ledgerBuckets[w.rng.IntN(len(ledgerBuckets))]}
	for k.Key == "" || !l.born[k].IsZero() || w.raft.state.Partition(k) != p {
		k.Key = fmt.Sprintf("e%05d", w.rng.IntN(100_000))
		if near, ok := l.followed[p]; ok && w.chance(10) {
			// The key is in that collection, or in one whose name begins alike.
			k.Bucket, k.Key = near.Bucket, near.Key+[]string{separator, ""}[w.rng.IntN(2)]+k.Key
		}
	}
	l.born[k] = w.now
	w.feeds.records = append(w.feeds.records, storedKey{p, k})
	return k
}

// write makes one attempt to change k, and sometimes another one later. Ctx is the context of the
// last successful write. If alone is not nil, the write is sent to that owner, and needs no other
// one.
func (l *ledgerWorkload) write(k replica.Key, ctx causal.Context, alone *member) {
	w := l.w
	if w.healed {
		return
	}
	l.writes++
	write := replica.Write{Key: k, Request: w.newRequestID(), Delete: !ctx.Empty() && w.chance(60)}
	if write.Delete || w.chance(75) {
		write.Context = ctx
	}
	if !write.Delete {
		write.Value = fmt.Appendf(nil, "%s-%d", k.Key, l.writes)
		if w.chance(10) {
			write.Expiry = w.now.Add(w.upTo(leaseMax)).UnixMilli()
		}
	}
	switch {
	case l.of.Linearizable:
	case alone != nil:
		write.Options = replica.Options{W: 1, Sloppy: replica.Off}
	case w.chance(50):
		write.Options.W = 1
	}
	w.request(k.Type, func(m *member, deadline time.Time, answer func(quorum.Result)) {
		if alone != nil && alone.serving() && !w.now.Before(alone.pausedUntil) {
			m = alone
		}
		m.write(write, deadline, false, answer)
	}, func(r quorum.Result) {
		w.log("cl writes %s (%q, delete %v): %v", k.Key, write.Value, write.Delete, r.Err)
		if r.Err == nil {
			ctx = r.Context
		}
		if w.chance(60) {
			w.after(w.upTo(keyPause>>w.rng.IntN(8)), func() { l.write(k, ctx, alone) })
		}
	})
}
