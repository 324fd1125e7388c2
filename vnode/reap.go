package vnode

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/changelog"
	"github.com/ringd/ringd/vnode/internal/counters"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/tree"
	"github.com/ringd/ringd/vnode/internal/view"
)

// tombstoneGC removes a vnode's tombstones, in passes over the index of tombstones. It remembers what
// the last pass has found, so that it can skip passes and bucket types that have no work.
//
// Invariant: what it remembers can only make it keep a tombstone longer. Whether a tombstone may go
// is decided anew each time, by the rules at reap.
type tombstoneGC struct {
	id        ring.PartitionID
	view      *view.View
	batch     *records.Batch
	ownership *ownership       // read-only
	history   *history.History // read-only
	trees     *tree.Trees
	logs      *changelog.Logs
	strict    *paxosState
	counters  *counters.Counters
	objects   *objectStore
	once      *onceGuard
	folder    *counterFolder
	// settings is the executor's current cluster state, and is read-only.
	settings *Installed

	// feedReaps holds the result of the last tombstone cleanup for each bucket type with a change feed
	// and tombstones (see maintainFeeds).
	feedReaps map[string]*feedTombstoneGCResult
	// reapHorizons are the horizons at which the previous and the present cleanup began.
	reapHorizons [2]view.Horizon
	// reapPass holds the result of the last cleanup pass over all tombstones.
	reapPass tombstoneGCPass
}

// reap removes tombstones that are no longer needed. Each call visits one page of the index of tombstones
// (see records.GraveKey). After errFetching, call it again with the same page.
//
// A tombstone goes in two steps. First reap removes its Merkle tree entry, as soon as the vnode's
// version vector (of all writes it has merged) covers the tombstone's context. Later reap removes
// the tombstone from the disk. The tombstone stays while
//   - this vnode is recovering lost data,
//   - some other owner has not reported a durable version vector that covers the context, or
//   - the tombstone holds the id of an exactly-once request that may still be retried.
//
// A tombstone stays both in the Merkle tree and on disk while a change feed or another site needs
// it (see view.View.IsRetained).
//
// For a bucket type that every member stores, a non-owner keeps tombstones back only while it is
// recovering lost data. No owner relies on a non-owner's tombstones.
//
// Reap also compacts counters: it merges each one's old exactly-once increments into a single
// total.
//
// Once a tombstone is removed, only the version vector makes the vnode reject late copies of the
// deleted values. The vector is on disk before the removal is, because batches become durable in
// order.
func (gc *tombstoneGC) reap(m replica.Reap, page *tombstoneGCProgress) (replica.ReapAnswer, error) {
	if !gc.ownership.slot.isCopy {
		gc.once.closeExpired() // anti-entropy sessions do this too, but a partition with a single owner has no sessions
	}
	if !m.Started && !page.hasBegunPass {
		if err := gc.maintainFeeds(); err != nil {
			return replica.ReapAnswer{}, err
		}
		if gc.maySkipReapPass() {
			gc.mergeTerms()
			gc.strict.closeTerms(gc.settings.OnceWindow)
			return gc.reapPass.total, nil
		}
		gc.beginReapPass()
		page.hasBegunPass = true
	}
	if !page.isRead {
		if err := gc.readReapPage(m, page); err != nil {
			return replica.ReapAnswer{}, err
		}
		gc.mergeTerms()
		gc.folder.beginPage()
	}
	answer := &page.answer
	for ; len(page.keys) > 0; page.keys = page.keys[1:] {
		k := page.keys[0]
		gc.batch.Reads.BeginReads()
		before, waiting := *answer, gc.reapPass.waiting
		if err := gc.reapKey(k, page); err != nil {
			return replica.ReapAnswer{}, err
		}
		if answer.Reaped == before.Reaped && gc.reapPass.waiting == waiting {
			gc.reapPass.open++
		}
		if r := gc.feedReaps[k.Type]; r != nil {
			r.kept += answer.Kept - before.Kept
			r.stuck += answer.Stuck - before.Stuck
		}
	}
	gc.reapPass.total.Kept += answer.Kept
	gc.reapPass.total.Stuck += answer.Stuck
	gc.reapPass.total.Done = answer.Done
	if answer.Done {
		gc.strict.closeTerms(gc.settings.OnceWindow)
	}
	if len(page.uncompared) > 0 {
		answer.Uncompared = &replica.CounterList{Keys: page.uncompared, UpTo: page.foldableUpTo}
	}
	return *answer, nil
}

// tombstoneGCProgress records how much of a Reap request has been handled, so that it can resume
// after a disk read.
type tombstoneGCProgress struct {
	hasBegunPass, isRead bool
	keys                 []replica.Key // keys not handled yet
	answer               replica.ReapAnswer
	// uncompared has the counters that wait for a comparison with the other owners.
	uncompared []replica.Key
	// foldableUpTo is replica.CounterList.UpTo for these counters.
	foldableUpTo time.Time
}

// readReapPage reads the next keys from the index of tombstones into page, and prefetches their
// records.
func (gc *tombstoneGC) readReapPage(m replica.Reap, page *tombstoneGCProgress) error {
	lower, upper := storage.GraveRange(uint32(gc.id))
	if m.Started {
		lower = storage.Successor(records.GraveKey(gc.id, m.After))
	}
	answer := replica.ReapAnswer{Done: true}
	var keys []replica.Key
	gc.batch.Expect(m.Limit, gc.batch.BytesMax)
	if err := gc.batch.Scan(lower, upper, func(key, _ []byte) bool {
		if len(keys) == m.Limit {
			answer.Done = false
			return false
		}
		parsed, err := storage.ParseGraveKey(key)
		if err != nil {
			return true
		}
		k := records.KeyOf(parsed)
		if r := gc.feedReap(k.Type); r != nil && r.isSkipped {
			answer = replica.ReapAnswer{Kept: r.kept, Stuck: r.stuck, Last: records.AfterType(k.Type)}
			return false
		}
		keys = append(keys, k)
		answer.Last = k
		return true
	}); err != nil {
		return err
	}
	for _, k := range keys {
		gc.objects.prefetchMerge(k)
	}
	if err := gc.batch.Reads.Check(); err != nil {
		return err
	}
	page.isRead = true
	page.keys = keys
	page.answer = answer
	return nil
}

func (gc *tombstoneGC) mergeTerms() {
	if !gc.ownership.isIncomplete {
		gc.strict.recordMergedTerms(gc.ownership.role(), gc.ownership.incarnation)
	}
}

func (gc *tombstoneGC) reapKey(k replica.Key, page *tombstoneGCProgress) error {
	answer := &page.answer
	t, isKnown := gc.view.Types[k.Type]
	s, err := gc.batch.Load(k)
	if records.IsFetching(err) {
		return err
	}
	if records.IsCorrupt(err) || !isKnown {
		answer.Kept++
		return nil
	}
	if err != nil {
		return err
	}
	if len(s.Encoded) == 0 {
		// To take a lost record out of the Merkle tree would make its loss look like a deletion.
		if err := gc.trees.CheckAbsent(t.Class, k); err != nil {
			return err
		}
	}
	if gc.counters.AwaitsFolding(k, s.Object) {
		if gc.history.IsComparedSince(t.Class, s.Object) {
			gc.addOrphans(answer, t.Class, s.Object.Context, gc.history.Known(k))
		}
		switch isRemoved, err := gc.folder.reapFolded(t.Class, s, page); {
		case records.IsCorrupt(err):
			// One of the counter's increments is corrupt. Report it and go on: a read or the next
			// tree check will find it too.
			gc.batch.ReportUnreadable(err.Error())
			answer.Kept++
		case err != nil || s.Object.Live():
			return err
		case isRemoved:
			answer.Reaped++
		default:
			answer.Kept++
		}
		return nil
	}
	if s.Object.Live() {
		gc.batch.Delete(records.GraveKey(gc.id, k))
		return nil
	}
	seen := gc.history.Known(k)
	if !gc.view.IsForgettable(k, s.Object, seen) {
		// The tombstone must stay in the Merkle tree, so restore its tree entry if that is missing.
		// The vnode may have removed the entry while its version vector covered the deletion, and
		// then cleared the vector after a loss of data.
		if _, err := gc.objects.checkObject(k, s.Object, seen); err != nil {
			return err
		}
		answer.Kept++
		switch {
		case s.Object.MustBeKept() || gc.view.IsRetained(k, s.Object):
		case s.Object.IsRegister():
			gc.strict.closeLater(s.Object)
			closed := causal.Ballots{Promised: causal.BallotsOf(s.Object.ToForget(), t.Class).Accepted}
			gc.countWaiting(t.Class, k, closed.Vector(t.Class))
		case gc.history.IsComparedSince(t.Class, s.Object) &&
			!gc.history.SeenByAny(t.Class, k).Dominates(s.Object.Context):
			answer.Stuck++
			gc.addOrphans(answer, t.Class, s.Object.Context, seen)
		}
		return nil
	}
	if err := gc.objects.beginRemoval(t.Class, s); err != nil {
		return err
	}
	isNeeded := gc.ownership.isIncomplete
	if !gc.ownership.slot.isCopy {
		// The tombstone also stays while it holds the id of an exactly-once request whose retry may still arrive.
		isNeeded = isNeeded || s.Object.Remembers(gc.once.closedByAll(t.Class)) ||
			!gc.history.HaveAllSeen(t.Class, k, s.Object.ToForget())
	}
	if isNeeded {
		needed := s.Object.ToForget()
		gc.countWaiting(t.Class, k, needed)
		answer.Kept++
		return nil
	}
	gc.objects.remove(s)
	answer.Reaped++
	return nil
}

// feedTombstoneGCResult is the result of the last tombstone cleanup for a bucket type with a change feed.
type feedTombstoneGCResult struct {
	// since is the tombstone retention cutoff that the cleanup used (see view.View.RetainedSince).
	since time.Time
	// The field kept counts this bucket type's tombstones that had to stay, and stuck counts those that
	// name an orphan (see ReapAnswer). Both are reported again whenever the cleanup skips the type.
	kept, stuck int
	// isSkipped says that reap's current pass over the tombstones skips this bucket type.
	isSkipped bool
}

// maintainFeeds prepares a cleanup pass over all tombstones. It trims the change logs, and finds the
// bucket types to skip. A feed may retain very many tombstones, so a type is skipped if its
// retention cutoff has not moved since the last pass.
func (gc *tombstoneGC) maintainFeeds() error {
	if err := gc.logs.Trim(); err != nil {
		return err
	}
	gc.reapHorizons = [2]view.Horizon{gc.reapHorizons[1], gc.view.Horizon()}
	for name, r := range gc.feedReaps {
		hasNoTombstones := r.kept == 0 && !r.isSkipped
		switch {
		case hasNoTombstones || !gc.view.Types[name].Feed.IsOn():
			delete(gc.feedReaps, name)
		case r.since.Equal(gc.view.RetainedSince(name)):
			r.isSkipped = true
		default:
			*r = feedTombstoneGCResult{since: gc.view.RetainedSince(name)}
		}
	}
	return nil
}

// feedReap returns the result for a bucket type of which the cleanup has found a tombstone. It returns
// nil if the type is never skipped. Counters are not, because reap also adds up their increments.
func (gc *tombstoneGC) feedReap(name string) *feedTombstoneGCResult {
	if t := gc.view.Types[name]; !t.Feed.IsOn() || t.IsCounter {
		return nil
	}
	if gc.feedReaps == nil {
		gc.feedReaps = make(map[string]*feedTombstoneGCResult)
	}
	if gc.feedReaps[name] == nil {
		// The previous pass, if there was one, has kept no tombstone of this type.
		previous, since := gc.reapHorizons[0], gc.view.RetainedSince(name)
		isSkipped := !previous.IsZero() && gc.view.RetainedSinceAt(name, previous).Equal(since)
		gc.feedReaps[name] = &feedTombstoneGCResult{since: since, isSkipped: isSkipped}
	}
	return gc.feedReaps[name]
}
