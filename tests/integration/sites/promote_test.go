package sites_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

func strict(name string) *ringdv1.BucketType { return &ringdv1.BucketType{Name: name, Strict: true} }

// move has more time than a request has by default. It accepts any loss, unless r names a kind.
func (s *testSite) move(r *ringdv1.PromoteSiteRequest) (*ringdv1.PromoteSiteResponse, error) {
	r.Accepts = cmp.Or(r.Accepts, forced)
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	return s.sites().PromoteSite(ctx, r)
}

// token takes a lock in the type t.
func (s *testSite) token(lock string) uint64 {
	s.t.Helper()
	key := &ringdv1.Key{BucketType: "t", Bucket: []byte("locks"), Key: []byte(lock)}
	lease, err := ringdv1.NewLocksClient(s.client().Conn()).Acquire(s.t.Context(), &ringdv1.AcquireLockRequest{Key: key})
	must(s.t, err)
	return lease.Token
}

func (s *testSite) checkTokenAbove(old uint64) {
	s.t.Helper()
	if token := s.token(fmt.Sprint("after", old)); token <= old {
		s.t.Errorf("at %s, the token %d follows the former home's %d", s.name, token, old)
	}
}

// raiseVersions gives the site the high versions of a restored cluster.
func (s *testSite) raiseVersions() {
	s.t.Helper()
	floor := map[string]string{"version_floor": fmt.Sprint(uint64(1) << 56)}
	must(s.t, errOf(s.client().Admin().UpdateSettings(s.t.Context(), &ringdv1.UpdateSettingsRequest{Values: floor})))
}

// awaitMove repeats a request until one of its consequences has a text.
func (s *testSite) awaitMove(r *ringdv1.PromoteSiteRequest, text string) {
	s.t.Helper()
	s.await("the consequences", text, func() (any, error) {
		moved, err := s.move(r)
		if all := fmt.Sprint(moved.GetConsequences()); !strings.Contains(all, text) {
			return all, err
		}
		return text, nil
	})
}

func (s *testSite) demote(bucketType string) {
	s.t.Helper()
	s.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: bucketType, Demote: true}, "This site refuses")
}

// promote waits until a promotion would have a consequence, and then promotes the site.
func (s *testSite) promote(bucketType, consequence string) {
	s.t.Helper()
	s.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: bucketType, DryRun: true}, consequence)
	s.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: bucketType}, consequence)
}

func TestHomeMovesWithoutLossAndBack(t *testing.T) {
	t.Parallel()
	west, east := startSite(t, "west", 3, 8), startSite(t, "east", 1, 16)
	west.create(strict("t"))
	east.link(west, "t")
	for _, move := range [][2]*testSite{{west, east}, {east, west}} {
		from, to := move[0], move[1]
		from.put("t", "k", from.name)
		to.awaitValues("t", "k", from.name)
		to.awaitStatus(isCaughtUp)
		token := from.token(from.name)
		acknowledged, isWriting := make(chan int, 1), make(chan struct{})
		go func() {
			n := 0
			for errOf(from.bucket("t").Put(t.Context(), fmt.Sprint(from.name, n), []byte("v"))) == nil {
				if n++; n == 20 {
					close(isWriting)
				}
			}
			acknowledged <- n
		}()
		select { // not for the mirror: a slow one would fall further behind with each write
		case <-isWriting:
		case n := <-acknowledged:
			t.Fatalf("write %d has failed at %s before its demotion", n, from.name)
		}
		from.demote("t")
		to.promote("t", "Nothing is lost")
		for i := range <-acknowledged {
			must(t, errOf(to.bucket("t").Get(t.Context(), fmt.Sprint(from.name, i))))
		}
		to.checkTokenAbove(token)
		mustRefuse(t, errOf(from.bucket("t").Delete(t.Context(), "k")), "read-only at this site")
		east.link(west, "t")
	}
	east.awaitStatus(isCaughtUp)
	if verdict, err := east.verify(west, "t"); err != nil || verdict.Keys < 40 || verdict.Differing != 0 {
		t.Errorf("verify: got %v, %v", verdict, err)
	}
}

func TestPromotionAfterTheHomeIsLost(t *testing.T) {
	t.Parallel()
	west, east := startSite(t, "west", 1, 8), startSite(t, "east", 1, 8)
	west.create(strict("t"))
	west.raiseVersions()
	west.put("t", "k", "west")
	line := west.linkByCable(east, west.request(east, "t"))
	east.awaitStatus(isCaughtUp)
	line.cut()
	east.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: "t"}, `writes that have reached site "west" in the last`)
	east.put("t", "k", "east")

	west.put("t", "stray", "west")
	east.checkTokenAbove(west.token("unheard of"))
	line.mend()
	west.awaitStatus(isDownWith("may have writes that the new home lacks"))
	mustRefuse(t, errOf(west.bucket("t").Delete(t.Context(), "k")), "read-only at this site")
	mustRefuse(t, west.tryLink(west.request(east, "t")), "may have writes that the new home lacks")
	west.awaitValues("t", "stray", "west")
	west.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: "t", Demote: true}, "writes that only this site has are then lost")
	west.link(east, "t")
	west.awaitValues("t", "k", "east")
	west.awaitValues("t", "stray")
}

// The link of the deposed home already leads from the new one, so only the demotion changes.
func TestDeposedHomeFollowsOnceItIsDemoted(t *testing.T) {
	t.Parallel()
	west, east := startSite(t, "west", 1, 8), startSite(t, "east", 1, 8)
	east.create(strict("t"))
	east.put("t", "k", "east")
	line := west.linkByCable(east, west.request(east, "t"))
	west.awaitValues("t", "k", "east")
	line.cut()
	west.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: "t"}, "forced")
	east.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: "t", Demote: true}, "refuses writes")
	east.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: "t"}, "may be lost")
	east.put("t", "later", "east")
	line.mend()
	west.awaitStatus(isDownWith("may have writes that the new home lacks"))
	west.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: "t", Demote: true}, "are then lost")
	west.awaitValues("t", "later", "east")
}

func TestMirrorRelays(t *testing.T) {
	t.Parallel()
	home, hub, island := startSite(t, "home", 1, 16), startSite(t, "hub", 1, 8), startSite(t, "island", 1, 8)
	const keys, valueBytes = 50, 10_000
	home.create(strict("t"))
	home.raiseVersions()
	home.fill("t", "old", keys, strings.Repeat("v", valueBytes))
	hub.link(home, "t")
	if flow := hub.awaitStatus(isCaughtUp).Incoming; flow.Keys < keys || flow.Bytes > keys*valueBytes/10 {
		t.Errorf("got %v, want all keys, compressed", flow)
	}
	island.link(hub, "t")
	mustRefuse(t, island.tryLink(island.request(home, "t")), "one source")
	island.awaitKeys("t", keys)

	island.unlink(hub)
	plainRequest := &ringdv1.PromoteSiteRequest{BucketType: "t"}
	mustRefuse(t, errOf(island.sites().PromoteSite(t.Context(), plainRequest)), "The last transactions may be incomplete")
	island.promote("t", "No link brings the type")
	island.checkTokenAbove(home.token("l"))
}

func TestCopyingGoesOnWithoutAMember(t *testing.T) {
	t.Parallel()
	home, standby := startSite(t, "home", 3, 8), startSite(t, "standby", 3, 8)
	home.create(strict("t"))
	standby.link(home, "t")
	standby.awaitStatus(isCaughtUp)
	must(t, standby.cluster.Stop("m2"))
	home.fill("t", "k", 50, "v")
	must(t, home.cluster.Stop("m3"))
	standby.awaitKeys("t", 50)
}

func TestHomeOfCountersMoves(t *testing.T) {
	t.Parallel()
	west, east := startSite(t, "west", 1, 8), startSite(t, "east", 1, 8)
	add := func(s *testSite) error {
		return s.bucket("t").Counter("k").Increment(t.Context(), 1, client.Deliver(client.ExactlyOnce))
	}
	promote := func(name string) error {
		return errOf(east.move(&ringdv1.PromoteSiteRequest{BucketType: name}))
	}
	west.create(&ringdv1.BucketType{Name: "t", Data: ringdv1.DataKind_DATA_KIND_COUNTER})
	east.link(west, "t")
	east.awaitStatus(isCaughtUp)
	mustRefuse(t, promote("t"), "still the home")
	mustRefuse(t, promote("default"), "has no home site")
	mustRefuse(t, promote("typo"), "there is no bucket type")
	must(t, add(west))
	west.demote("t")
	east.promote("t", "Nothing is lost")
	must(t, add(east))
	mustRefuse(t, add(west), "only the home site")
	west.await("the counter", "2", func() (any, error) { return west.bucket("t").Counter("k").Value(t.Context()) })
}
