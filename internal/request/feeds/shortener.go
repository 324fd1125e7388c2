package feeds

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feed"
	"github.com/ringd/ringd/replica"
)

// A short position is a single compact token that encodes a change feed reader's positions in all
// partitions. It is sent as if it were the position of partition 0, so any client can store it.
// When the client resumes from it, the first response replaces it with ordinary positions.

// PositionShortener compacts a change stream's per-partition positions into a single short one. It
// is not safe for concurrent use.
type PositionShortener struct {
	source   feed.Source
	bookmark *feed.ShortPositionCodec // nil if positions are passed through unchanged
	// For each partition, s.given is the last position passed to Shorten, and s.decoded is its decoded
	// form.
	given   []*ringdv1.FeedPosition
	decoded []replica.Position
}

// prepareShortener initializes the given PositionShortener, if it is not nil, and returns the
// source that the stream must read. Positions are left uncompacted in two cases:
//   - The stream follows a collection, which lies in a single partition.
//   - Some member runs a release that would refuse a compacted position.
func (s *Service) prepareShortener(
	short *PositionShortener, source feed.Source, bookmark *feed.ShortPositionCodec,
) feed.Source {
	if short != nil && source.Collection == "" && s.member.State().Has(state.CapabilityShortPositions) {
		*short = PositionShortener{
			source, bookmark, make([]*ringdv1.FeedPosition, source.Partitions),
			make([]replica.Position, source.Partitions),
		}
		source.PassesMax = feed.ShortPassesMax
	}
	return source
}

// Shorten takes the stream's latest position for each partition, and compacts them to a bounded
// size. Resuming from the result may repeat changes, but skips none. If the stream does not use
// short positions, Shorten returns its argument unchanged.
func (s *PositionShortener) Shorten(ctx context.Context, all []*ringdv1.FeedPosition) []*ringdv1.FeedPosition {
	if s.bookmark == nil {
		return all
	}
	for _, g := range all {
		if p := int(g.Partition); p < len(s.given) && s.given[p] != g {
			s.given[p] = g
			// Can't fail: the stream created or validated the token.
			s.decoded[p], _ = replica.DecodePosition(g.Token[:len(g.Token)-tagBytes])
		}
	}
	return []*ringdv1.FeedPosition{positionTo(s.source, 0, s.bookmark.Shorten(ctx, s.decoded))}
}
