package store

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/ring"
)

const (
	// The first search begins searchAfter after the start, and so does the next after a failure.
	searchAfter, searchEvery = time.Minute, time.Hour
	// searchFor is about how long a search lists pages before the collector goes on.
	searchFor = collectAfter / collectRest
)

// A search finds the groups that have pages in the partitions whose first owner this member is. It is needed because the member
// that has noted a group may have died. It goes on in short stages, and begins anew after its end.
type search struct {
	store    *Store
	resumeAt time.Time
	left     []searchRange
	// found has the groups that are not taken yet. Seen has the latest that were found: the pages of a group are in many partitions.
	found     []group.ID
	seen      map[group.ID]bool
	hasFailed bool
}

type searchRange struct {
	partition ring.PartitionID
	db        int
}

// take returns up to so many groups. If it has none, it goes on searching, unless it rests.
func (s *search) take(ctx context.Context, count int) (ids []group.ID) {
	if len(s.found) == 0 && clock.Now().After(s.resumeAt) {
		s.goOn(ctx)
	}
	count = min(count, len(s.found))
	ids, s.found = s.found[:count], s.found[count:]
	return ids
}

func (s *search) goOn(ctx context.Context) {
	if len(s.left) == 0 {
		s.seen, s.hasFailed = make(map[group.ID]bool), false
		for p, db := range s.store.ownRanges() {
			s.left = append(s.left, searchRange{p, db})
		}
	}
	began := clock.Now()
	for ; len(s.left) > 0 && time.Since(began) < searchFor && len(s.found) < agendaMax && ctx.Err() == nil; s.left = s.left[1:] {
		_, err := s.store.listPages(ctx, s.left[0].db, []ring.PartitionID{s.left[0].partition}, "", s.note)
		s.hasFailed = s.hasFailed || err != nil
	}
	switch {
	case len(s.left) > 0:
		s.resumeAt = clock.Now().Add(collectRest * time.Since(began))
	case s.hasFailed:
		s.resumeAt, s.seen = clock.Now().Add(searchAfter), nil
	default:
		s.resumeAt, s.seen = clock.Now().Add(searchEvery), nil
	}
}

func (s *search) note(page listedPage) (hasEnough bool) {
	if !s.seen[page.group] {
		if len(s.seen) == agendaMax {
			clear(s.seen)
		}
		s.seen[page.group], s.found = true, append(s.found, page.group)
	}
	return false
}
