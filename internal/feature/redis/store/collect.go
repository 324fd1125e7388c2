package store

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// garbageDelay is how long unreferenced pages are kept before deletion, so that commands still
	// reading an older version of a key rarely have to retry.
	garbageDelay = callWithin
	// collectSleepFactor is the ratio of the collector's sleep time to its search time, after a pass
	// that has found more than keptPerGarbage needed pages for each page of garbage. Other passes are
	// not throttled, because they must keep up with writes.
	collectSleepFactor = 10
	keptPerGarbage     = 8
	// searchedMin is the minimum number of keysets that each garbage collection pass requests from
	// the background search (pagedKeysetSearch). These come on top of the keysets that are due in the
	// gcQueue: with n keysets due, the pass requests max(searchedMin, n).
	searchedMin = 16
	// pagesListedMax is roughly how many pages the garbage collector checks at a time.
	// Each costs about 200 bytes of memory.
	pagesListedMax = 50_000
	// deletionsMin and deletionsMax bound how many pages are deleted at the same time. In between, one
	// deletion runs for every garbagePerDeletion pages that wait, so that a backlog gets a larger share
	// of a busy cluster.
	deletionsMin, deletionsMax = 16, 1024
	garbagePerDeletion         = 32
	// reportedFailure is how many times in a row garbage collection of a keyset must fail before that is
	// reported. Fewer failures may just be due to a member's restart.
	reportedFailure = 3
)

// Collect runs the garbage collector, which deletes unreferenced pages of large keys, until the
// store is closed. It calls report for a keyset that has lost a page, or whose collection fails
// repeatedly.
func (s *Store) Collect(report func(keyset.ID, error)) {
	ctx := s.closing
	searching := pagedKeysetSearch{store: s, resumeAt: clock.Now().Add(searchAfter)}
	failures := make(map[keyset.ID]int)
	for {
		ids, continues := s.collector.takeDue(ctx)
		if !continues || !s.calls.Enter() {
			return
		}
		s.collectingSince.CompareAndSwap(nil, new(clock.Now()))
		pass := gcPass{Store: s, failures: failures, report: report}
		pass.run(ctx, append(ids, searching.take(ctx, max(searchedMin, len(ids)))...))
		if len(failures) == 0 {
			s.collectingSince.Store(nil)
		}
		s.calls.Leave()
		if pass.kept > keptPerGarbage*pass.found {
			clock.Sleep(ctx, min(collectSleepFactor*pass.searchTime, searchAfter))
		}
	}
}

// GarbageLag returns for how long the garbage collector has been working, or retrying, without
// finishing all keysets that were due.
func (s *Store) GarbageLag() time.Duration {
	if since := s.collectingSince.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

// A gcPass deletes the garbage pages of the keysets that are due at one time.
type gcPass struct {
	*Store
	// failures counts the consecutive failed passes of each keyset. All passes share it.
	failures map[keyset.ID]int
	report   func(keyset.ID, error)

	// failed has the first error of each keyset in this pass.
	failed map[keyset.ID]error
	// postponed has the keysets whose garbage a backup has kept.
	postponed map[keyset.ID]bool
	// garbage has the pages that wait for their deletion.
	garbage []listedPage
	// found and kept count the pages that were garbage, and those that were still needed. searchTime
	// is how long it took to tell them apart.
	found, kept int
	searchTime  time.Duration
}

func (p *gcPass) run(ctx context.Context, ids []keyset.ID) {
	if !p.isPrepared() {
		clear(p.failures)
		return
	}
	p.failed = make(map[keyset.ID]error)
	p.postponed = make(map[keyset.ID]bool)
	spans := spansOf(ids)
	for _, span := range spans {
		if err := p.search(ctx, span); err != nil {
			p.fail(err, span...)
		}
	}
	p.deleteAfterDelay(ctx)
	if ctx.Err() != nil {
		return
	}
	for _, span := range spans {
		for _, id := range span {
			p.conclude(id)
		}
	}
}

// search finds the garbage of a span by the cheaper kind of listing. It stops at the first listing
// that fails, because all of them need the same partitions.
func (p *gcPass) search(ctx context.Context, span keysetSpan) error {
	switch isDense, err := p.isDense(ctx, span); {
	case err != nil:
		return err
	case isDense:
		return p.searchTogether(ctx, span)
	}
	for _, i := range rand.Perm(len(span)) { // no keyset may always come after one that fails
		if err := p.searchTogether(ctx, span[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

// searchTogether finds the garbage of a span with one listing, which has several stages if there
// are many pages. It returns the error of the listing.
func (p *gcPass) searchTogether(ctx context.Context, span keysetSpan) error {
	partitions := make([]ring.PartitionID, p.member.State().Ring.Partitions())
	for i := range partitions {
		partitions[i] = ring.PartitionID(i)
	}
	for len(partitions) > 0 && ctx.Err() == nil {
		began, failedBefore := clock.Now(), len(p.failed)
		listed, left, err := p.listSpan(ctx, span, partitions)
		if err != nil {
			return err
		}
		partitions = left
		p.examine(ctx, span, listed, len(left) == 0)
		if len(p.failed) == failedBefore { // a timeout is no work, and must not lengthen the sleep
			p.searchTime += time.Since(began)
		}
		if len(p.garbage) >= pagesListedMax {
			p.deleteAfterDelay(ctx)
		}
	}
	return ctx.Err()
}

// examine adds the garbage among each keyset's listed pages to p.garbage. In the last stage of a
// listing, it also removes the keysets' expired keys.
func (p *gcPass) examine(ctx context.Context, span keysetSpan, listed [][]listedPage, isLastStage bool) {
	garbage := make([][]listedPage, len(span))
	errs := make([]error, len(span))
	_ = p.each(len(span), func(i int) error {
		if p.failed[span[i]] != nil {
			return nil
		}
		var usage keyset.PageUsage
		garbage[i], usage, errs[i] = p.garbageAmong(span[i], listed[i])
		if errs[i] == nil && isLastStage {
			errs[i] = p.removeExpired(ctx, span[i], &usage)
		}
		return ctx.Err()
	})
	for i, id := range span {
		p.garbage = append(p.garbage, garbage[i]...)
		p.found += len(garbage[i])
		p.kept += len(listed[i]) - len(garbage[i])
		if errors.Is(errs[i], errKept) {
			p.postponed[id] = true
		} else if errs[i] != nil {
			p.fail(errs[i], id)
		}
	}
}

func (p *gcPass) deleteAfterDelay(ctx context.Context) {
	if len(p.garbage) > 0 && clock.Sleep(ctx, garbageDelay) {
		p.deleteGarbage(ctx)
	}
}

func (p *gcPass) deleteGarbage(ctx context.Context) {
	errs := make([]error, len(p.garbage))
	atOnce := min(max(len(p.garbage)/garbagePerDeletion, deletionsMin), deletionsMax)
	_ = p.eachUpTo(atOnce, len(p.garbage), func(i int) error {
		page := p.garbage[i]
		p.cache.drop(page.pageName)
		deletion := replica.Write{Key: page.key(), Delete: true, Context: page.context}
		errs[i] = p.writePageObject(deletion, clock.Now().Add(p.callTime()))
		return ctx.Err()
	})
	for i, err := range errs {
		if err != nil {
			p.fail(err, p.garbage[i].keyset)
		}
	}
	p.garbage = nil
}

func (p *gcPass) fail(err error, ids ...keyset.ID) {
	for _, id := range ids {
		p.failed[id] = cmp.Or(p.failed[id], err)
	}
}

// conclude records the outcome for a keyset. After a failure, it schedules another attempt.
func (p *gcPass) conclude(id keyset.ID) {
	err := p.failed[id]
	failures := p.failures[id] + 1
	delete(p.failures, id)
	switch {
	case err == nil:
	case err != error(errPageMissing):
		if failures == reportedFailure {
			p.report(id, err)
		}
		if p.collector.add(id, clock.Now().Add(collectAfter)) {
			p.failures[id] = failures
		}
	case p.isRunnerOf(id):
		// Only the first live owner reports a missing page. If another member finds a page missing, the
		// page was most likely just garbage collected.
		p.report(id, err)
		p.collector.add(id, clock.Now().Add(searchAfter))
	}
}
