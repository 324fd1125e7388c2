package sites_test

import (
	"errors"
	"fmt"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// version waits until a key of the type t has a value, and returns its version.
func (s *testSite) version(key, value string) uint64 {
	s.t.Helper()
	return s.awaitValues("t", key, value).Version
}

func (s *testSite) mustRefuseVersion(key string, version uint64) {
	s.t.Helper()
	b := s.bucket("t")
	var stale client.Transaction
	stale.If = append(stale.If, b.HasVersion(key, version))
	if _, err := s.client().Transact(s.t.Context(), stale); !errors.Is(err, client.ErrPrecondition) {
		s.t.Errorf("at %s, the version %d of another value of %s: got %v", s.name, version, key, err)
	}
}

func TestVersionOfAnotherSiteFails(t *testing.T) {
	t.Parallel()
	home, west, east := startSite(t, "home", 1, 8), startSite(t, "west", 1, 8), startSite(t, "east", 1, 8)
	home.create(strict("t"))
	home.put("t", "alice", "100")
	home.put("t", "bob", "200")
	home.put("t", "bob", "100")
	beforeLink := home.version("bob", "100")
	home.put("t", "bob", "0")
	west.link(home, "t")
	east.link(home, "t")
	atMirror := west.version("alice", "100")
	home.put("t", "alice", "0")
	home.mustRefuseVersion("alice", atMirror)

	for _, mirror := range []*testSite{west, east} {
		mirror.awaitValues("t", "bob", "0")
		mirror.unlink(home)
		mirror.promote("t", "No link brings the type")
		mirror.mustRefuseVersion("bob", beforeLink)
		mirror.put("t", "carol", mirror.name)
	}
	atRival := west.version("carol", "west")
	east.mustRefuseVersion("carol", atRival)
	if atRival >= 1<<53 {
		t.Errorf("after one promotion, the version %d is too large for a JavaScript number", atRival)
	}
}

// Each new type has other owners or other partitions for its keys.
func TestTokensGrowWhenATypeIsCreatedAgain(t *testing.T) {
	t.Parallel()
	s := startSite(t, "alone", 3, 8)
	var last [4]uint64
	for _, next := range []*ringdv1.BucketType{strict("t"), {Name: "t", Strict: true, N: 1}, {Name: "t", Strict: true, N: 1, Separator: ":"}} {
		s.create(next)
		for i := range last {
			token := s.token(fmt.Sprint("lock:", i))
			if token <= last[i] || token >= 1<<32 {
				t.Errorf("in the type %v, the token %d follows %d", next, token, last[i])
			}
			last[i] = token
		}
		s.await("the members with keys of the type", "[]", func() (any, error) {
			r := &ringdv1.DeleteBucketTypeRequest{BucketType: "t", WithKeys: true}
			deleted, err := ringdv1.NewDropsClient(s.conn()).DeleteBucketType(t.Context(), r)
			return deleted.GetWaitsFor(), err
		})
	}
}
