package blocking

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// pollEvery is how often a reader looks for partitions that have changed.
const pollEvery = 100 * time.Millisecond

// feedReader stands in for feed.Follow, whose goroutines and timers only decide when pages are read.
type feedReader struct {
	*Process
	source    feed.Source
	positions map[ring.PartitionID]replica.Position
	// readAt holds, for each partition, the start time of the last request that completed a pass.
	readAt map[ring.PartitionID]time.Time
}

// OpenFeed implements mirror.Runtime.
func (p *Process) OpenFeed(
	ctx context.Context, source feed.Source, from map[ring.PartitionID]replica.Position,
) mirror.Feed {
	r := &feedReader{p, source, maps.Clone(from), make(map[ring.PartitionID]time.Time)}
	return func() (*mirror.Changes, error) {
		b, err := r.next(ctx)
		changes := new(mirror.Changes)
		changes.Add(b)
		if err == nil && len(b.Changes) > 0 { // a source reads on while its mirror copies
			b, err = r.read(ctx, r.where(r.isDue))
			changes.Add(b)
		}
		return changes, err
	}
}

func (r *feedReader) next(ctx context.Context) (feed.Batch, error) {
	if missing := r.where(r.lacksPosition); len(missing) > 0 {
		return r.read(ctx, missing)
	}
	for ctx.Err() == nil {
		r.Sleep(ctx, pollEvery)
		if b, err := r.read(ctx, r.where(r.isDue)); err != nil || len(b.Positions) > 0 {
			return b, err
		}
	}
	return feed.Batch{}, context.Cause(ctx)
}

func (r *feedReader) where(is func(ring.PartitionID) bool) []ring.PartitionID {
	return slices.DeleteFunc(slices.Clone(r.source.Only), func(p ring.PartitionID) bool { return !is(p) })
}

func (r *feedReader) lacksPosition(p ring.PartitionID) bool {
	_, ok := r.positions[p]
	return !ok
}

func (r *feedReader) isDue(p ring.PartitionID) bool {
	return !r.TouchedAt(p).Before(r.readAt[p]) || r.Now().Sub(r.readAt[p]) > r.source.Feed.Retention/3
}

// read reads a page of each partition, or its present position if it has none.
func (r *feedReader) read(ctx context.Context, partitions []ring.PartitionID) (feed.Batch, error) {
	b := feed.Batch{Positions: make(map[ring.PartitionID]replica.Position)}
	err := r.Each(ctx, len(partitions), len(partitions), func(ctx context.Context, i int) error {
		p, began := partitions[i], r.Now()
		ask := replica.Changes{
			Type: r.source.Type,
			Feed: r.source.Feed.ID,
			From: r.positions[p],
			Now:  r.lacksPosition(p),
		}
		page, err := r.Changes(ctx, p, ask)
		switch {
		case err == nil:
			b.Changes = append(b.Changes, page.Changes...)
			b.Positions[p] = page.Next
			r.positions[p] = page.Next
			if !ask.Now && !ask.From.Pass.IsUnderWay() && !page.Next.Pass.IsUnderWay() {
				r.readAt[p] = began
			}
		case ask.Now || replica.KindOf(err) == replica.KindPrecondition:
			return err
		}
		return nil
	})
	b.CaughtUp = len(r.readAt) == len(r.source.Only)
	return b, err
}
