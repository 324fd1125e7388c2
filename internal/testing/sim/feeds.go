package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// shortRetention is the retention in some runs. It is below replica.FeedRetentionMin, so that
// positions expire and tombstones go while faults last.
const shortRetention = 20 * time.Second

// feedState is the state of a run with change feeds. It is zero in other runs.
type feedState struct {
	// retention is the retention that the vnodes are given for every feed.
	retention time.Duration
	ledgers   []*ledgerWorkload
	readers   []*feedReader
	waits     map[*member]*feedWakeDriver
	// records has the keys of the ledgers.
	records []storedKey
}

func (w *world) hasFeeds() bool {
	if w.config.Workloads == WithRaise {
		return w.config.Seed%3 == 1
	}
	return w.config.Workloads == WithFeeds
}

// pickFeeds chooses the retention and the ledgers of the run, and limits that its readers reach.
func (w *world) pickFeeds() {
	if !w.hasFeeds() {
		return
	}
	w.feeds.waits = make(map[*member]*feedWakeDriver)
	w.feeds.retention = replica.FeedRetentionMin
	if w.chance(40) {
		w.feeds.retention = shortRetention
	}
	if w.chance(60) {
		w.limits.vnode.ChangeLogBytes = 16 << w.rng.IntN(8) // a segment has one entry, or a few
	}
	if w.chance(50) {
		w.limits.vnode.AnswerEntries = 2 + w.rng.IntN(3)
	}
	w.feeds.ledgers = []*ledgerWorkload{
		w.newLedger(replica.NewBucketType("ledger", w.config.Replicas)),
		w.newLedger(replica.NewStrictBucketType("strict-ledger", w.config.Replicas)),
	}
}

// feed returns the feed that the bucket types of the run have.
func (w *world) feed() replica.Feed {
	if !w.hasFeeds() {
		return replica.Feed{}
	}
	return replica.Feed{ID: 1, Retention: replica.FeedRetentionMin}
}

// installed returns what the member's vnodes know of its cluster state.
func (m *member) installed() vnode.Installed {
	at := upkeep.ForVnodes(m.state, m.id)
	at.BucketTypes = maps.Clone(at.BucketTypes)
	for name, t := range at.BucketTypes {
		if t.Feed != (replica.Feed{}) {
			t.Feed.Retention = m.w.feeds.retention
			if name == mirroredType {
				t.Feed.Retention = mirroredRetention
			}
			at.BucketTypes[name] = t
		}
	}
	return at
}

// runFeeds starts the writers of the ledgers, and readers for the keys of all workloads but counters.
func (w *world) runFeeds() {
	if !w.hasFeeds() {
		return
	}
	for _, r := range w.records() {
		w.follow(&feedReader{typeName: r.key.Type, partition: r.partition})
	}
	for _, l := range w.feeds.ledgers {
		l.run()
	}
	for _, t := range w.tables {
		for _, r := range t.rows[:2] {
			w.follow(&feedReader{typeName: t.of.Name, partition: w.raft.state.Partition(r.key)})
		}
	}
}

// switchFeedOn gives a bucket type its feed, and does so again if a recovery has dropped the change.
func (w *world) switchFeedOn(name string) {
	if t := w.raft.state.BucketTypes[name]; !t.Feed.IsOn() {
		t.Feed = w.feed()
		t.Feed.ID = w.raft.state.Ring.Epoch().Generation // not the ID that a recovery has dropped
		w.log("an operator switches the feed of %s on", name)
		w.reach("feed: switched on later")
		if err := w.raft.apply(state.Command{UpdateBucketType: &t}); err != nil {
			w.check.violate("the feed of %s is refused: %v", name, err)
		}
	}
	if !w.healed {
		w.after(time.Second, func() { w.switchFeedOn(name) })
	}
}

// verifyLedgers has members that may have corrupt records read them all again, once no slot moves
// any more. A member can't verify a partition that it is still getting, and forgets its findings in
// a crash. No later request would meet a corrupt record of a ledger.
func (w *world) verifyLedgers() {
	for _, m := range w.serving() {
		if w.hasFeeds() && m.readsFail() {
			m.unverified = true
			m.verify()
		}
	}
}

// awaitReaders checks that every reader comes to know the final state of its keys. The owners must have been repaired.
func (w *world) awaitReaders() {
	w.await(2*time.Second, func() string {
		for _, r := range w.feeds.readers {
			if missed := r.missed(); missed != "" {
				return missed
			}
		}
		return ""
	})
}

// missed describes a key whose state at the first owner is not the one that the reader knows. It
// returns "" if there is none.
func (r *feedReader) missed() string {
	if r.now.isWanted {
		return r.name + " has no position"
	}
	owner := r.w.byID[r.w.raft.state.Ring.Owners(r.partition)[0]]
	final := make(map[replica.Key]string)
	for k, o := range owner.objects(r.partition) {
		final[k] = describeValues(o)
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(final)), maps.Keys(r.view))
	slices.SortFunc(keys, replica.Key.Compare)
	for _, k := range keys {
		if r.isOwed(k) && r.view[k] != final[k] {
			return fmt.Sprintf("%s has missed a change of %q: it knows [%s], and %s has [%s]",
				r.name, k, r.view[k], owner.name, final[k])
		}
	}
	return ""
}

// outliveRetention lets so much time pass that no feed needs a tombstone any more.
func (w *world) outliveRetention() { w.now = w.now.Add(3 * w.feeds.retention) }

// finalFeeds checks that the owners have forgotten the deleted keys of the ledgers.
func (w *world) finalFeeds() {
	for _, l := range w.feeds.ledgers {
		for _, p := range l.partitions {
			w.checkForgotten(l.of.Name, p)
		}
	}
}

// checkForgotten checks that a type's tombstones in p were reaped.
func (w *world) checkForgotten(typeName string, p ring.PartitionID) {
	for _, m := range w.serving() {
		for k, o := range m.objects(p) {
			if k.Type == typeName && !o.Live() {
				w.check.violateKey(k.Key, "%s has not forgotten the deletion, long after the feed's retention", m.name)
			}
		}
	}
}
