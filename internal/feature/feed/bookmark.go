package feed

import (
	"context"
	"slices"

	"github.com/ringd/ringd/replica"
)

// ShortPassesMax is the value of Source.PassesMax for a reader whose feed position must fit into an
// HTTP header (see ShortPositionCodec). That leaves room for the cursors of only a few partly read
// partitions.
const ShortPassesMax = 8

// ShortPositionCodec converts between a stream's positions in all partitions and a short position: a single
// token that is small enough for an HTTP header. It is not safe for concurrent use.
type ShortPositionCodec struct {
	bases  *PositionBaseStore
	source Source
	// last is the most recently encoded or decoded token, and base is the snapshot against which
	// that token is delta-encoded.
	base *positionBase
	last []byte
}

// NewBookmark returns a ShortPositionCodec for a stream that reads s.
func (b *PositionBaseStore) NewBookmark(s Source) *ShortPositionCodec {
	return &ShortPositionCodec{bases: b, source: s, base: noBase}
}

// Expand decodes a token from Shorten into one feed position per partition. If the snapshot against
// which the token was encoded has expired, most partitions fall back to the start of the feed.
func (m *ShortPositionCodec) Expand(ctx context.Context, encoded []byte) ([]replica.Position, error) {
	m.last = encoded
	return expand(encoded, m.bases.Cluster.State().Ring, func(id baseID) (_ *positionBase, err error) {
		m.base, err = m.bases.find(ctx, m.source, id)
		return m.base, err
	})
}

// Shorten encodes the given per-partition positions as one short position. It may block to fetch a
// newer positionBase. If the positions still don't fit exactly, they are rounded down, so a reader
// that resumes there gets some changes again.
func (m *ShortPositionCodec) Shorten(ctx context.Context, at []replica.Position) []byte {
	r := m.bases.Cluster.State().Ring
	best := shorten(at, m.base, r)
	isExact := func() bool { return slices.Max(best.loss()) == 0 }
	if !isExact() {
		m.bases.offer(ctx, m, at, func(b *positionBase) (periodsOld int, wantsMore bool) {
			if b != noBase && b.baseID != best.base.baseID {
				if other := shorten(at, b, r); slices.Compare(other.loss(), best.loss()) <= 0 {
					best = other
				}
			}
			if best.encoded != nil && best.actorsLost == 0 {
				// The position fits with rounded counters, so a new snapshot is not urgent. Snapshots are
				// limited to one per time period, so use only the older half of the available periods. The
				// rest is reserved for crashes, after which vnodes write under new actor ids and a new
				// snapshot is needed immediately.
				periodsOld = periodsBack / 2
			}
			return periodsOld, !isExact()
		})
	}
	switch {
	case best.encoded != nil:
		m.base, m.last = best.base, best.encoded
	case m.last == nil:
		start := make([]replica.Position, len(at))
		for _, position := range at {
			start[0] = older(start[0], position)
		}
		m.last = shorten(start, noBase, r).encoded
	}
	return m.last
}
