package settings

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// defaultRetention is the retention of a feed without --feed-retention. It lets a reader that fails
// in the evening resume the next morning.
const defaultRetention = 24 * time.Hour

// feedFlags holds the flags that configure a bucket type's change feed.
type feedFlags struct {
	on        bool
	retention time.Duration
}

func (f *feedFlags) define(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.on, "feed", false, `keep a change feed for "ringctl changes"; --feed=false switches it off`)
	cmd.Flags().DurationVar(&f.retention, "feed-retention", 0,
		"keep a feed whose readers may be this far behind, from 1m to a year (default 24h)")
}

// message returns the feed retention implied by --feed and --feed-retention, or nil if neither was
// given.
func (f *feedFlags) message(cmd *cobra.Command) (*durationpb.Duration, error) {
	given := cmd.Flags().Changed
	switch {
	case given("feed-retention") && given("feed") && !f.on:
		return nil, exit.Usagef("--feed=false and --feed-retention contradict each other")
	case given("feed-retention") && f.retention <= 0:
		return nil, exit.Usagef("--feed-retention %v: it has to be above 0; --feed=false switches a feed off",
			f.retention)
	case given("feed-retention"):
		return durationpb.New(f.retention), nil
	case f.on:
		return durationpb.New(defaultRetention), nil
	case given("feed"):
		return durationpb.New(0), nil
	}
	return nil, nil
}

// keepRetention copies the type's current retention into the update t, if only --feed was given and
// the feed is already on. The default might be shorter, which would invalidate readers' positions.
func (f *feedFlags) keepRetention(ctx context.Context, admin ringdv1.AdminClient, t *ringdv1.BucketType) error {
	if !f.on || f.retention != 0 {
		return nil
	}
	r, err := admin.DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: t.Name})
	if present := r.GetBucketType(); records.HasFeed(present) {
		t.FeedRetention = present.FeedRetention
	}
	return err
}

// feedText returns the retention of a type's feed, or "off".
func feedText(t *ringdv1.BucketType) string {
	if !records.HasFeed(t) {
		return "off"
	}
	return t.FeedRetention.AsDuration().String()
}
