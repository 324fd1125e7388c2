package alarms

import (
	"context"
	"errors"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
)

func troubledSite(t *trial) {
	seed, island := proctest.Args("--hash-seed", "1"), &trial{T: t.T, patience: t.patience}
	t.start(1, seed)
	island.start(1, seed)
	proctest.Wait(t.T, "the link", func(ctx context.Context) error {
		_, err := ringdv1.NewSitesClient(island.client.Conn()).LinkSite(ctx, &ringdv1.LinkSiteRequest{
			Site: "hub", OwnName: "island", Addresses: t.Addrs(), BucketTypes: []string{"default"},
		})
		return err
	})
	t.show(problem{
		what: "the disk of a linked site is full",
		cause: func() {
			island.set("disk_reserve_bytes", "1000TiB")
			proctest.Wait(t.T, "the island to refuse writes", func(ctx context.Context) error {
				if _, err := island.client.Bucket(bucket).Put(ctx, "probe", nil, client.Overwrite()); err == nil {
					return errors.New("it takes them")
				}
				return nil
			})
			t.put("k", noise(100))
		},
		mend:     func() { island.set("disk_reserve_bytes", "1MiB") },
		raises:   []alarm{{"site_behind", "", "default to island fails"}},
		mayRaise: []string{"site_unreachable"}, // the island dials anew
	})
	t.show(problem{
		what:     "the only member of a linked site is killed",
		cause:    island.Members[0].Kill,
		mend:     func() { island.Members[0].Start() },
		raises:   []alarm{{"site_unreachable", "", `island \(default\)`}},
		mayRaise: []string{"site_behind"},
	})
}
