package store

import (
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/ordered"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// garbageLife is how long garbage stays, so that commands which have read an earlier root seldom have to begin again.
	garbageLife = callWithin
	// collectRest is how many times as long as it has looked for garbage the collector rests. Deletions have to keep up with writes.
	collectRest = 10
	// expiryRest is the same for a group that nobody writes, and whose keys keep expiring.
	expiryRest = 100
	// A member searches its partitions for groups with pages, because the member that has noted a group may have died.
	searchAfter, searchEvery = time.Minute, time.Hour
	// deletionsMax is how many pages are deleted at the same time.
	deletionsMax = 16
)

// Collect deletes the pages that no group needs any more, until Close. It reports the groups that it can't collect for a lost page.
func (s *Store) Collect(report func(group.ID, error)) {
	ctx := s.closing
	for nextSearch := clock.Now().Add(searchAfter); ; {
		ids, goesOn := s.collector.takeDue(ctx)
		if !goesOn || !s.calls.Enter() {
			return
		}
		s.collectAll(ctx, ids, report)
		if clock.Now().After(nextSearch) {
			if nextSearch = clock.Now().Add(searchEvery); s.search(ctx) != nil {
				nextSearch = clock.Now().Add(searchAfter)
			}
		}
		s.calls.Leave()
	}
}

// A listedPage is a page with the context that deletes it.
type listedPage struct {
	pageName
	context causal.Context
}

func (s *Store) collectAll(ctx context.Context, ids []group.ID, report func(group.ID, error)) {
	const gatheredMax = 10_000 // pages, unless one group has more
	var garbage []listedPage
	for i := 0; i < len(ids) && ctx.Err() == nil; i++ {
		began := clock.Now()
		found, err := s.findGarbage(ctx, ids[i])
		switch garbage = append(garbage, found...); {
		case err == nil:
		case err != error(errPageMissing):
			s.collector.note(ids[i], clock.Now().Add(collectAfter))
		case s.isRunnerOf(ids[i]): // elsewhere, the runner's collector has most likely been quicker
			report(ids[i], err)
			s.collector.note(ids[i], clock.Now().Add(searchAfter))
		}
		rest := collectRest * time.Since(began)
		if len(garbage) > 0 && (i == len(ids)-1 || len(garbage) > gatheredMax) && clock.Sleep(ctx, garbageLife) {
			s.deletePages(ctx, garbage)
			garbage, rest = nil, rest-time.Since(began)
		}
		clock.Sleep(ctx, min(rest, searchAfter))
	}
}

// findGarbage returns the pages that a group will never need again. See group.Census for the order of its steps.
func (s *Store) findGarbage(ctx context.Context, id group.ID) (listed []listedPage, err error) {
	if !s.isPrepared() {
		return nil, nil
	}
	all := make([]ring.PartitionID, s.member.State().Ring.Partitions())
	for i := range all {
		all[i] = ring.PartitionID(i)
	}
	err = s.listPages(ctx, id.DB, all, id.Name+"/", func(page listedPage) {
		if page.group == id {
			page.group = id // which shares the name
			listed = append(listed, page)
		}
	})
	if err == nil {
		_, err = s.take(id, group.Step{Kind: group.StepKeep}, clock.Now().Add(callWithin))
	}
	if err != nil {
		return nil, err
	}
	found, err := s.read(id.Key(), clock.Now().Add(callWithin))
	if err != nil {
		return nil, err
	}
	g, err := found.decode(id, &pages{store: s, id: id, isSweeping: true})
	if err != nil {
		return nil, err
	}
	began, now := clock.Now(), s.member.TimeOfDay().Earliest.UnixMilli()
	noteAt := func(at int64) {
		s.collector.note(id, clock.Now().Add(time.Duration(min(at-now, searchEvery.Milliseconds()))*time.Millisecond))
	}
	if g.KeptUntil != 0 {
		noteAt(g.KeptUntil)
		return nil, nil
	}
	census, err := g.Census(now)
	if err != nil {
		return nil, err
	}
	if census.NextExpiry != 0 && len(listed) > 0 && s.isRunnerOf(id) {
		noteAt(max(census.NextExpiry, now+expiryRest*time.Since(began).Milliseconds()))
	}
	if slices.ContainsFunc(listed, func(page listedPage) bool { return census.IsUndecided(page.PageID) }) {
		noteAt(now)
	}
	for names := range slices.Chunk(census.Expired, batchStepsMax) {
		if _, err := s.take(id, group.Step{Kind: group.StepKeep, Names: names}, clock.Now().Add(callWithin)); err != nil || ctx.Err() != nil {
			break // NextExpiry brings the collector back
		}
	}
	return slices.DeleteFunc(listed, func(page listedPage) bool { return census.Needs(page.PageID) }), nil
}

// isRunnerOf reports whether this member is the first owner of a group that is up.
func (s *Store) isRunnerOf(id group.ID) bool {
	owners := ownersOf(s.member.State(), id)
	first := slices.IndexFunc(owners, func(owner ring.MemberID) bool { return owner == s.member.ID() || s.member.IsUp(owner) })
	return first >= 0 && owners[first] == s.member.ID()
}

// listPages calls found with each page in some partitions whose key has a prefix.
func (s *Store) listPages(ctx context.Context, db int, partitions []ring.PartitionID, prefix string, found func(listedPage)) error {
	if _, exists := s.member.State().BucketType(state.RedisPagesType); !exists {
		return nil
	}
	first := replica.Range{Type: state.RedisPagesType, Bucket: Bucket(db), Keys: replica.PrefixRange(prefix), Limit: pageRecordsMax, BytesMax: pageBytesMax, Heads: true}
	for window := range slices.Chunk(partitions, windowMax) {
		answers, err := s.member.ReadRanges(ctx, window, first, replica.Options{})
		for i := 0; i < len(answers) && err == nil; i++ {
			for ask, records := first, answers[i]; err == nil; records, err = s.readPage(ctx, window[i], ask, replica.Options{}) {
				for _, record := range records.Parts {
					if name, ok := pageAt(db, record.Name); ok {
						found(listedPage{name, causal.Context{Seen: record.Object.Context}})
					}
				}
				if ask = ordered.RangeAfter(ask, records); records.Done {
					break
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) deletePages(ctx context.Context, garbage []listedPage) {
	for some := range slices.Chunk(garbage, deletionsMax) {
		if ctx.Err() != nil {
			return
		}
		_ = s.each(len(some), func(i int) error {
			s.cache.drop(some[i].pageName)
			if s.writePageObject(replica.Write{Key: some[i].key(), Delete: true, Context: some[i].context}, clock.Now().Add(callWithin)) != nil {
				s.collector.note(some[i].group, clock.Now())
			}
			return nil
		})
	}
}

// search notes each group that has pages in the partitions whose first owner this member is.
func (s *Store) search(ctx context.Context) error {
	for p, db := range s.ownRanges() {
		began := clock.Now()
		if err := s.listPages(ctx, db, []ring.PartitionID{p}, "", func(page listedPage) { s.collector.note(page.group, began) }); err != nil {
			return err
		}
		clock.Sleep(ctx, collectRest*time.Since(began))
	}
	return nil
}
