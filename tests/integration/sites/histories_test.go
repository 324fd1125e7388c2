package sites_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/format/linkstatus"
)

// fragileSite is a site of one member whose disk a test can reach. It has to dial, because it comes back on another port.
type fragileSite struct {
	*testSite
	dir string
}

func startFragile(t *testing.T, name string) *fragileSite {
	s := new(fragileSite)
	s.testSite = startConfigured(t, name, devcluster.Config{Members: devcluster.Alike(1), Partitions: 8, Configure: func(c *ringd.Config) { s.dir = c.DataDir }})
	return s
}

func (s *fragileSite) whileStopped(do func()) {
	s.t.Helper()
	must(s.t, s.cluster.Stop("m1"))
	do()
	must(s.t, s.cluster.Restart(s.t.Context(), "m1"))
}

// copyDisk returns a function that puts the copy back.
func (s *fragileSite) copyDisk() (putBack func()) {
	backup := filepath.Join(s.t.TempDir(), "copy")
	s.whileStopped(func() { must(s.t, os.CopyFS(backup, os.DirFS(s.dir))) })
	return func() {
		s.whileStopped(func() { must(s.t, errors.Join(os.RemoveAll(s.dir), os.CopyFS(s.dir, os.DirFS(backup)))) })
	}
}

func (s *fragileSite) loseStore() {
	s.whileStopped(func() { must(s.t, os.RemoveAll(filepath.Join(s.dir, "store"))) })
	s.acceptLossOf("m1")
}

func (s *testSite) acceptLossOf(member string) {
	s.t.Helper()
	stream, err := s.cluster.Member(member).Client().Admin().RepairIncomplete(s.t.Context(), &ringdv1.RepairIncompleteRequest{AcceptDataLoss: true})
	for err == nil {
		_, err = stream.Recv()
	}
	if !errors.Is(err, io.EOF) {
		s.t.Fatal(err)
	}
}

func (s *testSite) awaitStopped(other *testSite) {
	s.t.Helper()
	s.await("the link has stopped", "true", func() (any, error) {
		return slices.ContainsFunc(linkstatus.Flows(s.links()), func(f linkstatus.Flow) bool {
			return f.Site == other.name && f.State() == linkstatus.Stopped
		}), nil
	})
}

func (s *testSite) follow(bucketType string) error {
	return errOf(ringdv1.NewSiteHistoriesClient(s.conn()).FollowSource(s.t.Context(), &ringdv1.FollowSourceRequest{BucketType: bucketType}))
}

func TestSiteFromACopyOfItsDiskLosesNothing(t *testing.T) {
	t.Parallel()
	east, west := startFragile(t, "east"), startSite(t, "west", 1, 8)
	east.create(plain("t"))
	east.link(west, "t")
	east.fill("t", "first", 20, "v")
	west.awaitKeys("t", 20)
	east.unlink(west) // so that the copy takes writes before it has a line
	putBack := east.copyDisk()
	east.fill("t", "later", 20, "v")
	east.link(west, "t")
	west.awaitKeys("t", 40)
	west.awaitStatus(isCaughtUp)

	putBack()
	east.fill("t", "new", 20, "v")
	east.link(west, "t")
	east.awaitKeys("t", 60)
	west.awaitKeys("t", 60)
}

func TestCopyFromBeforeTheFirstLinkIsRefused(t *testing.T) {
	t.Parallel()
	east, hub, west := startFragile(t, "east"), startSite(t, "hub", 1, 8), startSite(t, "west", 1, 8)
	hub.create(plain("t"))
	west.link(hub, "t")
	east.put("default", "k", "v")
	putBack := east.copyDisk()
	east.link(hub, "t")
	east.fill("t", "later", 20, "v")
	west.awaitKeys("t", 20)

	putBack()
	east.fill("default", "new", 20, "v") // under the dots that west has
	mustRefuse(t, east.tryLink(east.request(hub, "t")), "the histories of the sites have diverged")
	mustRefuse(t, east.tryLink(east.request(west, "t")), "the histories of the sites have diverged")
}

// Each mirror of a chain keeps its keys until a person chooses there.
func TestMirrorsStopWhenTheirHomeIsDamaged(t *testing.T) {
	t.Parallel()
	home, relay, last := startFragile(t, "home"), startSite(t, "relay", 1, 8), startSite(t, "last", 1, 8)
	home.create(strict("t"))
	home.link(relay, "t")
	last.link(relay, "t")
	home.put("t", "k", "first")
	last.awaitValues("t", "k", "first")
	putBack := home.copyDisk()
	home.put("t", "k", "later")
	last.awaitValues("t", "k", "later")
	mustRefuse(t, relay.follow("t"), "has not stopped")

	putBack()
	home.put("t", "k", "new")
	relay.awaitStopped(home.testSite)
	home.awaitStopped(relay)
	relay.awaitValues("t", "k", "later")
	mustRefuse(t, home.follow("t"), "run the command at the mirror")

	must(t, relay.follow("t"))
	relay.awaitValues("t", "k", "new")
	last.awaitStopped(relay)
	last.awaitValues("t", "k", "later")

	// A link past the relay does not get around the choice.
	last.unlink(relay)
	home.loseStore()
	home.link(last, "t")
	last.awaitStopped(home.testSite)
	last.awaitValues("t", "k", "later")
	must(t, last.follow("t"))
	last.awaitValues("t", "k")
}

func TestMirrorOfAnEmptiedHomeIsPromotedWithItsKeys(t *testing.T) {
	t.Parallel()
	east, west := startFragile(t, "east"), startSite(t, "west", 1, 8)
	east.create(strict("t"))
	east.fill("t", "k", 20, "v")
	east.link(west, "t")
	west.awaitStatus(isCaughtUp)
	east.loseStore()
	west.awaitStopped(east.testSite)
	east.demote("t")
	east.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: "t", DryRun: true}, `only site "west" has may be lost`)
	west.promote("t", `only site "east" has may be lost`)
	west.awaitKeys("t", 20)
	east.link(west, "t")
	east.awaitKeys("t", 20)
}

// The type has one replica, and the checkpoints have two. So they outlast the keys.
func TestMirrorThatHasLostKeysCopiesThemAgain(t *testing.T) {
	t.Parallel()
	dirs := make(map[string]string)
	east := startSite(t, "east", 2, 8)
	west := startConfigured(t, "west", devcluster.Config{Members: devcluster.Alike(2), Partitions: 8, Configure: func(c *ringd.Config) { dirs[c.Name] = c.DataDir }})
	east.create(&ringdv1.BucketType{Name: "t", Strict: true, N: 1})
	east.fill("t", "k", 40, "v")
	west.link(east, "t")
	west.awaitStatus(isCaughtUp)
	must(t, west.cluster.Stop("m2"))
	must(t, os.RemoveAll(filepath.Join(dirs["m2"], "store")))
	must(t, west.cluster.Restart(t.Context(), "m2"))
	west.await("the keys", "40", func() (any, error) {
		west.acceptLossOf("m2")
		keys, err := collect(west.bucket("t").Keys(t.Context()))
		return len(keys), err
	})
}

// The home can't store any new value while the mirror copies the later key.
func TestMirrorStopsAlthoughItsHomeHadAFullDisk(t *testing.T) {
	t.Parallel()
	east, west := startFragile(t, "east"), startSite(t, "west", 1, 8)
	east.create(strict("t"))
	east.link(west, "t")
	west.awaitStatus(isCaughtUp)
	must(t, west.cluster.Stop("m1"))
	putBack := east.copyDisk()
	east.put("t", "k", "later")
	east.setDiskFull(true)
	must(t, west.cluster.Restart(t.Context(), "m1"))
	east.link(west, "t")
	west.awaitValues("t", "k", "later")

	putBack()
	east.link(west, "t")
	west.awaitStopped(east.testSite)
	west.awaitValues("t", "k", "later")
}

// The mirror answers the promotion before it has stopped. Its full disk prolongs that moment, because it can't record the stop.
func TestHomeFromOldDisksCallsNoMoveOffWithoutLoss(t *testing.T) {
	t.Parallel()
	east, west := startFragile(t, "east"), startSite(t, "west", 1, 8)
	east.create(strict("t"))
	east.link(west, "t")
	putBack := east.copyDisk()
	east.put("t", "k", "later")
	west.awaitValues("t", "k", "later")
	west.setDiskFull(true)
	putBack()
	east.demote("t")
	east.await("the mirror has answered", "true", func() (any, error) {
		moved, err := east.move(&ringdv1.PromoteSiteRequest{BucketType: "t", DryRun: true})
		if moved.GetKind() == ringdv1.PromotionKind_PROMOTION_KIND_LOSSLESS {
			t.Fatal(moved.Consequences)
		}
		return moved.GetKind() == ringdv1.PromotionKind_PROMOTION_KIND_FORCED, err
	})
}

func TestHomeWithAFullDiskStillServesItsMirror(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 3, 8), startSite(t, "west", 1, 8)
	east.create(strict("t"))
	east.put("t", "k", "v")
	east.setDiskFull(true)
	west.link(east, "t")
	west.awaitValues("t", "k", "v")
}
