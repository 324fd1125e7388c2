package vnode

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// reap removes tombstones that are no longer needed. Each call visits one page of the index of tombstones
// (see records.GraveKey).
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
func (p *partition) reap(m replica.Reap) error {
	if !p.ownership.slot.isCopy {
		p.once.closeExpired() // anti-entropy sessions do this too, but a partition with a single owner has no sessions
	}
	page := progressOf[tombstoneGCProgress](p)
	if !m.Started && !page.hasBegunPass {
		if err := p.maintainFeeds(); err != nil {
			return err
		}
		if p.maySkipReapPass() {
			p.mergeTerms()
			p.strict.closeTerms(p.x.config.OnceWindow)
			p.answerAfterAll(p.reapPass.total)
			return nil
		}
		p.beginReapPass()
		page.hasBegunPass = true
	}
	if !page.isRead {
		if err := p.readReapPage(m, page); err != nil {
			return err
		}
		p.mergeTerms()
		p.folder.beginPage()
	}
	answer := &page.answer
	for ; len(page.keys) > 0; page.keys = page.keys[1:] {
		k := page.keys[0]
		p.batch.Reads.BeginReads()
		before, waiting := *answer, p.reapPass.waiting
		if err := p.reapKey(k, page); err != nil {
			return err
		}
		if answer.Reaped == before.Reaped && p.reapPass.waiting == waiting {
			p.reapPass.open++
		}
		if r := p.feedReaps[k.Type]; r != nil {
			r.kept += answer.Kept - before.Kept
			r.stuck += answer.Stuck - before.Stuck
		}
	}
	p.reapPass.total.Kept += answer.Kept
	p.reapPass.total.Stuck += answer.Stuck
	p.reapPass.total.Done = answer.Done
	if answer.Done {
		p.strict.closeTerms(p.x.config.OnceWindow)
	}
	if len(page.uncompared) > 0 {
		answer.Uncompared = &replica.CounterList{Keys: page.uncompared, UpTo: page.foldableUpTo}
	}
	p.answerAfterAll(*answer)
	return nil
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
func (p *partition) readReapPage(m replica.Reap, page *tombstoneGCProgress) error {
	lower, upper := storage.GraveRange(uint32(p.id))
	if m.Started {
		lower = storage.Successor(records.GraveKey(p.id, m.After))
	}
	answer := replica.ReapAnswer{Done: true}
	var keys []replica.Key
	p.batch.Expect(m.Limit, p.batch.BytesMax)
	if err := p.batch.Scan(lower, upper, func(key, _ []byte) bool {
		if len(keys) == m.Limit {
			answer.Done = false
			return false
		}
		parsed, err := storage.ParseGraveKey(key)
		if err != nil {
			return true
		}
		k := records.KeyOf(parsed)
		if r := p.feedReap(k.Type); r != nil && r.isSkipped {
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
		p.objects.prefetchMerge(k)
	}
	if err := p.batch.Reads.Check(); err != nil {
		return err
	}
	page.isRead = true
	page.keys = keys
	page.answer = answer
	return nil
}

func (p *partition) mergeTerms() {
	if !p.ownership.isIncomplete {
		p.strict.recordMergedTerms(p.ownership.role(), p.ownership.incarnation)
	}
}

func (p *partition) reapKey(k replica.Key, page *tombstoneGCProgress) error {
	answer := &page.answer
	t, isKnown := p.view.Types[k.Type]
	s, err := p.batch.Load(k)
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
		if err := p.trees.CheckAbsent(t.Class, k); err != nil {
			return err
		}
	}
	if p.counters.AwaitsFolding(k, s.Object) {
		switch isRemoved, err := p.folder.reapFolded(t.Class, s, page); {
		case records.IsCorrupt(err):
			// One of the counter's increments is corrupt. Report it and go on: a read or the next
			// tree check will find it too.
			p.notice(NoticeReadFailed, err.Error())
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
		p.batch.Delete(records.GraveKey(p.id, k))
		return nil
	}
	seen := p.history.Known(k)
	if !p.view.IsForgettable(k, s.Object, seen) {
		// The tombstone must stay in the Merkle tree, so restore its tree entry if that is missing.
		// The vnode may have removed the entry while its version vector covered the deletion, and
		// then cleared the vector after a loss of data.
		if _, err := p.objects.checkObject(k, s.Object, seen); err != nil {
			return err
		}
		answer.Kept++
		switch {
		case s.Object.MustBeKept() || p.view.IsRetained(k, s.Object):
		case s.Object.IsRegister():
			p.strict.closeLater(s.Object)
			closed := causal.Ballots{Promised: causal.BallotsOf(s.Object.ToForget(), t.Class).Accepted}
			p.countWaiting(t.Class, k, closed.Vector(t.Class))
		case p.history.IsComparedSince(t.Class, s.Object) &&
			!p.history.SeenByAny(t.Class, k).Dominates(s.Object.Context):
			answer.Stuck++
		}
		return nil
	}
	if err := p.objects.beginRemoval(t.Class, s); err != nil {
		return err
	}
	isNeeded := p.ownership.isIncomplete
	if !p.ownership.slot.isCopy {
		// The tombstone also stays while it holds the id of an exactly-once request whose retry may still arrive.
		isNeeded = isNeeded || s.Object.Remembers(p.once.closedByAll(t.Class)) ||
			!p.history.HaveAllSeen(t.Class, k, s.Object.ToForget())
	}
	if isNeeded {
		needed := s.Object.ToForget()
		p.countWaiting(t.Class, k, needed)
		answer.Kept++
		return nil
	}
	p.objects.remove(s)
	answer.Reaped++
	return nil
}

// expired returns keys whose values have all expired, so that the member deletes them. It removes
// nothing itself: these deletions are coordinated like all others, so that all owners learn of
// them.
func (p *partition) expired(m replica.Expired) error {
	by := m.By
	if by.IsZero() {
		by = p.view.TimeReached
	}
	type note struct {
		key    replica.Key
		millis int64
	}
	var notes []note
	lower, upper := storage.ExpiryRange(uint32(p.id), by.UnixMilli()+1)
	var answer replica.ExpiredAnswer
	left := p.batch.Limit(m.Limit)
	p.batch.Expect(left, p.batch.BytesMax)
	if err := p.batch.Scan(records.Clamp([]byte(m.From), lower, upper), upper, func(key, _ []byte) bool {
		if left == 0 {
			answer.Next = string(key)
			return false
		}
		left--
		parsed, millis, err := storage.ParseExpiryKey(key)
		if err == nil && p.view.MaySweep(records.KeyOf(parsed).Type, millis) {
			notes = append(notes, note{records.KeyOf(parsed), millis})
		}
		return true
	}); err != nil {
		return err
	}
	for _, n := range notes {
		p.batch.PrefetchRecord(n.key)
	}
	if err := p.batch.Reads.EndReads(); err != nil {
		return err
	}
	for _, n := range notes {
		s, err := p.batch.Load(n.key)
		if records.IsCorrupt(err) {
			continue
		}
		if err != nil {
			return err
		}
		if records.LastExpiry(s.Object) != n.millis {
			p.batch.Delete(records.ExpiryKey(p.id, n.millis, n.key))
			continue
		}
		answer.Keys = append(answer.Keys, n.key)
		answer.Contexts = append(answer.Contexts, s.Object.Context)
		answer.Largest = max(answer.Largest, replica.SizeOf(s.Object).Bytes)
	}
	p.answerAfterAll(answer)
	return nil
}

// feedTombstoneGCResult is the result of the last tombstone cleanup for a bucket type with a change feed.
type feedTombstoneGCResult struct {
	// since is the tombstone retention cutoff that the cleanup used (see view.View.RetainedSince).
	since time.Time
	// The field kept counts this bucket type's tombstones that had to stay, and stuck counts those that
	// may stay forever (see ReapAnswer). Both are reported again whenever the cleanup skips the type.
	kept, stuck int
	// isSkipped says that reap's current pass over the tombstones skips this bucket type.
	isSkipped bool
}

// maintainFeeds prepares a cleanup pass over all tombstones. It trims the change logs, and finds the
// bucket types to skip. A feed may retain very many tombstones, so a type is skipped if its
// retention cutoff has not moved since the last pass.
func (p *partition) maintainFeeds() error {
	if err := p.logs.Trim(); err != nil {
		return err
	}
	p.reapHorizons = [2]view.Horizon{p.reapHorizons[1], p.view.Horizon()}
	for name, r := range p.feedReaps {
		hasNoTombstones := r.kept == 0 && !r.isSkipped
		switch {
		case hasNoTombstones || !p.view.Types[name].Feed.IsOn():
			delete(p.feedReaps, name)
		case r.since.Equal(p.view.RetainedSince(name)):
			r.isSkipped = true
		default:
			*r = feedTombstoneGCResult{since: p.view.RetainedSince(name)}
		}
	}
	return nil
}

// feedReap returns the result for a bucket type of which the cleanup has found a tombstone. It returns
// nil if the type is never skipped. Counters are not, because reap also adds up their increments.
func (p *partition) feedReap(name string) *feedTombstoneGCResult {
	if t := p.view.Types[name]; !t.Feed.IsOn() || t.IsCounter {
		return nil
	}
	if p.feedReaps == nil {
		p.feedReaps = make(map[string]*feedTombstoneGCResult)
	}
	if p.feedReaps[name] == nil {
		// The previous pass, if there was one, has kept no tombstone of this type.
		previous, since := p.reapHorizons[0], p.view.RetainedSince(name)
		isSkipped := !previous.IsZero() && p.view.RetainedSinceAt(name, previous).Equal(since)
		p.feedReaps[name] = &feedTombstoneGCResult{since: since, isSkipped: isSkipped}
	}
	return p.feedReaps[name]
}
