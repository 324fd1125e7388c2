package sites_test

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// purge purges the site's only member, and returns the time up to which that is purged.
func (s *testSite) purge() time.Time {
	purges := ringdv1.NewPurgesClient(s.conn())
	started, err := purges.StartPurge(s.t.Context(), new(ringdv1.StartPurgeRequest))
	must(s.t, err)
	var got *ringdv1.DescribePurgeResponse
	s.await("the end of the purge", "true", func() (_ any, err error) {
		got, err = purges.DescribePurge(s.t.Context(), new(ringdv1.DescribePurgeRequest))
		return got.GetCompleted() >= started.Number, err
	})
	return time.UnixMilli(got.PurgedUpToUnixMs)
}

func TestPurgeDoesNotClaimWhatWaitsForAnotherSite(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	const ttl = time.Second
	east.create(&ringdv1.BucketType{Name: "counts", Data: ringdv1.DataKind_DATA_KIND_COUNTER, DefaultTtl: durationpb.New(ttl)})
	west.link(east, "counts")
	west.awaitStatus(isCaughtUp)
	must(t, east.cluster.Stop("m1"))

	counter := west.bucket("counts").Counter("k")
	must(t, counter.Increment(t.Context(), 1))
	west.await("the expiry", "0", func() (any, error) { return counter.Value(t.Context()) })
	expired := time.Now()
	west.await("a purge that begins well after the expiry", "true", func() (any, error) { return time.Since(expired) > ttl, nil })
	if upTo := west.purge(); upTo.After(expired) {
		t.Errorf("west is purged up to %v, but keeps what has expired by %v", upTo, expired)
	}
}

func TestPurgeOfTheReceiverLeavesTheSitesEqual(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	east.create(plain("carts"))
	request := west.request(east, "carts")
	request.Direction = pull
	must(t, west.tryLink(request))
	east.put("carts", "k", "short", client.WithTTL(2*time.Second))
	expired := time.Now().Add(2 * time.Second)
	east.put("carts", "k", "long")
	west.awaitValues("carts", "k", "long")
	west.await("a purge after the expiry", "true", func() (any, error) { return west.purge().After(expired), nil })
	verdict, err := west.verify(east, "carts")
	must(t, err)
	if verdict.Keys != 1 || verdict.Differing != 0 {
		t.Errorf("the verdict is %v", verdict)
	}
}

func TestPurgeOfALoserLeavesTheSitesEqual(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	east.create(plain("carts"))
	east.put("carts", "k", "loser")
	east.put("carts", "k", "winner")
	update := &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "carts", LastWriteWins: new(true)}}
	_, err := ringdv1.NewAdminClient(east.conn()).UpdateBucketType(t.Context(), update)
	must(t, err)
	request := west.request(east, "carts")
	request.Direction = pull
	must(t, west.tryLink(request))
	west.awaitValues("carts", "k", "winner")
	written := time.Now()
	for _, s := range []*testSite{west, east} {
		s.await("a purge after the writes", "true", func() (any, error) { return s.purge().After(written), nil })
		west.await("the keys that differ", "0", func() (any, error) {
			verdict, err := west.verify(east, "carts")
			return verdict.GetDiffering() + verdict.GetChanging(), err
		})
		west.awaitValues("carts", "k", "winner")
	}
}
