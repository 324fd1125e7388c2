package sites_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

func (s *testSite) standbys() ringdv1.StandbysClient {
	return ringdv1.NewStandbysClient(s.conn())
}

func (s *testSite) setReadOnly(is bool, types ...string) error {
	return errOf(s.standbys().SetReadOnly(s.t.Context(), &ringdv1.SetReadOnlyRequest{BucketTypes: types, ReadOnly: is}))
}

func (s *testSite) askComparison(other *testSite, bucketType string) error {
	return errOf(s.standbys().CompareSite(s.t.Context(), &ringdv1.CompareSiteRequest{Site: other.name, BucketType: bucketType}))
}

// mend returns the numbers of new, changed and deleted keys.
func (s *testSite) mend(other *testSite, bucketType string) (counts string, _ error) {
	stream, err := s.standbys().MendSite(s.t.Context(), &ringdv1.MendSiteRequest{Site: other.name, BucketType: bucketType})
	for err == nil {
		var r *ringdv1.MendSiteResponse
		if r, err = stream.Recv(); errors.Is(err, io.EOF) {
			return counts, nil
		}
		counts = fmt.Sprint(r.GetAdded(), r.GetChanged(), r.GetDeleted())
	}
	return "", err
}

// writesTo has each way to write to the plain type t, and to the sets in the type u.
func writesTo(ctx context.Context, c *client.Client) map[string]func() error {
	key := func(name string) *ringdv1.Key {
		return &ringdv1.Key{BucketType: "t", Bucket: []byte("b"), Key: []byte(name)}
	}
	b, set := c.BucketType("t").Bucket("b"), c.BucketType("u").Bucket("b").Set("k")
	batch, restore := new(ringdv1.BatchPutRequest), &ringdv1.RestoreRequest{BucketType: "t"}
	for i := range 64 { // enough for bundles
		batch.Requests = append(batch.Requests, &ringdv1.PutRequest{Key: key(fmt.Sprint("batch", i))})
		restore.Records = append(restore.Records, &ringdv1.Record{Key: key(fmt.Sprint("record", i)), Siblings: []*ringdv1.Sibling{{}}})
	}
	return map[string]func() error{
		"put":       func() error { return errOf(b.Put(ctx, "new", nil)) },
		"overwrite": func() error { return errOf(b.Put(ctx, "k", nil, client.Overwrite())) },
		"delete":    func() error { return errOf(b.Delete(ctx, "k")) },
		"add":       func() error { return set.Add(ctx, []string{"e"}) },
		"clear":     func() error { return set.Clear(ctx) },
		"restore":   func() error { return errOf(ringdv1.NewRecordsClient(c.Conn()).Restore(ctx, restore)) },
		"prefix":    func() error { return errOf(b.DeletePrefix(ctx, "k")) },
		"drop": func() error {
			return errOf(ringdv1.NewDropsClient(c.Conn()).DropBucket(ctx, &ringdv1.DropBucketRequest{BucketType: "t", Bucket: []byte("b")}))
		},
		"batch": func() error {
			r, err := ringdv1.NewKVClient(c.Conn()).BatchPut(ctx, batch)
			if err != nil {
				return err
			}
			return errors.New(r.Results[0].Error.GetMessage())
		},
	}
}

func TestAReadOnlyStandby(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	east.create(plain("t"), &ringdv1.BucketType{Name: "u", Data: ringdv1.DataKind_DATA_KIND_SET}, strict("v"))
	east.put("t", "k", "v")
	r := west.request(east, "t", "u", "v")
	r.ReadOnly = true
	mustRefuse(t, west.tryLink(r), "only pulls")
	r.Direction = pull
	must(t, west.tryLink(r))
	must(t, west.tryLink(&ringdv1.LinkSiteRequest{Site: "east", CopyRate: new(uint64(1 << 30))}))
	west.awaitValues("t", "k", "v")
	for name, write := range writesTo(t.Context(), west.client()) {
		t.Run(name, func(t *testing.T) { mustRefuse(t, write(), "read-only at this site") })
	}
	west.awaitValues("t", "k", "v")
	west.awaitKeys("t", 1)
	mustRefuse(t, east.setReadOnly(true, "t"), "can't be read-only here")
	mustRefuse(t, west.setReadOnly(false, "v"), "promote")

	both := &ringdv1.LinkSiteRequest{Site: "east", BucketTypes: []string{"t"}, Direction: ringdv1.LinkDirection_LINK_DIRECTION_BOTH}
	for name, open := range map[string]func(){
		"on request":   func() { must(t, west.setReadOnly(false, "t")) },
		"by unlinking": func() { west.unlink(east, "t") },
		"by sending":   func() { must(t, west.tryLink(both)) },
	} {
		must(t, west.tryLink(r))
		mustRefuse(t, errOf(west.bucket("t").Put(t.Context(), name, nil)), "read-only at this site")
		open()
		west.put("t", name, "v")
	}
}

func TestDeletedPrefixReachesAnotherSite(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	east.create(plain("t"))
	west.link(east, "t")
	east.fill("t", "acme", 20, "v")
	east.fill("t", "other", 3, "v")
	west.awaitKeys("t", 23)
	must(t, errOf(east.bucket("t").DeletePrefix(t.Context(), "acme")))
	west.awaitKeys("t", 3)
}

// The standby has three owners for each key, and is dialled.
func TestAStandbyIsMended(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 3, 8)
	west.create(plain("t"))
	r := east.request(west, "t")
	r.Direction = push
	must(t, east.tryLink(r))
	east.fill("t", "k", 10, "east")
	west.awaitKeys("t", 10)
	for i := range 3 {
		must(t, errOf(west.bucket("t").Delete(t.Context(), fmt.Sprint("k", i))))
	}
	west.put("t", "k3", "west", client.Overwrite())
	west.fill("t", "own", 2, "west")
	awaitDiffering := func(keys uint64) {
		west.awaitStatus(func(t *ringdv1.LinkedType) bool {
			return isCaughtUp(t) && t.Incoming.CellsComparing == 0 && t.Incoming.KeysDiffering == keys
		})
		east.awaitStatus(func(t *ringdv1.LinkedType) bool {
			return isCaughtUp(t) && t.Outgoing.CellsComparing == 0 && t.Outgoing.KeysDiffering == keys
		})
	}
	must(t, west.askComparison(east, "t"))
	awaitDiffering(6)

	if found, err := east.mend(west, "t"); found != "2 1 3" || err != nil {
		t.Fatalf("the mend has found %s, %v", found, err)
	}
	awaitDiffering(0)
	must(t, west.cluster.Repair(t.Context()))
	r.Direction = ringdv1.LinkDirection_LINK_DIRECTION_BOTH
	must(t, east.tryLink(r))
	east.awaitStatus(func(t *ringdv1.LinkedType) bool { return t.Incoming != nil && isCaughtUp(t) })
	for _, s := range []*testSite{east, west} {
		s.awaitKeys("t", 10)
		for i := range 4 {
			s.awaitValues("t", fmt.Sprint("k", i), "east")
		}
	}
	mustRefuse(t, errOf(east.mend(west, "t")), "both ways")
}

// The main site loses its last writes before it has sent the goal that covers them.
func TestWritesThatTheMainSiteHasLostAreCountedAndKept(t *testing.T) {
	t.Parallel()
	east, west := startFragile(t, "east"), startSite(t, "west", 1, 8)
	east.create(plain("t"))
	east.fill("t", "old", 3, "v")
	r := east.request(west, "t")
	r.Direction = push
	must(t, east.tryLink(r))
	west.awaitStatus(isCaughtUp)
	putBack := east.copyDisk()
	east.awaitStatus(isCaughtUp)
	for i := range 3 {
		must(t, errOf(east.bucket("t").Delete(t.Context(), fmt.Sprint("old", i))))
	}
	west.awaitKeys("t", 0)
	east.fill("t", "new", 5, "v")
	west.awaitKeys("t", 5)

	putBack()
	east.awaitStatus(isCaughtUp)
	if found, err := east.mend(west, "t"); found != "5 0 3" || err != nil {
		t.Fatalf("the mend has found %s, %v", found, err)
	}
	west.awaitKeys("t", 5)
}

// A third site that has the standby's write would refute the value which a mend brings back.
func TestAMendIsRefusedOnceWritesHaveReachedAThirdSite(t *testing.T) {
	t.Parallel()
	east, west, north := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8), startSite(t, "north", 1, 8)
	east.create(plain("t"))
	east.put("t", "k", "east")
	r := west.request(east, "t")
	r.Direction = pull
	must(t, west.tryLink(r))
	west.awaitValues("t", "k", "east")
	north.link(west, "t")
	west.put("t", "k", "west", client.Overwrite())
	north.awaitValues("t", "k", "west")
	north.unlink(west)
	mustRefuse(t, errOf(west.mend(east, "t")), "has sent the type to a third site")
	west.awaitValues("t", "k", "west")
}

func TestAMendBringsBackCountersAndTellsFeeds(t *testing.T) {
	t.Parallel()
	ctx, east, west := t.Context(), startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	east.create(plain("t"), &ringdv1.BucketType{Name: "n", Data: ringdv1.DataKind_DATA_KIND_COUNTER})
	r := west.request(east, "t", "n")
	r.Direction = pull
	must(t, west.tryLink(r))
	main, standby := east.bucket("n").Counter("k"), west.bucket("n").Counter("k")
	awaitCount := func(want string) { west.await("the count", want, func() (any, error) { return standby.Value(ctx) }) }
	must(t, errors.Join(main.Increment(ctx, 1, client.Deliver(client.ExactlyOnce)), main.Increment(ctx, 2)))
	awaitCount("3")
	must(t, errors.Join(standby.Clear(ctx), standby.Increment(ctx, 100), main.Increment(ctx, 4)))
	awaitCount("104")
	if found, err := west.mend(east, "n"); found != "0 1 1" || err != nil {
		t.Fatalf("the mend has found %s, %v", found, err)
	}
	awaitCount("7")

	east.put("t", "k", "v")
	west.awaitValues("t", "k", "v")
	must(t, errOf(west.bucket("t").Delete(ctx, "k")))
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	isMended := false
	for page, err := range west.client().Changes(ctx, west.bucket("t"), client.FromNow()) {
		must(t, err)
		if isMended && len(page.Events) > 0 && len(page.Events[0].Siblings) > 0 {
			return
		}
		if !isMended {
			must(t, errOf(west.mend(east, "t")))
			isMended = true
		}
	}
}

func TestAMirrorComparesOnRequest(t *testing.T) {
	t.Parallel()
	east, west := startSite(t, "east", 1, 8), startSite(t, "west", 1, 8)
	east.create(strict("t"))
	west.link(east, "t")
	first := west.awaitStatus(isCaughtUp).Incoming.ComparedAt.AsTime()
	mustRefuse(t, east.askComparison(west, "t"), `ask at site "west"`)
	// The status has the time only to the second.
	west.await("the age of the comparison", "true", func() (any, error) { return time.Since(first) > 2*time.Second, nil })
	must(t, west.askComparison(east, "t"))
	west.awaitStatus(func(t *ringdv1.LinkedType) bool {
		return t.Incoming.CellsComparing == 0 && t.Incoming.ComparedAt.AsTime().Sub(first) > 1500*time.Millisecond
	})
}
