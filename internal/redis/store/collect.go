package store

import (
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/ordered"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/internal/redis/paged"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// garbageDelay is how long unreferenced pages are kept before deletion, so that commands still
	// reading an older version of a key rarely have to retry.
	garbageDelay = callWithin
	// collectSleepFactor is the ratio of the page garbage collector's sleep time to its search
	// time. Deletions are not throttled, because they must keep up with writes.
	collectSleepFactor = 10
	// expirySleepFactor throttles garbage collection of a group that is not being written but whose
	// keys keep expiring. The next scan waits this many times as long as the last one took.
	expirySleepFactor = 100
	// searchedMin is the minimum number of groups that each garbage collection pass requests from
	// the background search (pagedGroupSearch). These come on top of the groups that are due in the
	// gcQueue: with n groups due, the pass requests max(searchedMin, n).
	searchedMin = 16
	// pagesListedMax is roughly how many of a group's pages the garbage collector checks at a time.
	// Each costs about 200 bytes of memory.
	pagesListedMax = 50_000
	// deletionsMax is how many pages are deleted at the same time.
	deletionsMax = 16
	// reportedFailure is how many times in a row garbage collection of a group must fail before that is
	// reported. Fewer failures may just be due to a member's restart.
	reportedFailure = 3
)

// Collect runs the garbage collector, which deletes unreferenced pages of large keys, until the
// store is closed. It calls report for a group that has lost a page, or whose collection fails
// repeatedly.
func (s *Store) Collect(report func(group.ID, error)) {
	ctx := s.closing
	searching := pagedGroupSearch{store: s, resumeAt: clock.Now().Add(searchAfter)}
	failures := make(map[group.ID]int)
	for {
		ids, continues := s.collector.takeDue(ctx)
		if !continues || !s.calls.Enter() {
			return
		}
		s.collectAll(ctx, append(ids, searching.take(ctx, max(searchedMin, len(ids)))...), failures, report)
		s.calls.Leave()
	}
}

// A listedPage is a page found by a listing, with the causal context needed to delete it.
type listedPage struct {
	pageName
	context causal.Context
}

// collectAll deletes the garbage pages of the given groups. It tracks each group's consecutive
// failures in the failures map.
func (s *Store) collectAll(
	ctx context.Context, ids []group.ID, failures map[group.ID]int, report func(group.ID, error),
) {
	const gatheredMax = 10_000 // delete garbage once more than this many pages have accumulated
	var garbage []listedPage
	for from := ring.PartitionID(0); len(ids) > 0 && ctx.Err() == nil; {
		id, began := ids[0], clock.Now()
		found, next, err := s.findGarbage(ctx, id, from)
		from = next
		if next == 0 {
			ids = ids[1:]
		}
		garbage = append(garbage, found...)
		switch {
		case err == nil:
			delete(failures, id)
		case err != error(errPageMissing):
			if len(failures) == gcQueueMax {
				clear(failures)
			}
			failures[id]++
			if failures[id] == reportedFailure {
				report(id, err)
			}
			s.collector.add(id, clock.Now().Add(collectAfter))
		case s.isRunnerOf(id):
			// Only the first live owner reports a missing page. If another member finds a page missing, the
			// page was most likely just garbage collected.
			report(id, err)
			s.collector.add(id, clock.Now().Add(searchAfter))
		}
		rest := collectSleepFactor * time.Since(began)
		if len(garbage) > 0 && (len(ids) == 0 || len(garbage) > gatheredMax) && clock.Sleep(ctx, garbageDelay) {
			s.deletePages(ctx, garbage)
			garbage = nil
			rest -= time.Since(began)
		}
		clock.Sleep(ctx, min(rest, searchAfter))
	}
}

// findGarbage returns pages that the given group will never need again. A group's pages are spread
// over partitions, so it may take several calls: pass 0 as from, and then the returned next, until
// next is 0.
//
// The last call also removes the group's expired keys. If that fails, it returns the garbage
// together with the error.
func (s *Store) findGarbage(
	ctx context.Context, id group.ID, from ring.PartitionID,
) (garbage []listedPage, next ring.PartitionID, err error) {
	if !s.isPrepared() {
		return nil, 0, nil
	}
	var partitions []ring.PartitionID
	for p := int(from); p < s.member.State().Ring.Partitions(); p++ {
		partitions = append(partitions, ring.PartitionID(p))
	}
	var listed []listedPage
	left, err := s.listPages(ctx, id.DB, partitions, id.Name+"/", func(page listedPage) bool {
		if page.group == id {
			page.group = id // share one copy of the name among all pages
			listed = append(listed, page)
		}
		return len(listed) >= s.pagesListedMax
	})
	if err != nil {
		return nil, 0, err
	}
	garbage, usage, err := s.garbageAmong(id, listed)
	if err != nil {
		return nil, 0, err
	}
	if len(left) > 0 {
		return garbage, left[0], nil
	}
	return garbage, 0, s.removeExpired(ctx, id, &usage)
}

// garbageAmong returns the listed pages that the group will never need again. It first forces a
// write of the group, so that any conditional write in flight that would reference one of those
// pages fails. See group.PageUsage.
func (s *Store) garbageAmong(id group.ID, listed []listedPage) (_ []listedPage, none group.PageUsage, _ error) {
	if _, err := s.take(id, group.Step{Kind: group.StepKeep}, clock.Now().Add(s.callTime())); err != nil {
		return nil, none, err
	}
	found, err := s.read(id.Key(), clock.Now().Add(s.callTime()))
	if err != nil {
		return nil, none, err
	}
	g, err := found.decode(id, &groupPages{store: s, id: id, isSweeping: true})
	if err != nil {
		return nil, none, err
	}
	began, now := clock.Now(), s.member.TimeOfDay().Earliest.UnixMilli()
	noteAt := func(at int64) {
		s.collector.add(id, clock.Now().Add(time.Duration(min(at-now, searchEvery.Milliseconds()))*time.Millisecond))
	}
	if g.KeptUntil != 0 {
		noteAt(g.KeptUntil)
		return nil, none, nil
	}
	counted := make([]paged.PageID, len(listed))
	for i := range listed {
		counted[i] = listed[i].PageID
	}
	usage, err := g.PageUsage(now, counted)
	if err != nil {
		return nil, none, err
	}
	if usage.NextExpiry != 0 && len(listed) > 0 && s.isRunnerOf(id) {
		noteAt(max(usage.NextExpiry, now+expirySleepFactor*time.Since(began).Milliseconds()))
	}
	if slices.ContainsFunc(counted, usage.IsUndecided) {
		noteAt(now)
	}
	garbage := slices.DeleteFunc(listed, func(page listedPage) bool { return usage.Needs(page.PageID) })
	return garbage, usage, nil
}

// isRunnerOf reports whether this member is the first live owner of the given group, and so
// normally executes its commands.
func (s *Store) isRunnerOf(id group.ID) bool {
	owners := ownersOf(s.member.State(), id)
	first := slices.IndexFunc(owners, func(owner ring.MemberID) bool {
		return owner == s.member.ID() || s.member.IsUp(owner)
	})
	return first >= 0 && owners[first] == s.member.ID()
}

// listPages calls found(page) for each page in the given partitions whose key starts with prefix.
// If the callback returns true, listPages finishes the current partition and returns the partitions
// not yet listed.
func (s *Store) listPages(
	ctx context.Context, db int, partitions []ring.PartitionID, prefix string, found func(listedPage) (hasEnough bool),
) ([]ring.PartitionID, error) {
	if _, exists := s.member.State().BucketType(state.RedisPagesType); !exists {
		return nil, nil
	}
	left, hasEnough := partitions, false
	first := replica.Range{
		Type:     state.RedisPagesType,
		Bucket:   redisdb.Bucket(db),
		Keys:     replica.PrefixRange(prefix),
		Limit:    pageRecordsMax,
		BytesMax: pageBytesMax,
		Heads:    true,
	}
	for window := range slices.Chunk(partitions, windowMax) {
		answers, err := s.member.ReadRanges(ctx, window, first, replica.Options{})
		for i := 0; i < len(answers) && err == nil && !hasEnough; i++ {
			left = left[1:]
			for ask, records := first, answers[i]; err == nil; records, err = s.readPage(ctx,
				window[i], ask, replica.Options{}) {
				for _, record := range records.Parts {
					if name, ok := pageAt(db, record.Name); ok {
						hasEnough = found(listedPage{name, causal.Context{Seen: record.Object.Context}})
					}
				}
				if ask = ordered.RangeAfter(ask, records); records.Done {
					break
				}
			}
		}
		if err != nil || hasEnough {
			return left, err
		}
	}
	return nil, nil
}

func (s *Store) deletePages(ctx context.Context, garbage []listedPage) {
	for some := range slices.Chunk(garbage, deletionsMax) {
		if ctx.Err() != nil {
			return
		}
		_ = s.each(len(some), func(i int) error {
			s.cache.drop(some[i].pageName)
			deletion := replica.Write{Key: some[i].key(), Delete: true, Context: some[i].context}
			if s.writePageObject(deletion, clock.Now().Add(s.callTime())) != nil {
				s.collector.add(some[i].group, clock.Now())
			}
			return nil
		})
	}
}
