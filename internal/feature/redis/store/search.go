package store

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// searchAfter is the delay of the first pagedKeysetSearch, and of a retry after a failure.
	// searchEvery is the interval between successful searches.
	searchAfter, searchEvery = time.Minute, time.Hour
	// searchFor is roughly how long a pagedKeysetSearch lists pages before it yields to garbage
	// collection.
	searchFor = collectAfter / collectSleepFactor
)

// A pagedKeysetSearch periodically finds the keysets that have pages, so that their garbage gets
// collected. It searches the partitions whose first owner is this member. The in-memory gcQueue is
// not enough, because it is lost when a member dies. The search runs in short stages.
type pagedKeysetSearch struct {
	store    *Store
	resumeAt time.Time
	left     []searchRange
	// The field found buffers the keysets that s.take has yet to return. The seen set has a size
	// limit, and filters out recent duplicates, which occur because a keyset's pages are spread over
	// many partitions.
	found     []keyset.ID
	seen      map[keyset.ID]bool
	hasFailed bool
}

type searchRange struct {
	partition ring.PartitionID
	db        int
}

// take returns up to count keysets. If none are buffered and the next stage is due, it runs that
// stage first.
func (s *pagedKeysetSearch) take(ctx context.Context, count int) (ids []keyset.ID) {
	if len(s.found) == 0 && clock.Now().After(s.resumeAt) {
		s.runStage(ctx)
	}
	count = min(count, len(s.found))
	ids, s.found = s.found[:count], s.found[count:]
	return ids
}

func (s *pagedKeysetSearch) runStage(ctx context.Context) {
	if len(s.left) == 0 {
		s.seen = make(map[keyset.ID]bool)
		s.hasFailed = false
		for p, db := range s.store.ownRanges() {
			s.left = append(s.left, searchRange{p, db})
		}
	}
	began := clock.Now()
	for ; len(s.left) > 0 && time.Since(began) < searchFor && len(s.found) < gcQueueMax &&
		ctx.Err() == nil; s.left = s.left[1:] {
		_, err := s.store.listPages(ctx, s.left[0].db, []ring.PartitionID{s.left[0].partition},
			replica.KeyRange{}, s.addKeysetOf)
		s.hasFailed = s.hasFailed || err != nil
	}
	switch {
	case len(s.left) > 0:
		s.resumeAt = clock.Now().Add(collectSleepFactor * time.Since(began))
	case s.hasFailed:
		s.resumeAt = clock.Now().Add(searchAfter)
		s.seen = nil
	default:
		s.resumeAt = clock.Now().Add(searchEvery)
		s.seen = nil
	}
}

func (s *pagedKeysetSearch) addKeysetOf(page listedPage) (hasEnough bool) {
	if !s.seen[page.keyset] {
		if len(s.seen) == gcQueueMax {
			clear(s.seen)
		}
		s.seen[page.keyset] = true
		s.found = append(s.found, page.keyset)
	}
	return false
}
