package sites_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/base/clock"
)

func TestUnequalSitesShareWritesAndOutliveMembers(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 3, 32), startSite(t, "west", 3, 8)
	east.create(plain("t"))
	east.fill("t", "old", 40, strings.Repeat("v", 10_000))
	west.link(east, "t")
	west.awaitKeys("t", 40)
	west.put("t", "k", "from west")
	east.put("t", "k", "from east", client.Replaces(east.awaitValues("t", "k", "from west").Context))
	west.awaitValues("t", "k", "from east")

	for _, flow := range []*ringdv1.LinkFlow{west.awaitStatus(isCaughtUp).Incoming, east.awaitStatus(isCaughtUp).Outgoing} {
		if flow.CellsCopied != 32 || flow.Keys < 40 || flow.Bytes == 0 || flow.Bytes > 100_000 {
			t.Errorf("after 400 kB that compress well, the flow is %v", flow)
		}
	}
	if r, err := west.verify(east, "t"); err != nil || r.Keys != 41 || r.Differing+r.Changing > 0 || r.CellsLeft > 0 {
		t.Errorf("verify: %v, %v", r, err)
	}

	must(t, west.cluster.Stop("m2"))
	must(t, east.cluster.Stop("m3"))
	east.fill("t", "east", 20, "v")
	west.fill("t", "west", 20, "v")
	east.awaitKeys("t", 81)
	west.awaitKeys("t", 81)
}

func TestHubRelaysOneWayLinks(t *testing.T) {
	t.Parallel()
	hub := startConfigured(t, "hub", devcluster.Config{Members: []devcluster.Member{{Name: "m1"}, {Name: "gate", Gateway: true}}})
	shop, archive := startSite(t, "shop", 1, 8), startSite(t, "archive", 1, 32)
	shop.create(plain("t"))
	up, down := shop.request(hub, "t"), archive.request(hub, "t")
	up.Direction, down.Direction = push, pull
	up.Addresses = []string{hub.cluster.Member("gate").Endpoints().GRPC}
	down.Addresses = up.Addresses
	must(t, shop.tryLink(up))
	must(t, archive.tryLink(down))

	archive.put("t", "of archive", "v")
	hub.put("t", "of hub", "v")
	shop.put("t", "of shop", "v")
	archive.awaitKeys("t", 3)
	r, err := archive.verify(hub, "t")
	if err != nil || r.Differing != 1 || string(r.Examples[0].Key) != "of archive" || !r.Examples[0].Here || r.Examples[0].There {
		t.Errorf("verify: %v, %v", r, err)
	}
	hub.awaitKeys("t", 2)
	shop.awaitKeys("t", 1)
	if status := hub.awaitStatus(isCaughtUp); status.Direction != push || status.Incoming != nil {
		t.Errorf("the hub's link with the archive: %v", status)
	}
	mustRefuse(t, errOf(hub.verify(shop, "t")), "ask there")

	if hub.unlink(shop) {
		t.Error("the hub claims to have told the shop")
	}
	// An unlink waits only two seconds for the gateway to store the new cluster state.
	gate := ringdv1.NewSitesClient(hub.cluster.Member("gate").Client().Conn())
	hub.await("the links at the gateway", "1", func() (any, error) {
		r, err := gate.ListSites(t.Context(), new(ringdv1.ListSitesRequest))
		return len(r.GetLinks()), err
	})
	shop.put("t", "late", "v")
	shop.awaitStatus(isDownWith("has unlinked"))
	hub.awaitKeys("t", 2)
	if !archive.unlink(hub) || len(hub.links()) > 0 {
		t.Errorf("the hub still lists %v", hub.links())
	}
}

func TestVerificationNeedsAllOwners(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 3, 8), startSite(t, "west", 1, 8)
	east.create(plain("t"))
	west.link(east, "t")
	must(t, east.cluster.Stop("m3"))
	mustRefuse(t, errOf(west.verify(east, "t")), "not all keys could be compared")
}

// slowSite passes offers and withdrawals of links on to a site. It delays a withdrawal, as a slow disk or an election does.
type slowSite struct {
	ringdv1.UnimplementedSiteLinesServer
	site ringdv1.SiteLinesClient
}

func (s slowSite) OfferLink(ctx context.Context, r *ringdv1.OfferLinkRequest) (*ringdv1.OfferLinkResponse, error) {
	return s.site.OfferLink(ctx, r)
}

func (s slowSite) WithdrawLink(ctx context.Context, r *ringdv1.WithdrawLinkRequest) (*ringdv1.WithdrawLinkResponse, error) {
	clock.Sleep(ctx, 5*time.Second) // longer than the timeout for connecting
	return s.site.WithdrawLink(ctx, r)
}

func TestUnlinkWaitsForASlowSite(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server := grpc.NewServer()
	ringdv1.RegisterSiteLinesServer(server, slowSite{site: ringdv1.NewSiteLinesClient(west.conn())})
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()

	east.create(plain("t"))
	link := east.request(west, "t")
	link.Addresses = []string{listener.Addr().String()}
	must(t, east.tryLink(link))
	if !east.unlink(west) || len(west.links()) > 0 {
		t.Errorf("west still lists %v", west.links())
	}
}

func TestLagOutlivesARestartAndAWipedSiteComesBack(t *testing.T) {
	t.Parallel()
	island, hub := startSite(t, "island", 1, 8), startSite(t, "hub", 1, 8)
	hub.create(plain("t"))
	hub.put("t", "k", "v")
	island.link(hub, "t")
	island.awaitStatus(isCaughtUp)

	must(t, hub.cluster.Stop("m1"))
	island.awaitStatus(isDownWith(`site "hub"`))
	down := time.Now()
	must(t, island.cluster.Restart(t.Context(), "m1"))
	least := time.Since(down)
	if flow := island.awaitStatus(isDownWith(`site "hub"`)).Incoming; flow.Lag.AsDuration() < least || flow.CellsBehind != 8 {
		t.Errorf("%v after the hub has stopped, the flow is %v", least, flow)
	}

	hub = startSite(t, "hub", 1, 16)
	island.link(hub)
	hub.awaitValues("t", "k", "v")

	successor := startSite(t, "island", 1, 8)
	mustRefuse(t, successor.tryLink(successor.request(hub, "t")), "another cluster is linked as")
	must(t, island.cluster.Stop("m1"))
	hub.awaitStatus(isDownWith(""))
	successor.link(hub, "t")
	successor.awaitValues("t", "k", "v")
}

// The type has had its feed from the beginning, so its log could bring all keys too.
func TestFirstCopyKeepsToItsRateAndResumes(t *testing.T) {
	t.Parallel()
	const keys, valueBytes, rate = 100, 8 << 10, 16 << 10
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	east.create(&ringdv1.BucketType{Name: "t", FeedRetention: durationpb.New(time.Hour)})
	east.fill("t", "k", keys, strings.Repeat("v", valueBytes))
	slow, began := west.request(east, "t"), time.Now()
	slow.CopyRate = new(uint64(rate))
	must(t, west.tryLink(slow))
	flow := west.awaitStatus(func(t *ringdv1.LinkedType) bool { return t.Incoming.Keys >= 6 }).Incoming
	if allowed := rate*time.Since(began).Seconds() + rate + valueBytes; float64(flow.Keys*valueBytes) > allowed || !flow.FirstCopy {
		t.Errorf("after %v, the flow is %v", time.Since(began), flow)
	}
	must(t, west.tryLink(&ringdv1.LinkSiteRequest{Site: "east", CopyRate: new(uint64)}))
	if flow := west.awaitStatus(isCaughtUp).Incoming; flow.Keys > keys {
		t.Errorf("%d keys have travelled for %d", flow.Keys, keys)
	}
	west.awaitKeys("t", keys)
}

func TestTypeGetsTheReplicasThatSuitItsSite(t *testing.T) {
	t.Parallel()
	ship, hub := startSite(t, "ship", 1, 8), startSite(t, "hub", 3, 8)
	other := startSite(t, "other", 2, 8)
	link := func(from, to *testSite, types ...string) string {
		r, err := from.sites().LinkSite(t.Context(), from.request(to, types...))
		must(t, err)
		return fmt.Sprint(r.NHere, r.NThere)
	}
	ship.create(plain("log"), &ringdv1.BucketType{Name: "names", Strict: true})
	hub.create(plain("stock"), &ringdv1.BucketType{Name: "cache", N: 1})
	other.create(plain("two"))
	for _, c := range []struct{ got, want string }{
		{link(ship, hub, "log", "names", "stock"), "map[log:1 names:1 stock:1] map[log:3 names:3 stock:3]"},
		{link(hub, other, "cache", "log", "two"), "map[cache:1 log:3 two:3] map[cache:1 log:2 two:2]"},
	} {
		if c.got != c.want {
			t.Errorf("the replicas here and there are %s, want %s", c.got, c.want)
		}
	}
	for _, name := range []string{"log", "names"} {
		ship.fill(name, "k", 16, "v")
		hub.awaitKeys(name, 16)
	}
	must(t, hub.cluster.Stop("m3"))
	hub.awaitKeys("log", 16)
	hub.awaitKeys("names", 16)
}
