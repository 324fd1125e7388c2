package mirror

import (
	"context"
	"slices"

	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// nextChanges waits for the next changes of the feed. The first call opens the feed, which
// stays open until that call's ctx ends.
func (s *sourceServer) nextChanges(ctx context.Context, r *mirrorpb.Follow) (_ *mirrorpb.Changes, err error) {
	s.following.Lock()
	defer s.following.Unlock()
	if s.following.next == nil {
		s.following.next, err = s.openFeed(ctx, r)
		if err != nil {
			return nil, err
		}
		s.following.behind = make(map[ring.PartitionID]int64)
	}
	changes, err := s.following.next()
	if err != nil {
		return nil, err
	}
	return s.changesLocked(changes), nil
}

func (s *sourceServer) openFeed(ctx context.Context, r *mirrorpb.Follow) (_ Feed, err error) {
	source := feed.Source{Type: s.Type.Name, Feed: s.Type.Feed, FromNow: true}
	for i := range sectionID(s.sectionCount()) {
		if slices.Contains(r.Sections, uint32(i)) {
			source.Only = append(source.Only, s.partitionsOf(i)...)
		}
	}
	from := make(map[ring.PartitionID]replica.Position)
	for _, p := range source.Only {
		if encoded, ok := r.Positions[uint32(p)]; ok {
			from[p], err = replica.DecodePosition(encoded)
			if err != nil {
				return nil, err
			}
		}
	}
	return s.runtime().OpenFeed(ctx, source, from), nil
}

// awaitFeed waits for the feed's goroutine to exit. The feed's context must already be cancelled,
// and all requests must have returned.
func (s *sourceServer) awaitFeed() {
	for err := error(nil); s.following.next != nil && err == nil; {
		_, err = s.following.next()
	}
}

func (s *sourceServer) changesLocked(c *Changes) *mirrorpb.Changes {
	out := &mirrorpb.Changes{CaughtUp: c.caughtUp, BacklogMs: c.backlog.Milliseconds(), Positions: make(map[uint32][]byte)}
	for _, e := range c.entries {
		out.Entries = append(out.Entries, e.pack())
	}
	for p, at := range c.positions {
		out.Positions[uint32(p)] = replica.AppendPosition(nil, at)
		delete(s.following.behind, p)
		if at.Pass.IsUnderWay() {
			s.following.behind[p] = at.Pass.Began
		}
	}
	now := s.Member.TimeOfDay().Earliest.UnixMilli()
	for _, since := range s.following.behind {
		out.BacklogMs = max(out.BacklogMs, now-since, 1)
	}
	return out
}
