package alarms

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func troubledSite(t *trial) {
	seed, island := proctest.Args("--hash-seed", "1"), &trial{T: t.T, patience: t.patience}
	t.start(1, seed)
	island.start(1, seed)
	wait.For(t.T, "the link", func(ctx context.Context) error {
		_, err := ringdv1.NewSitesClient(island.client.Conn()).LinkSite(ctx, &ringdv1.LinkSiteRequest{
			Site: "hub", OwnName: "island", Addresses: t.Addrs(), BucketTypes: []string{"default"},
		})
		return err
	})
	t.show(problem{
		what: "the disk of a linked site is full",
		cause: func() {
			island.set("disk_reserve_bytes", "1000TiB")
			wait.For(t.T, "the island to refuse writes", func(ctx context.Context) error {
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
	turn := func(d ringdv1.LinkDirection) {
		wait.For(t.T, "the link to turn", func(ctx context.Context) error {
			_, err := ringdv1.NewSitesClient(island.client.Conn()).LinkSite(ctx, &ringdv1.LinkSiteRequest{Site: "hub", Direction: d})
			return err
		})
	}
	t.show(problem{
		what: "a site that only receives has written a key",
		cause: func() {
			turn(ringdv1.LinkDirection_LINK_DIRECTION_PULL)
			island.put("own", noise(100))
			wait.For(t.T, "a comparison to begin", func(ctx context.Context) error {
				_, err := ringdv1.NewStandbysClient(island.client.Conn()).CompareSite(ctx, &ringdv1.CompareSiteRequest{Site: "hub", BucketType: "default"})
				return err
			})
		},
		mend:     func() { turn(ringdv1.LinkDirection_LINK_DIRECTION_BOTH) },
		raises:   []alarm{{"site_differs", "", `default to island \(1 key differs\)`}},
		mayRaise: []string{"site_unreachable"}, // the lines open anew
	})
	t.show(problem{
		what:     "the only member of a linked site is killed",
		cause:    island.Members[0].Kill,
		mend:     func() { island.Members[0].Start() },
		raises:   []alarm{{"site_unreachable", "", `island \(default\)`}},
		mayRaise: []string{"site_behind"},
	})
}

func oldLinkCertificate(t *trial) {
	ca, seed, hub := proctest.NewCA(t.T), proctest.Args("--hash-seed", "1"), &trial{T: t.T, patience: t.patience}
	t.start(1, seed)
	hub.start(1, seed, proctest.TLS(ca))
	link := func(dir string) {
		read := func(name string) string {
			text, err := os.ReadFile(filepath.Join(dir, name))
			check(t.T, err)
			return string(text)
		}
		login := &ringdv1.SiteLogin{Ca: read("ca.crt"), Certificate: read("tls.crt"), Key: read("tls.key")}
		wait.For(t.T, "the link", func(ctx context.Context) error {
			_, err := ringdv1.NewSitesClient(t.client.Conn()).LinkSite(ctx, &ringdv1.LinkSiteRequest{
				Site: "hub", Addresses: hub.Addrs(), BucketTypes: []string{"default"}, Login: login,
			})
			return err
		})
	}
	for what, dir := range map[string]string{
		"certificate": ca.Dir(ca.Client("admin", time.Hour)),
		"CA":          ca.Trusted(ca.ClientDir("admin"), proctest.NewCAFor(t.T, time.Hour).Cert),
	} {
		t.show(problem{
			what:     "a link gets a " + what + " that ends in an hour",
			cause:    func() { link(dir) },
			mend:     func() { link(ca.ClientDir("admin")) },
			raises:   []alarm{{"site_certificate_expiring", "", "site hub has a " + what + ` that ends at \d{4}-`}},
			mayRaise: []string{"site_unreachable"}, // a new login dials anew
		})
	}
}

func damagedHome(t *trial) {
	home := &trial{T: t.T, patience: t.patience}
	t.start(1)
	home.start(1)
	createType(t.T, home.Cluster, &ringdv1.BucketType{Name: "names", Strict: true})
	wait.For(t.T, "the link", func(ctx context.Context) error {
		// The home dials, because it comes back on another port.
		_, err := ringdv1.NewSitesClient(home.client.Conn()).LinkSite(ctx, &ringdv1.LinkSiteRequest{
			Site: "mirror", OwnName: "home", Addresses: t.Addrs(), BucketTypes: []string{"names"},
		})
		return err
	})
	wait.For(t.T, "the first copy", func(ctx context.Context) error {
		list, err := ringdv1.NewSitesClient(t.client.Conn()).ListSites(ctx, new(ringdv1.ListSitesRequest))
		if err == nil && list.Links[0].Types[0].Incoming.FirstCopy {
			return errors.New("it has not ended")
		}
		return err
	})
	t.show(problem{
		what: "the home of a mirror loses its store",
		cause: func() {
			m := home.Members[0]
			m.Stop()
			check(t.T, os.RemoveAll(filepath.Join(m.Dir, "store")))
			m.Start()
			admin := proctest.Admin(t.T, m)
			wait.For(t.T, "the home to accept the loss", func(ctx context.Context) error { return acceptLoss(ctx, admin) })
		},
		mend: func() {
			_, err := ringdv1.NewSiteHistoriesClient(t.client.Conn()).FollowSource(within(t.T), &ringdv1.FollowSourceRequest{BucketType: "names"})
			check(t.T, err)
		},
		raises:   []alarm{{"site_diverged", "", "names from home has stopped"}},
		mayRaise: []string{"site_unreachable", "site_behind"},
	})
}
