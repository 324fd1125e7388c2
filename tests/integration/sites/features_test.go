package sites_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/service"
)

// Each case has a type of its own, which east creates.
func TestFeaturesWorkAcrossSites(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 2, 8), startSite(t, "west", 1, 16)
	for bucketType, check := range map[*ringdv1.BucketType]func(t *testing.T, east, west *testSite, name string){
		plain("siblings"): checkSiblings, plain("expiry"): checkExpiry, plain("large"): checkLargeObject,
		plain("routing"): checkRouting, plain("restore"): checkDropAndRestore,
		{Name: "derived", Separator: "/", Indexes: []string{"meta:city"}}: checkDerivedData,
		{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET}:              checkSets,
		{Name: "counters", Data: ringdv1.DataKind_DATA_KIND_COUNTER}:      checkCounters,
	} {
		t.Run(bucketType.Name, func(t *testing.T) {
			east, west := &testSite{t, east.name, east.cluster}, &testSite{t, west.name, west.cluster}
			east.create(bucketType)
			west.link(east, bucketType.Name)
			check(t, east, west, bucketType.Name)
		})
	}
}

func checkSiblings(t *testing.T, east, west *testSite, name string) {
	east.put(name, "k", "old")
	east.put(name, "gone", "old")
	atEast, atWest := east.awaitValues(name, "k", "old"), west.awaitValues(name, "k", "old")
	west.awaitKeys(name, 2)
	mustRefuse(t, errOf(west.bucket(name).Put(t.Context(), "k", nil, client.Replaces(atEast.Context))), "context")

	west.unlink(east, name)
	east.put(name, "k", "east", client.Replaces(atEast.Context))
	west.put(name, "k", "west", client.Replaces(atWest.Context))
	must(t, errOf(west.bucket(name).Delete(t.Context(), "gone")))
	west.link(east, name)
	for _, s := range []*testSite{east, west} {
		s.awaitValues(name, "k", "east", "west")
		s.awaitValues(name, "gone")
	}
}

func checkExpiry(t *testing.T, east, west *testSite, name string) {
	expiry := time.Now().Add(time.Hour).Truncate(time.Second)
	east.put(name, "k", "v", client.WithExpiry(expiry), client.ContentType("text/plain"))
	if got := west.awaitValues(name, "k", "v").Siblings[0]; !got.Expiry.Equal(expiry) || got.ContentType != "text/plain" {
		t.Errorf("west has %+v", got)
	}
	west.put(name, "k", "v", client.Overwrite(), client.WithTTL(100*time.Millisecond))
	east.awaitValues(name, "k")
}

func checkLargeObject(t *testing.T, east, west *testSite, name string) {
	var values []string
	for i := range byte(5) {
		value := make([]byte, 1<<20)
		_, _ = rand.Read(value)
		value[0] = i
		values = append(values, string(value))
		must(t, errOf(west.bucket(name).Put(t.Context(), "k", value)))
	}
	east.awaitValues(name, "k", values...)
}

func checkRouting(t *testing.T, _, west *testSite, name string) {
	c, err := client.Dial(t.Context(), west.cluster.Addresses()...)
	must(t, err)
	defer c.Close()
	for _, key := range []string{"a", "b", "c", "d"} {
		r, err := c.Admin().Ring(t.Context(), &ringdv1.RingRequest{Key: &ringdv1.Key{BucketType: name, Bucket: []byte("b"), Key: []byte(key)}})
		must(t, err)
		if got := c.BucketType(name).Bucket("b").Partition(key); got != int(r.Rows[0].Id) {
			t.Errorf("the client looks for %q in partition %d, and it is in %d", key, got, r.Rows[0].Id)
		}
	}
}

func checkDropAndRestore(t *testing.T, east, west *testSite, name string) {
	east.fill(name, "k", 10, "v")
	west.awaitKeys(name, 10)
	restore := backUp(west, name)
	must(t, east.bucket(name).Drop(t.Context()))
	west.awaitKeys(name, 0)
	restore()
	east.awaitKeys(name, 10)
}

// backUp reads a small type at a site with 16 partitions.
func backUp(s *testSite, name string) (restore func()) {
	backup := &ringdv1.RestoreRequest{BucketType: name, Overwrite: true}
	for p := range uint32(16) {
		page, err := s.client().Scan(s.t.Context(), &ringdv1.ScanRequest{BucketType: name, Partition: p})
		must(s.t, err)
		backup.Records = append(backup.Records, page.Records...)
	}
	return func() {
		_, _, err := s.client().Restore(s.t.Context(), backup)
		must(s.t, err)
	}
}

func checkDerivedData(t *testing.T, east, west *testSite, name string) {
	ctx, b := t.Context(), west.bucket(name)
	east.put(name, "ann/1", "v", client.Metadata(map[string]string{"city": "Oslo"}))
	east.put(name, "ann/2", "v")
	east.put(name, "bob/1", "v")
	west.await("the collection", "2", func() (any, error) {
		items, err := collect(b.Range(ctx, client.Range{Prefix: "ann/"}))
		return len(items), err
	})
	west.await("the index", "1", func() (any, error) {
		matches, err := collect(b.Query(ctx, client.Query{Index: "meta:city", Terms: client.Equal("Oslo")}))
		return len(matches), err
	})
	for page, err := range west.client().Changes(ctx, b, client.FromNow(), client.OfCollection("cy")) {
		must(t, err)
		if len(page.Events) > 0 && page.Events[0].Key == "cy/1" {
			return
		}
		east.put(name, "cy/1", "v", client.Overwrite())
	}
}

func checkSets(t *testing.T, east, west *testSite, name string) {
	ctx := t.Context()
	awaitElements := func(want string) {
		for _, s := range []*testSite{east, west} {
			s.await("the set", want, func() (any, error) { return collect(s.bucket(name).Set("k").All(ctx)) })
		}
	}
	atEast, atWest := east.bucket(name).Set("k"), west.bucket(name).Set("k")
	must(t, atEast.Add(ctx, []string{"a", "b"}))
	awaitElements("[a b]")
	west.unlink(east, name)
	must(t, errors.Join(atEast.Add(ctx, []string{"b"}), atWest.Remove(ctx, []string{"a", "b"}), atWest.Add(ctx, []string{"c"})))
	west.link(east, name)
	awaitElements("[b c]")
}

func checkCounters(t *testing.T, east, west *testSite, name string) {
	ctx, once := t.Context(), client.Deliver(client.ExactlyOnce)
	awaitCount := func(want int) {
		for _, s := range []*testSite{east, west} {
			s.await("the count", fmt.Sprint(want), func() (any, error) { return s.bucket(name).Counter("k").Value(ctx) })
		}
	}
	atHome, away := east.bucket(name).Counter("k"), west.bucket(name).Counter("k")
	must(t, errors.Join(atHome.Increment(ctx, 1, once), atHome.Increment(ctx, 2), away.Increment(ctx, 4), errOf(away.IncrementAndGet(ctx, 8))))
	mustRefuse(t, away.Increment(ctx, 16, once), "only the home site")
	awaitCount(15)
	restore := backUp(west, name)
	must(t, atHome.Increment(ctx, 32))
	awaitCount(47)
	restore()
	awaitCount(15)
}

func TestSitesWithOneSeedShareTheDefaultTypeAndMergingServices(t *testing.T) {
	t.Parallel()
	visits := service.Merging("visits", service.Options{})
	count := service.Handle(visits, "count", func(_ context.Context, e *service.Entity[service.Map], n int64) (int64, error) {
		e.State.Increment("n", n)
		return e.State.Counter("n"), nil
	})
	config := devcluster.Config{Members: devcluster.Alike(1, visits), HashSeed: 7}
	east, west := startConfigured(t, "east", config), startConfigured(t, "west", config)
	for _, s := range []*testSite{east, west} {
		s.put("default", "k", s.name)
		must(t, errOf(count.Call(t.Context(), s.client(), "k", 1)))
	}
	west.linkConfirmed(west.request(east, "default", visits.Definition().BucketType))
	for _, s := range []*testSite{east, west} {
		s.awaitValues("default", "k", "east", "west")
		s.await("the visits", "2", func() (any, error) { return count.Call(t.Context(), s.client(), "k", 0) })
	}
}
