package sites_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

const (
	lossless    = ringdv1.PromotionKind_PROMOTION_KIND_LOSSLESS
	unconfirmed = ringdv1.PromotionKind_PROMOTION_KIND_UNCONFIRMED
	forced      = ringdv1.PromotionKind_PROMOTION_KIND_FORCED
)

// startMirrors starts the home of the strict type t, and sites that dial it.
func startMirrors(t *testing.T, names ...string) (home *testSite, mirrors []*testSite) {
	t.Parallel()
	home = startSite(t, "east", 1, 8)
	home.create(strict("t"))
	for _, name := range names {
		mirror := startSite(t, name, 1, 8)
		mirror.link(home, "t")
		mirror.awaitStatus(isCaughtUp)
		mirrors = append(mirrors, mirror)
	}
	return home, mirrors
}

func (s *testSite) awaitSafePromotion() {
	s.t.Helper()
	s.awaitMove(&ringdv1.PromoteSiteRequest{BucketType: "t", DryRun: true}, "Nothing is lost")
}

// promoteAs promotes the site once, and checks what it says.
func (s *testSite) promoteAs(kind ringdv1.PromotionKind, text string) {
	s.t.Helper()
	moved, err := s.move(&ringdv1.PromoteSiteRequest{BucketType: "t"})
	must(s.t, err)
	if said := fmt.Sprint(moved.Consequences); moved.Kind != kind || !strings.Contains(said, text) || strings.Contains(said, "Nothing is lost") != (kind == lossless) {
		s.t.Errorf("at %s: got %v, want %v with %q", s.name, moved, kind, text)
	}
}

func (s *testSite) isHome() bool { return s.links()[0].Types[0].Home }

func TestMoveIsCalledOffWhileTheMirrorIsAway(t *testing.T) {
	east, _ := startMirrors(t)
	west := startSite(t, "west", 1, 8)
	line := west.linkByCable(east, west.request(east, "t"))
	east.demote("t")
	west.awaitSafePromotion()
	line.cut()
	east.promoteAs(unconfirmed, `No answer has come from site "west"`)
	east.put("t", "unsent", "v")

	mustRefuse(t, errOf(west.move(&ringdv1.PromoteSiteRequest{BucketType: "t", Accepts: lossless})), "may now lose more than was accepted")
	west.promoteAs(forced, "If another site is still the home")

	line.mend()
	east.awaitStatus(func(t *ringdv1.LinkedType) bool { return !t.Home })
	east.awaitValues("t", "unsent", "v")
	west.put("t", "k", "v")
}

func TestFormerHomeThatRelaysGrantsNothing(t *testing.T) {
	east, mirrors := startMirrors(t, "west", "north")
	west, north := mirrors[0], mirrors[1]
	east.demote("t")
	north.awaitSafePromotion()
	west.promote("t", "Nothing is lost")
	west.link(east, "t")
	west.put("t", "relayed", "v")
	north.awaitValues("t", "relayed", "v")
	mustRefuse(t, errOf(north.move(&ringdv1.PromoteSiteRequest{BucketType: "t"})), `site "west" is connected, and is still the home`)

	must(t, west.cluster.Stop("m1"))
	north.promoteAs(forced, "If another site is still the home")
}

func TestOnlyOneOfRivalPromotionsLosesNothing(t *testing.T) {
	east, mirrors := startMirrors(t, "west", "north")
	east.demote("t")
	east.promote("t", "Nothing is lost")
	east.put("t", "k", "v")
	east.demote("t")
	all := append(mirrors, east)
	for _, s := range all {
		s.awaitSafePromotion()
	}
	var promoting sync.WaitGroup
	for _, s := range all {
		promoting.Go(func() {
			_, err := s.move(&ringdv1.PromoteSiteRequest{BucketType: "t", Accepts: unconfirmed})
			t.Logf("%s: %v", s.name, err)
		})
	}
	promoting.Wait()
	var homes []string
	for _, s := range all {
		if s.awaitValues("t", "k", "v"); s.isHome() {
			homes = append(homes, s.name)
		}
	}
	if len(homes) != 1 {
		t.Errorf("the homes are %v", homes)
	}
}

// The standby has the grants of the guide: list and read, and administer only while it links.
func TestOldHomeBelievesAStandbyThatMayOnlyRead(t *testing.T) {
	t.Parallel()
	ctx, east, west := t.Context(), startSecured(t, "east"), startSecured(t, "west")
	accounts, wholeType := ringdv1.NewAccountsClient(east.as("admin")), &ringdv1.Range{BucketType: "t"}
	reading := []ringdv1.Action{ringdv1.Action_ACTION_LIST, ringdv1.Action_ACTION_READ}
	administer := []ringdv1.Action{ringdv1.Action_ACTION_ADMINISTER}
	east.create(strict("t"))
	for _, user := range []string{"link", "reader"} {
		must(t, errOf(accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: user})))
		must(t, errOf(accounts.Grant(ctx, &ringdv1.GrantRequest{User: user, Actions: reading, Range: wholeType})))
	}
	must(t, errOf(accounts.Grant(ctx, &ringdv1.GrantRequest{User: "link", Actions: administer, Range: wholeType})))
	r := west.request(east.testSite, "t")
	r.Login = east.loginOf("link")
	line := west.linkByCable(east.testSite, r)
	must(t, errOf(accounts.Revoke(ctx, &ringdv1.RevokeRequest{User: "link", Actions: administer, Range: wholeType})))
	must(t, west.tryLink(r))
	r.Login = east.loginOf("reader")
	mustRefuse(t, west.tryLink(r), `no grant to administer bucket type "t"`)

	line.cut()
	west.promoteAs(forced, "may be lost")
	line.mend()
	east.awaitStatus(func(t *ringdv1.LinkedType) bool { return !t.Home })
	mustRefuse(t, errOf(east.bucket("t").Put(ctx, "k", []byte("v"))), "read-only at this site")
}

// Members ignore logins while accounts are off, so such a link has no user of its own.
func TestOldHomeBelievesAStandbyThatWasLinkedWithoutAccounts(t *testing.T) {
	t.Parallel()
	ctx, east, west := t.Context(), startSecured(t, "east"), startSecured(t, "west")
	accounts := ringdv1.NewAccountsClient(east.as("admin"))
	east.create(strict("t"))
	must(t, errOf(accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: "link"})))
	must(t, errOf(accounts.Grant(ctx, &ringdv1.GrantRequest{
		User:    "link",
		Actions: []ringdv1.Action{ringdv1.Action_ACTION_LIST, ringdv1.Action_ACTION_READ},
		Range:   &ringdv1.Range{BucketType: "t"},
	})))
	must(t, errOf(accounts.DisableAccounts(ctx, &ringdv1.DisableAccountsRequest{})))
	r := west.request(east.testSite, "t")
	r.Login = east.loginOf("link")
	line := west.linkByCable(east.testSite, r)
	must(t, errOf(accounts.EnableAccounts(ctx, &ringdv1.EnableAccountsRequest{})))

	line.cut()
	west.promoteAs(forced, "may be lost")
	line.mend()
	east.awaitStatus(func(t *ringdv1.LinkedType) bool { return !t.Home })
	mustRefuse(t, errOf(east.bucket("t").Put(ctx, "k", []byte("v"))), "read-only at this site")
}
