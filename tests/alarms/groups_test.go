package alarms

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
)

func stalledGroup(t *trial) {
	t.start(3)
	wait.For(t.T, "the feed", func(ctx context.Context) error {
		_, err := t.client.Admin().UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{
			BucketType: &ringdv1.BucketType{Name: "default", FeedRetention: durationpb.New(time.Minute)},
		})
		return err
	})
	t.show(problem{
		what: "the only reader of a group stops, and the feed's retention is a minute",
		cause: func() {
			wait.For(t.T, "the group to read", func(ctx context.Context) (last error) {
				for _, last = range t.client.Changes(ctx, t.client.Bucket(bucket), client.InGroup("indexer"), client.UntilCaughtUp()) {
				}
				return last
			})
		},
		mend: func() {
			wait.For(t.T, "the group to be deleted", func(ctx context.Context) error {
				_, err := t.client.DeleteGroup(ctx, t.client.Bucket(bucket), "indexer")
				return err
			})
		},
		raises: []alarm{{"group_behind", "", `"indexer" of bucket type default`}},
	})
}
