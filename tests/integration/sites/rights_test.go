package sites_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// securedSite has a CA of its own, and accounts.
type securedSite struct {
	*testSite
	ca  *proctest.CA
	dir string // has the audit log
}

func startSecured(t *testing.T, name string) securedSite {
	s := securedSite{ca: proctest.NewCA(t), dir: t.TempDir()}
	passwordFile := filepath.Join(s.dir, "password")
	must(t, os.WriteFile(passwordFile, []byte("the first password"), 0o600))
	s.testSite = startConfigured(t, name, devcluster.Config{Members: devcluster.Alike(1), Configure: func(c *ringd.Config) {
		c.TLS.Dir, c.AdminPasswordFile, c.AuditLog = s.ca.MemberDir(c.Name), passwordFile, filepath.Join(s.dir, "audit")
	}})
	return s
}

func (s securedSite) as(user string) *grpc.ClientConn {
	conn, err := grpc.NewClient(s.cluster.Addresses()[0], grpc.WithTransportCredentials(proctest.Credentials(s.t, s.ca.ClientDir(user))))
	must(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func (s securedSite) loginOf(user string) *ringdv1.SiteLogin {
	dir := s.ca.ClientDir(user)
	return &ringdv1.SiteLogin{Ca: textOf(s.t, dir, certs.CAFile), Certificate: textOf(s.t, dir, certs.CertFile), Key: textOf(s.t, dir, certs.KeyFile)}
}

func textOf(t *testing.T, dir, name string) string {
	text, err := os.ReadFile(filepath.Join(dir, name))
	must(t, err)
	return string(text)
}

func TestLinksNeedTheirGrants(t *testing.T) {
	t.Parallel()
	const (
		password                      = "the link's password"
		read, write, list, administer = ringdv1.Action_ACTION_READ, ringdv1.Action_ACTION_WRITE, ringdv1.Action_ACTION_LIST, ringdv1.Action_ACTION_ADMINISTER
	)
	ctx, hub, shop := t.Context(), startSecured(t, "hub"), startSecured(t, "shop")
	hub.create(plain("t"))
	shop.create(plain("new"))
	accounts, sites, wholeType := ringdv1.NewAccountsClient(hub.as("admin")), ringdv1.NewSitesClient(shop.as("admin")), &ringdv1.Range{BucketType: "t"}
	must(t, errOf(accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: "shop", Password: password})))
	must(t, errOf(accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: "other"})))
	grant := func(actions ...ringdv1.Action) {
		must(t, errOf(accounts.Grant(ctx, &ringdv1.GrantRequest{User: "shop", Actions: actions, Range: wholeType})))
	}
	revoke := func(actions ...ringdv1.Action) {
		must(t, errOf(accounts.Revoke(ctx, &ringdv1.RevokeRequest{User: "shop", Actions: actions, Range: wholeType})))
	}
	link := func(login *ringdv1.SiteLogin, direction ringdv1.LinkDirection, bucketType string) error {
		r := shop.request(hub.testSite, bucketType)
		r.Login, r.Direction = login, direction
		return errOf(sites.LinkSite(ctx, r))
	}
	byCertificate := hub.loginOf("shop")
	byPassword := &ringdv1.SiteLogin{Ca: byCertificate.Ca, User: "shop", Password: password}

	grant(read, list)
	mustRefuse(t, link(nil, pull, "t"), "TLS")
	mustRefuse(t, link(shop.loginOf("admin"), pull, "t"), "the CA of that site")
	mustRefuse(t, link(&ringdv1.SiteLogin{Ca: byCertificate.Ca, User: "shop", Password: "mistyped"}, pull, "t"), "password")
	mustRefuse(t, link(byPassword, pull, "t"), `no grant to administer bucket type "t"`)
	grant(administer)
	mustRefuse(t, link(byPassword, push, "new"), "no grant to administer everything")
	must(t, link(byPassword, pull, "t"))
	revoke(administer)
	mustRefuse(t, link(byPassword, push, "t"), "no grant to write")
	hub.put("t", "first", "v")
	shop.awaitValues("t", "first", "v")
	shown := fmt.Sprint(shop.links(), hub.links())

	withdrawal := &ringdv1.WithdrawLinkRequest{ClusterId: hub.links()[0].ClusterId}
	mustRefuse(t, errOf(ringdv1.NewSiteLinesClient(hub.as("other")).WithdrawLink(ctx, withdrawal)), "no grant")

	revoke(read)
	hub.put("t", "second", "v")
	shop.awaitStatus(isDownWith("no grant to read"))
	hub.awaitStatus(isDownWith("no grant to read"))
	shop.awaitKeys("t", 1)

	grant(write)
	must(t, link(byCertificate, push, "t"))
	shop.put("t", "third", "v")
	hub.awaitValues("t", "third", "v")

	shown += fmt.Sprint(shop.links()) + textOf(t, hub.dir, "audit") + textOf(t, shop.dir, "audit")
	for text, isWanted := range map[string]bool{"Sites.LinkSite": true, "SiteLines.OfferLink": true, "SiteLines.Line": true, password: false, "PRIVATE KEY": false} {
		if strings.Contains(shown, text) != isWanted {
			t.Errorf("the lists and audit logs have %q: %v", text, !isWanted)
		}
	}
}
