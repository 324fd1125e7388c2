package sites_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/ring"
)

// loneMember is a site whose release and cluster state a test can choose.
type loneMember struct {
	*member.Member
	t *testing.T
}

// startPair starts a home and its mirror. The mirror applies the given commands before it is linked.
func startPair(t *testing.T, atMirror ...state.Command) (east, west loneMember) {
	t.Parallel()
	start := func() loneMember {
		c := member.DefaultConfig()
		c.DataDir, c.Name, c.BootstrapExpect, c.Partitions, c.Replicas, c.StartWithin = t.TempDir(), "only", 1, 8, 1, time.Minute
		c.Listen, c.Gossip, c.HTTP, c.Logger = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", slog.New(slog.DiscardHandler)
		m, err := member.Start(t.Context(), c)
		must(t, err)
		t.Cleanup(func() { must(t, m.Close()) })
		return loneMember{m, t}
	}
	east, west = start(), start()
	for _, c := range atMirror {
		must(t, west.Apply(t.Context(), c))
	}
	must(t, errOf(east.Client().Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: strict("t")})))
	link := &ringdv1.LinkSiteRequest{Site: "east", Addresses: []string{east.Endpoints().GRPC}, BucketTypes: []string{"t"}}
	must(t, errOf(ringdv1.NewSitesClient(west.Client().Conn()).LinkSite(t.Context(), link)))
	return east, west
}

func (m loneMember) move(r *ringdv1.PromoteSiteRequest) ringdv1.PromotionKind {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	r.BucketType = "t"
	moved, err := ringdv1.NewSitesClient(m.Client().Conn()).PromoteSite(ctx, r)
	must(m.t, err)
	return moved.Kind
}

func (m loneMember) writeAndDemote(key string) {
	must(m.t, errOf(m.Client().BucketType("t").Bucket("b").Put(m.t.Context(), key, []byte("v"))))
	m.move(&ringdv1.PromoteSiteRequest{Demote: true})
}

func (m loneMember) mustHave(key string) {
	must(m.t, errOf(m.Client().BucketType("t").Bucket("b").Get(m.t.Context(), key)))
}

func TestGrantWhoseAnswerIsLost(t *testing.T) {
	east, west := startPair(t)
	grant := func() (demotedAt int64) {
		was := east.State().BucketTypes["t"]
		next := home.Answer(was.Sharing, west.State().ClusterID, home.Request{Grant: was.Sharing.DemotedAt})
		must(t, east.Apply(t.Context(), home.Command(east.State(), was, next)))
		return was.Sharing.DemotedAt
	}
	east.writeAndDemote("first")
	calledOff := grant()
	east.move(&ringdv1.PromoteSiteRequest{Accepts: lossless})
	if got := west.State().BucketTypes["t"].Sharing.Handover; got.Declined != calledOff {
		t.Errorf("the move is called off, and the successor may still use its grant: %+v", got)
	}
	east.writeAndDemote("second")
	grant()
	west.move(&ringdv1.PromoteSiteRequest{Accepts: lossless})
	west.mustHave("second")
}

func TestSiteWithoutTermsWaitsForTheLastWrites(t *testing.T) {
	absent := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(absent.Close)
	// This member of release 0.3 has not started since the upgrade.
	down := state.Member{
		ID: ring.MemberID{1}, Name: "down", GRPC: absent.Listener.Addr().String(), Weight: 1, Role: state.RoleGateway,
		WireVersion: 7, Capabilities: "accounts,compared,copies,data-types,feeds,gossip-keys,groups,moves,rates,shed,strict-keys,wire-7",
	}
	east, west := startPair(t, state.Command{AddMember: &state.AddMember{Member: down}})
	east.writeAndDemote("last")
	if kind := west.move(&ringdv1.PromoteSiteRequest{Accepts: forced}); kind != forced {
		t.Errorf("a promotion without a grant is %v", kind)
	}
	west.mustHave("last")
	if kind := east.move(&ringdv1.PromoteSiteRequest{DryRun: true}); kind == lossless {
		t.Errorf("a promotion of the former home is %v", kind)
	}
}
