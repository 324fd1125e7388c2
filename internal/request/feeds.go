package request

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/feeds"
)

// WithFeeds returns a core that serves the change feeds of b, and their groups. The caller has to call CloseFeeds.
func (c Core) WithFeeds(b feed.Backend) *Core {
	c.feeds = feeds.New(c.member, b, byMethod[ringdv1.Feeds_Changes_FullMethodName].Needs)
	return &c
}

// CloseFeeds ends all change streams. Call it while the member still serves: see feeds.Service.Close.
func (c *Core) CloseFeeds() { c.feeds.Close() }

// FeedReaders returns the number of change streams.
func (c *Core) FeedReaders() int { return c.feeds.Readers() }

// LimitFeedReaders lowers the limit on change streams to fit a member with memoryBytes of memory.
// Call it before serving requests.
func (c *Core) LimitFeedReaders(memoryBytes int64) { c.feeds.LimitReaders(memoryBytes) }

func (c *Core) pollGroup(ctx context.Context, r *ringdv1.PollGroupRequest) (*ringdv1.PollGroupResponse, error) {
	// Clear the arrival time. Otherwise the reads that follow the long poll's wait would be reported as
	// slow.
	ctx = WithArrival(ctx, Arrival{Traceparent: ArrivalOf(ctx).Traceparent})
	return c.feeds.PollGroup(ctx, r)
}

// ChangesWith is like Changes, for a reader that wants one compact resume token instead of a
// position per partition. It initializes the PositionShortener before the first call of send(), and
// clears r.Positions.
func (s Session) ChangesWith(
	ctx context.Context, short *PositionShortener, r *ringdv1.ChangesRequest, send func(*ringdv1.ChangesResponse) error,
) error {
	return inPages(ctx, s, changesOperation(short), r, ignoringContext(send))
}

// changesOperation returns the operation that follows a change feed. The PositionShortener may be nil.
func changesOperation(short *PositionShortener) *operation {
	return operationSpec[*ringdv1.ChangesRequest, *ringdv1.ChangesResponse]{
		method: ringdv1.Feeds_Changes_FullMethodName,
		on:     checks.NamedBucket[*ringdv1.ChangesRequest], reveals: always[*ringdv1.ChangesRequest](returnedValues),
		class: paged, scan: pacing.Stream,
		stream: func(
			c *Core, ctx context.Context, r *ringdv1.ChangesRequest, send pageSender[*ringdv1.ChangesResponse],
		) error {
			return c.feeds.Changes(ctx, r, short, send)
		},
	}.operation()
}
