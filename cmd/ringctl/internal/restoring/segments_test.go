package restoring

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// newLarge is like newSectioned, but each partition claims to be large enough for a segment of its own.
func newLarge(t *testing.T, of *ringdv1.BucketType, all []*ringdv1.Record) *sectioned {
	s := newSectioned(t, of, all)
	for i := range s.chain[0].Layers[0].Sections {
		s.chain[0].Layers[0].Sections[i].Bytes = segmentBytes
	}
	return s
}

// withSeed returns a script for a cluster of this release that has the given hash seed. It passes other
// requests to next, which may be nil. The seed of a sectioned backup is 5.
func withSeed(seed uint64, next func(any) (any, error)) func(any) (any, error) {
	return func(request any) (any, error) {
		switch request.(type) {
		case *ringdv1.RingRequest:
			return &ringdv1.RingResponse{Partitions: 8, Seed: seed}, nil
		case *ringdv1.StatusRequest:
			return &ringdv1.StatusResponse{ClusterId: fakecluster.ClusterID, UptimeSeconds: 3600, Replicas: 3}, nil
		}
		if next == nil {
			return nil, nil
		}
		return next(request)
	}
}

// restoreChain is like restore, for a chain.
func (c *target) restoreChain(chain backupfile.Chain, script func(any) (any, error)) (Report, error) {
	c.mu.Lock()
	c.requests, c.notes, c.script = nil, nil, script
	c.mu.Unlock()
	return Run(c.t.Context(), chain, c.Config)
}

// lastOf returns the last of the sorted records in a partition, and the number of records before it.
func lastOf(all []*ringdv1.Record, partition uint32) (text string, before int64) {
	i := slices.IndexFunc(all, func(r *ringdv1.Record) bool { return r.Partition > partition }) - 1
	return textOf(all[i]), int64(i)
}

func TestAResumeDoesNotReadFinishedPartitions(t *testing.T) {
	for name, row := range map[string]struct {
		seed   uint64
		reread int64
	}{
		"the backup's seed":                  {5, 3},
		"another seed, sorted two at a time": {6, 4},
	} {
		all := slices.Concat(recordsOf("t/a/1"), numbered("t/b/", 4000))
		s := newLarge(t, &ringdv1.BucketType{Name: "t", N: 3}, all)
		if all[slices.IndexFunc(all, func(r *ringdv1.Record) bool { return textOf(r) == "t/a/1" })].Partition > 3 {
			t.Fatal("the bucket a has to be in a partition that the first run finishes")
		}
		c := newTarget(t)
		c.Selection = Selection{BucketType: "t", Buckets: []string{"a", "b"}}
		c.Journal = filepath.Join(t.TempDir(), "journal")
		c.SortBytes = 3 * segmentBytes
		failing, _ := lastOf(all, 5)
		first, err := c.restoreChain(s.chain, withSeed(row.seed, failAt(failing)))
		if err == nil {
			t.Fatal("the restore has succeeded")
		}
		written := strings.Fields(c.sentRecords())[:first.Written]

		c.Resume = true
		s.opened.Store(0)
		second, err := c.restoreChain(s.chain, withSeed(row.seed, nil))
		written = append(written, strings.Fields(c.sentRecords())...)
		slices.Sort(written)
		if len(written) != len(all) || len(slices.Compact(written)) != len(all) || second.Resumed != first.Written || err != nil {
			t.Errorf("%s: %d records were sent; %+v, then %+v, %v", name, len(written), first, second, err)
		}
		if n := s.opened.Load(); n != row.reread {
			t.Errorf("%s: the second run has read %d partitions", name, n)
		}
	}
}

func TestARefusedRecordLeavesItsPartitionUnfinished(t *testing.T) {
	all := numbered("t/b/", 800)
	s, c := newLarge(t, &ringdv1.BucketType{Name: "t", N: 3}, all), newTarget(t)
	c.Journal, c.Resume = filepath.Join(t.TempDir(), "journal"), true
	refused, _ := lastOf(all, 2)
	report, err := c.restoreChain(s.chain, withSeed(5, func(request any) (any, error) {
		r, ok := request.(*ringdv1.RestoreRequest)
		if !ok || textOf(r.Records[len(r.Records)-1]) != refused {
			return nil, nil
		}
		out := allWritten(r)
		out.Results[len(r.Records)-1] = &ringdv1.RestoreResponse_Result{Error: &ringdv1.ErrorDetail{Code: 3}}
		return out, nil
	}))
	if report.Failed != 1 || err != nil {
		t.Fatalf("the first run: %+v, %v", report, err)
	}
	s.opened.Store(0)
	report, err = c.restoreChain(s.chain, withSeed(5, nil))
	if !strings.HasSuffix(c.sentRecords(), refused) || s.opened.Load() != 1 || err != nil {
		t.Errorf("the second run has read %d partitions: %+v, %v", s.opened.Load(), report, err)
	}
}

// These journals count records, but have nothing with which to check that the cluster still has them.
func TestAJournalOfAnEarlierReleaseStartsOver(t *testing.T) {
	old, err := os.ReadFile("testdata/journal-0.6.json")
	check(t, err)
	divided := regexp.MustCompile(`"done":\d+`).ReplaceAll(old, []byte(`"done":0,"segments":{"t 0-0":{"done":500,"finished":true}}`))
	for release, journal := range map[string][]byte{"0.6": old, "0.7": divided} {
		s := newLarge(t, &ringdv1.BucketType{Name: "t", N: 3}, numbered("t/b/", 4000))
		c := newTarget(t)
		c.Journal, c.Resume, c.SortBytes = filepath.Join(t.TempDir(), "journal"), true, 20_000
		check(t, os.WriteFile(c.Journal, journal, 0o600))
		report, err := c.restoreChain(s.chain, withSeed(5, nil))
		if report != (Report{Written: 4000}) || err != nil || !c.noted("an earlier release") {
			t.Errorf("%s: %+v, %v, and the notes %q", release, report, err, c.notes)
		}
	}
}

func TestSeveralPartitionsAreRestoredAtOnceInTables(t *testing.T) {
	const n = 8 * 1000
	s, c := newLarge(t, &ringdv1.BucketType{Name: "t", N: 3}, numbered("t/b/", n)), newTarget(t)
	c.SortBytes = DefaultSortBytes
	c.Cluster.Workers = DefaultWorkers
	// No table is answered before four have arrived.
	var arrived sync.WaitGroup
	arrived.Add(4)
	tickets := make(chan struct{}, 4)
	c.Cluster.Client = fakecluster.DialScripted(t, func(ctx context.Context, request any) (any, error) {
		if _, ok := request.(*ringdv1.RestoreRequest); ok {
			select {
			case tickets <- struct{}{}:
				arrived.Done()
			default:
			}
			arrived.Wait()
		}
		return c.serve(ctx, request)
	})
	report, err := c.restoreChain(s.chain, withSeed(5, nil))
	if report.Written != n || len(c.requests) != 8 || err != nil {
		t.Fatalf("%d requests; %+v, %v", len(c.requests), report, err)
	}
	for _, r := range c.requests {
		if first, last := r.Records[0], r.Records[len(r.Records)-1]; first.Partition != last.Partition {
			t.Errorf("a table has the partitions %d to %d", first.Partition, last.Partition)
		}
	}
}

func TestTablesForManyMembersWithAnotherSeedAreFull(t *testing.T) {
	const n = 8 * (tableRecords + 500)
	s, c := newLarge(t, &ringdv1.BucketType{Name: "t", N: 3}, numbered("t/b/", n)), newTarget(t)
	c.SortBytes = DefaultSortBytes
	c.Cluster.Workers = DefaultWorkers
	members := make([]*ringdv1.Member, 10)
	for i := range members {
		members[i] = new(ringdv1.Member)
	}
	report, err := c.restoreChain(s.chain, func(request any) (any, error) {
		if _, ok := request.(*ringdv1.RingRequest); ok {
			return &ringdv1.RingResponse{Partitions: 8, Seed: 6, Replicas: 3, Members: members}, nil
		}
		return withSeed(6, nil)(request)
	})
	full := 0
	for _, r := range c.requests {
		if len(r.Records) > tableRecords {
			t.Errorf("a request has %d records", len(r.Records))
		}
		if len(r.Records) > tableRecords*9/10 {
			full++
		}
	}
	if full != 8 || report.Written != n || err != nil {
		t.Errorf("%d of %d requests are nearly full tables, want one for each partition; %+v, %v", full, len(c.requests), report, err)
	}
}

func TestOnlySomeRestoresSendTables(t *testing.T) {
	const n = 8 * 600
	for name, row := range map[string]struct {
		change   func(*target, *ringdv1.BucketType) (script func(any) (any, error))
		isTables bool
	}{
		"sorted": {func(*target, *ringdv1.BucketType) func(any) (any, error) { return withSeed(6, nil) }, true},
		"not in order": {func(c *target, _ *ringdv1.BucketType) func(any) (any, error) {
			c.SortBytes = 0
			return withSeed(6, nil)
		}, false},
		"into another bucket, and not in order": {func(c *target, _ *ringdv1.BucketType) func(any) (any, error) {
			c.SortBytes = 0
			c.Selection = Selection{BucketType: "t", Buckets: []string{"b"}, Into: "c"}
			return withSeed(5, nil)
		}, false},
		"strict": {func(_ *target, of *ringdv1.BucketType) func(any) (any, error) {
			of.Strict = true
			return withSeed(5, func(request any) (any, error) {
				if _, ok := request.(*ringdv1.UpdateSettingsRequest); ok {
					return new(ringdv1.UpdateSettingsResponse), nil
				}
				return nil, nil
			})
		}, false},
		"with an index": {func(_ *target, of *ringdv1.BucketType) func(any) (any, error) {
			of.Indexes = []string{"city"}
			return withSeed(5, nil)
		}, false},
		"few workers": {func(c *target, _ *ringdv1.BucketType) func(any) (any, error) {
			c.Cluster.Workers = tableWorkers - 1
			return withSeed(5, nil)
		}, false},
	} {
		of, c := &ringdv1.BucketType{Name: "t", N: 3}, newTarget(t)
		c.SortBytes = DefaultSortBytes
		c.Cluster.Workers = DefaultWorkers
		script := row.change(c, of)
		report, err := c.restoreChain(newLarge(t, of, numbered("t/b/", n)).chain, script)
		isTables := slices.ContainsFunc(c.requests, func(r *ringdv1.RestoreRequest) bool { return len(r.Records) > batchRecords })
		if isTables != row.isTables || report.Written != n || err != nil {
			t.Errorf("%s: %d requests; %+v, %v", name, len(c.requests), report, err)
		}
	}
}

// The second run skips the partition of the only entity with a timer.
func TestAResumeHoldsTheTimersOfFinishedPartitions(t *testing.T) {
	all := numbered("t/b/", 80)
	s, c := newLarge(t, &ringdv1.BucketType{Name: "t", N: 3, Strict: true}, append(all, timedEntity())), newTarget(t)
	c.Journal = filepath.Join(t.TempDir(), "journal")
	allowFloor := func(next func(any) (any, error)) func(any) (any, error) {
		return withSeed(5, func(request any) (any, error) {
			if _, ok := request.(*ringdv1.UpdateSettingsRequest); ok {
				return new(ringdv1.UpdateSettingsResponse), nil
			}
			return next(request)
		})
	}
	inLast := all[slices.IndexFunc(all, func(r *ringdv1.Record) bool { return r.Partition == 7 })]
	if _, err := c.restoreChain(s.chain, allowFloor(failAt(textOf(inLast)))); err == nil || !strings.Contains(c.sentRecords(), "t/a/1") {
		t.Fatalf("the first run has ended with %v after %s", err, c.sentRecords())
	}

	held := make(chan string, 1000)
	c.Resume = true
	c.Cluster.Client = fakecluster.DialScripted(t, func(ctx context.Context, request any) (any, error) {
		if r, ok := request.(*ringdv1.RestoreRequest); ok && len(r.Records) == 0 {
			held <- string(r.Bucket)
		} else if ok {
			select {
			case bucket := <-held:
				if bucket != "a" {
					t.Errorf("the bucket %s is held", bucket)
				}
			case <-time.After(20 * time.Second):
				return nil, errors.New("no timers are held")
			}
		}
		return c.serve(ctx, request)
	})
	report, err := c.restoreChain(s.chain, allowFloor(func(any) (any, error) { return nil, nil }))
	if err != nil || strings.Contains(c.sentRecords(), "t/a/1") {
		t.Errorf("the second run: %+v, %v", report, err)
	}
}

func timedEntity() *ringdv1.Record {
	r := recordOf("t/a/1")
	r.Siblings = []*ringdv1.Sibling{{Value: []byte(`{"ringd_entity":1,"timers":{"t":1}}`)}}
	return r
}
