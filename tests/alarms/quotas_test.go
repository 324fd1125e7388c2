package alarms

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
)

func fillingQuota(t *trial) {
	t.start(2)
	createType(t.T, t.Cluster, &ringdv1.BucketType{Name: "logs", BytesMax: new(uint64(100 << 10))})
	store := func(bytes int) {
		wait.For(t.T, "a write", func(ctx context.Context) error {
			_, err := t.client.BucketType("logs").Bucket("debug").Put(ctx, "k", make([]byte, bytes), client.Overwrite())
			return err
		})
	}
	t.show(problem{
		what:   "a bucket type gets 90 KiB, and its quota is 100 KiB",
		cause:  func() { store(90 << 10) },
		mend:   func() { store(70 << 10) },
		raises: []alarm{{"quota_low", "", "bucket type logs: 92.2 kB of 102.4 kB"}},
	})
	t.show(problem{
		what:   "the bucket type grows again",
		cause:  func() { store(90 << 10) },
		mend:   func() { t.follow("quota_low", "logs --bytes-max 200KiB") },
		raises: []alarm{{"quota_low", "", "bucket type logs: 92.2 kB of 102.4 kB"}},
	})
}
