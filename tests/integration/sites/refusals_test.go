package sites_test

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

func TestRefusedLinksChangeNothing(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	east.create(plain("a"), plain("twice"), plain("kinds"), &ringdv1.BucketType{Name: "all", Everywhere: true})
	west.create(plain("b"), plain("twice"), &ringdv1.BucketType{Name: "kinds", Data: ringdv1.DataKind_DATA_KIND_SET})
	describe := func(s *testSite) string {
		types, err := s.client().Admin().ListBucketTypes(t.Context(), new(ringdv1.ListBucketTypesRequest))
		must(t, err)
		return fmt.Sprint(types, s.links())
	}
	before := describe(east) + describe(west)

	for name, text := range map[string]string{
		"twice": "created separately", "kinds": "another data type", "all": "n=all", "default": "--hash-seed", "typo": "neither site has",
	} {
		mustRefuse(t, west.tryLink(west.request(east, "a", "b", name)), text)
	}
	type request = ringdv1.LinkSiteRequest
	for text, spoil := range map[string]func(*request){
		"they are one cluster":  func(r *request) { r.Addresses = west.cluster.Addresses() },
		"gRPC port":             func(r *request) { r.Addresses = []string{east.cluster.Member("m1").Endpoints().HTTP} },
		"host:port":             func(r *request) { r.Addresses[0] = "http://" + r.Addresses[0] },
		"are missing":           func(r *request) { r.Addresses = nil },
		"a site's name":         func(r *request) { r.OwnName = "\x1b[2J" },
		"bucket types, not 0":   func(r *request) { r.BucketTypes = nil },
		"no direction":          func(r *request) { r.Direction = 9 },
		"bytes a second":        func(r *request) { r.CopyRate = new(uint64(10)) },
		"no certificate in PEM": func(r *request) { r.Login = &ringdv1.SiteLogin{Ca: "ca.crt"} },
		"a user and a password": func(r *request) { r.Login = &ringdv1.SiteLogin{User: "west"} },
		"does not use TLS":      func(r *request) { r.Login = &ringdv1.SiteLogin{Tls: true} },
	} {
		r := west.request(east, "b")
		spoil(r)
		mustRefuse(t, west.tryLink(r), text)
	}
	if after := describe(east) + describe(west); after != before {
		t.Fatalf("the sites were\n%s\nand are\n%s", before, after)
	}

	west.link(east, "a", "b")
	mustRefuse(t, west.tryLink(&request{Site: "eats"}), "linked sites: east")
	mustRefuse(t, east.tryLink(east.request(west, "a")), "change the link there")
	for _, s := range []*testSite{east, west} {
		withoutFeed := &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "a", FeedRetention: durationpb.New(0)}}
		mustRefuse(t, errOf(s.client().Admin().UpdateBucketType(t.Context(), withoutFeed)), "first unlink")
		mustRefuse(t, errOf(s.client().BucketType("a").DeleteWithKeys(t.Context())), "first unlink")
	}
	west.unlink(east, "a")
	must(t, errOf(east.client().BucketType("a").DeleteWithKeys(t.Context())))
	mustRefuse(t, west.tryLink(west.request(east, "a")), "has deleted its copy")
	west.put("b", "k", "v")
	east.awaitValues("b", "k", "v")
}
