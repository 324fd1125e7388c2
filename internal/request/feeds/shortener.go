package feeds

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/format/position"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A short position is a single compact token that encodes a change feed reader's positions in all
// partitions. It is sent as if it were the position of partition 0, so any client can store it.
// When the client resumes from it, the first response replaces it with ordinary positions.

// PositionShortener keeps a change stream's per-partition positions, and compacts them into a single
// short one. It is not safe for concurrent use. The caller has to call Close.
type PositionShortener struct {
	source feed.Source
	// bookmark is nil if the stream does not use short positions. The positions are then in long, and
	// otherwise in table.
	bookmark *feed.ShortPositionCodec
	table    *feed.PositionTable
	long     []*ringdv1.FeedPosition
}

// prepareShortener initializes a PositionShortener with the positions at which its stream resumes, both
// as the reader has given them and decoded. It returns the source that the stream must read.
func (s *Service) prepareShortener(
	short *PositionShortener, source feed.Source, bookmark *feed.ShortPositionCodec,
	given []*ringdv1.FeedPosition, from map[ring.PartitionID]replica.Position,
) (feed.Source, error) {
	if source.Collection != "" { // a collection lies in one partition, so there is nothing to compact
		short.long = given
		return source, nil
	}
	*short = PositionShortener{source: source, bookmark: bookmark, table: feed.NewPositionTable(s.backend, source)}
	for p := range ring.PartitionID(source.Partitions) {
		if err := short.table.Set(p, from[p]); err != nil {
			return source, err
		}
	}
	source.PassesMax = feed.ShortPassesMax
	return source, nil
}

// Advance records the positions of one of the stream's responses.
func (s *PositionShortener) Advance(newer []*ringdv1.FeedPosition) {
	if s.bookmark == nil {
		s.long = position.Merge(s.long, newer)
		return
	}
	for _, g := range newer {
		at, _ := replica.DecodePosition(g.Token[:len(g.Token)-tagBytes]) // can't fail: the stream has encoded it
		_ = s.table.Set(ring.PartitionID(g.Partition), at)               // the stream's reader has passed the memory limit with it
	}
}

// Shorten returns the stream's positions, compacted to a bounded size unless the stream does not use
// short positions. Resuming from the result may repeat changes, but skips none.
func (s *PositionShortener) Shorten(ctx context.Context) []*ringdv1.FeedPosition {
	if s.bookmark == nil {
		return s.long
	}
	all := make([]replica.Position, s.source.Partitions)
	for p := range all {
		all[p] = s.table.Get(ring.PartitionID(p))
	}
	return []*ringdv1.FeedPosition{positionTo(s.source, 0, s.bookmark.Shorten(ctx, all))}
}

// Close frees the memory of the positions. The stream must have ended.
func (s *PositionShortener) Close() {
	if s.table != nil {
		s.table.Clear()
	}
}
