package mirror

import (
	"context"
	"slices"

	"github.com/ringd/ringd/internal/feed"
	"github.com/ringd/ringd/internal/site/mirror/mirrorpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// nextChanges waits for a batch of the feed. The first call begins to read the feed, until its ctx ends.
func (s *server) nextChanges(ctx context.Context, r *mirrorpb.Follow) (*mirrorpb.Changes, error) {
	s.beginFollow.Do(func() {
		s.sink = &sink{member: s.Member, batches: make(chan *mirrorpb.Changes), behind: make(map[ring.PartitionID]int64)}
		s.following.Go(func() {
			s.sink.err = s.follow(ctx, r)
			close(s.sink.batches)
		})
	})
	if changes, ok := <-s.sink.batches; ok {
		return changes, nil
	}
	return nil, s.sink.err
}

func (s *server) follow(ctx context.Context, r *mirrorpb.Follow) (err error) {
	source := feed.Source{Type: s.Type.Name, Feed: s.Type.Feed, FromNow: true}
	for i := range section(s.sectionCount()) {
		if slices.Contains(r.Sections, uint32(i)) {
			source.Only = append(source.Only, s.partitionsOf(i)...)
		}
	}
	from := make(map[ring.PartitionID]replica.Position)
	for _, p := range source.Only {
		if encoded, ok := r.Positions[uint32(p)]; ok {
			if from[p], err = replica.DecodePosition(encoded); err != nil {
				return err
			}
		}
	}
	return feed.Follow(ctx, s.Member, source, from, s.sink)
}

// sink hands the batches of a feed to the requests that wait for them.
type sink struct {
	member Member
	// batches is closed after err is set.
	batches chan *mirrorpb.Changes
	err     error
	// behind has the partitions with more changes than a page, and when they were found so, in Unix milliseconds.
	behind map[ring.PartitionID]int64
}

// Check implements feed.Sink. The line ends if its grant does.
func (*sink) Check() error { return nil }

// Send implements feed.Sink.
func (s *sink) Send(ctx context.Context, b feed.Batch) error {
	out := &mirrorpb.Changes{CaughtUp: b.CaughtUp, Positions: make(map[uint32][]byte)}
	for _, change := range b.Changes {
		out.Entries = append(out.Entries, entry{change.Key, stampOf(change.Object)}.pack())
	}
	for p, at := range b.Positions {
		out.Positions[uint32(p)] = replica.AppendPosition(nil, at)
		if delete(s.behind, p); at.Pass.IsUnderWay() {
			s.behind[p] = at.Pass.Began
		}
	}
	now := s.member.TimeOfDay().Earliest.UnixMilli()
	for _, since := range s.behind {
		out.BacklogMs = max(out.BacklogMs, now-since, 1)
	}
	select {
	case s.batches <- out:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
