package sites_test

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/devcluster"
)

const mayRevive = "may bring deleted keys back"

func lastWriteWins(name string) *ringdv1.BucketType {
	return &ringdv1.BucketType{Name: name, LastWriteWins: new(true)}
}

// linkConfirmed checks that the link needs a confirmation, and then gives it.
func (s *testSite) linkConfirmed(r *ringdv1.LinkSiteRequest) {
	s.t.Helper()
	r.AcceptRevivedKeys = false
	mustRefuse(s.t, s.tryLink(r), mayRevive)
	r.AcceptRevivedKeys = true
	must(s.t, s.tryLink(r))
}

func TestLastWriteWinsNeedsAConfirmationAfterAGap(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	east.create(lastWriteWins("t"), plain("other"))
	west.link(east, "t", "other")
	west.unlink(east)
	west.link(east, "t", "other") // no site has a key

	t.Log("the type is added again, and east may be empty because it has deleted all its keys")
	west.unlink(east, "t")
	west.put("t", "k", "v")
	mustRefuse(t, west.tryLink(west.request(east, "t")), mayRevive)
	if types := east.links()[0].Types; len(types) != 1 {
		t.Errorf("after the refusal, east's link has %v", types)
	}
	r := west.request(east, "t")
	r.Direction = pull
	must(t, west.tryLink(r)) // east has nothing to send

	t.Log("the link begins to go both ways")
	r.Direction = ringdv1.LinkDirection_LINK_DIRECTION_BOTH
	west.linkConfirmed(r)
	east.awaitValues("t", "k", "v")
	west.link(east, "t") // the link stays as it is

	t.Log("only east has unlinked, and west changes a setting")
	east.unlink(west)
	west.linkConfirmed(&ringdv1.LinkSiteRequest{Site: "east", CopyRate: new(uint64(1 << 20))})

	t.Log("east dials this time")
	west.unlink(east)
	east.linkConfirmed(east.request(west, "t"))
}

// Keys that a site had before its first link may be those of a backup.
func TestFirstLinkNeedsAConfirmationIfBothSitesHaveKeys(t *testing.T) {
	t.Parallel()
	start := func(name string) *testSite {
		return startConfigured(t, name, devcluster.Config{Members: devcluster.Alike(1), Partitions: 8, HashSeed: 7})
	}
	east, west, empty := start("east"), start("west"), start("empty")
	east.put("default", "of east", "v")
	west.put("default", "of west", "v")
	west.linkConfirmed(west.request(east, "default"))
	empty.link(east, "default")
	empty.awaitKeys("default", 2)
}

// An empty relay may yet get old keys from a third site, and pass them on.
func TestEmptySiteThatPullsFromAThirdNeedsAConfirmation(t *testing.T) {
	t.Parallel()
	east, relay, west := startSite(t, "east", 1, 8), startSite(t, "relay", 1, 8), startSite(t, "west", 1, 8)
	east.create(lastWriteWins("t"))
	relay.link(east, "t")
	relay.unlink(east)
	west.link(east, "t")
	west.unlink(east)
	r := relay.request(west, "t")
	r.Direction = pull
	must(t, relay.tryLink(r))
	r = relay.request(east, "t")
	r.Direction = push
	relay.linkConfirmed(r)
}
