package sites_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

const (
	pull = ringdv1.LinkDirection_LINK_DIRECTION_PULL
	push = ringdv1.LinkDirection_LINK_DIRECTION_PUSH
)

// testSite is a cluster in this process. Other sites know it by its name.
type testSite struct {
	t       *testing.T
	name    string
	cluster *devcluster.Cluster
}

func startSite(t *testing.T, name string, members, partitions int) *testSite {
	t.Helper()
	return startConfigured(t, name, devcluster.Config{Members: devcluster.Alike(members), Partitions: partitions})
}

func startConfigured(t *testing.T, name string, config devcluster.Config) *testSite {
	t.Helper()
	config.Logger = slog.New(slog.DiscardHandler)
	return &testSite{t, name, clustertest.Start(t, config)}
}

func (s *testSite) client() *client.Client     { return s.cluster.Member("m1").Client() }
func (s *testSite) sites() ringdv1.SitesClient { return ringdv1.NewSitesClient(s.conn()) }

func (s *testSite) conn() grpc.ClientConnInterface { return patientConn{s.client().Conn()} }

// patientConn gives each call a minute, as "ringctl site" does. The client's default of five seconds is too
// short for a link on a busy disk: it takes a change of the cluster state at each site.
type patientConn struct{ grpc.ClientConnInterface }

func (c patientConn) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Within)
	defer cancel()
	return c.ClientConnInterface.Invoke(ctx, method, request, response, options...)
}

func (s *testSite) bucket(bucketType string) *client.Bucket {
	return s.client().BucketType(bucketType).Bucket("b")
}

func (s *testSite) create(types ...*ringdv1.BucketType) {
	s.t.Helper()
	for _, t := range types {
		must(s.t, errOf(ringdv1.NewAdminClient(s.conn()).CreateBucketType(s.t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: t})))
	}
}

func plain(name string) *ringdv1.BucketType { return &ringdv1.BucketType{Name: name} }

// request returns the request that links s with another site in both directions.
func (s *testSite) request(other *testSite, types ...string) *ringdv1.LinkSiteRequest {
	return &ringdv1.LinkSiteRequest{Site: other.name, OwnName: s.name, Addresses: other.cluster.Addresses(), BucketTypes: types}
}

func (s *testSite) tryLink(r *ringdv1.LinkSiteRequest) error {
	return errOf(s.sites().LinkSite(s.t.Context(), r))
}

func (s *testSite) link(other *testSite, types ...string) {
	s.t.Helper()
	must(s.t, s.tryLink(s.request(other, types...)))
}

func (s *testSite) unlink(other *testSite, types ...string) (isTold bool) {
	s.t.Helper()
	r, err := s.sites().UnlinkSite(s.t.Context(), &ringdv1.UnlinkSiteRequest{Site: other.name, BucketTypes: types})
	must(s.t, err)
	return r.OtherSiteTold
}

func (s *testSite) links() []*ringdv1.SiteLink {
	s.t.Helper()
	r, err := s.sites().ListSites(s.t.Context(), new(ringdv1.ListSitesRequest))
	must(s.t, err)
	return r.Links
}

// awaitStatus waits until the first type of the first link has a status, and returns it.
func (s *testSite) awaitStatus(is func(*ringdv1.LinkedType) bool) (status *ringdv1.LinkedType) {
	s.t.Helper()
	s.await("the status is as expected", "true", func() (any, error) {
		status = s.links()[0].Types[0]
		return is(status), nil
	})
	return status
}

func isCaughtUp(t *ringdv1.LinkedType) bool {
	return !slices.ContainsFunc([]*ringdv1.LinkFlow{t.Outgoing, t.Incoming}, func(f *ringdv1.LinkFlow) bool {
		return f != nil && (f.CellsBehind > 0 || f.FirstCopy || f.ComparedAt == nil)
	})
}

func isDownWith(text string) func(*ringdv1.LinkedType) bool {
	return func(t *ringdv1.LinkedType) bool { return t.CellsConnected == 0 && strings.Contains(t.Error, text) }
}

func (s *testSite) verify(other *testSite, bucketType string) (last *ringdv1.VerifySiteResponse, _ error) {
	stream, err := s.sites().VerifySite(s.t.Context(), &ringdv1.VerifySiteRequest{Site: other.name, BucketType: bucketType})
	for err == nil {
		var next *ringdv1.VerifySiteResponse
		if next, err = stream.Recv(); errors.Is(err, io.EOF) {
			return last, nil
		}
		last = next
	}
	return nil, err
}

func (s *testSite) put(bucketType, key, value string, options ...client.PutOption) {
	s.t.Helper()
	must(s.t, errOf(s.bucket(bucketType).Put(s.t.Context(), key, []byte(value), options...)))
}

// fill writes keys that begin with a prefix.
func (s *testSite) fill(bucketType, prefix string, keys int, value string) {
	s.t.Helper()
	for i := range keys {
		s.put(bucketType, fmt.Sprint(prefix, i), value)
	}
}

// awaitValues waits until a key has exactly the given values, which are in order.
func (s *testSite) awaitValues(bucketType, key string, want ...string) (found client.Object) {
	s.t.Helper()
	s.await(bucketType+"/"+key, fmt.Sprint(want), func() (_ any, err error) {
		if found, err = s.bucket(bucketType).Get(s.t.Context(), key); errors.Is(err, client.ErrNotFound) {
			err = nil
		}
		var values []string
		for _, sibling := range found.Siblings {
			values = append(values, string(sibling.Value))
		}
		slices.Sort(values)
		return values, err
	})
	return found
}

func (s *testSite) awaitKeys(bucketType string, want int) {
	s.t.Helper()
	s.await("the number of keys", fmt.Sprint(want), func() (any, error) {
		keys, err := collect(s.bucket(bucketType).Keys(s.t.Context()))
		return len(keys), err
	})
}

// await calls get until its result is printed as want.
func (s *testSite) await(what, want string, get func() (any, error)) {
	s.t.Helper()
	var got any
	var err error
	if !wait.Holds(func() bool { got, err = get(); return err == nil && fmt.Sprint(got) == want }) {
		s.t.Fatalf("at %s, %s: got %.200s, %v; want %.200s\nlinks: %v", s.name, what, fmt.Sprint(got), err, want, s.links())
	}
}

func collect[T any](all iter.Seq2[T, error]) (items []T, _ error) {
	for item, err := range all {
		if err != nil {
			return nil, err
		}
		items = append(items, item)
	}
	return items, nil
}

func errOf[T any](_ T, err error) error { return err }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mustRefuse(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}
