package e2e

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
)

var (
	rangeKeys       = flag.Int("ringd.range-keys", 100_000, "keys in each bucket of BenchmarkRanges, BenchmarkDrop and BenchmarkQueue")
	rangePartitions = flag.Int("ringd.range-partitions", 256, "partitions of the clusters of these benchmarks")
)

// BenchmarkRanges compares the times of ranges and queries with that of a get. They take turns, with one call in flight. Each customer
// has 200 orders of 100 B, once in a collection and once spread over all partitions.
func BenchmarkRanges(b *testing.B) {
	const orders, rounds = 200, 301
	cluster := proctest.StartPartitioned(b, 3, *rangePartitions)
	hashed := rangedBucket(b, cluster, &ringdv1.BucketType{Name: "hashed", Indexes: []string{"a"}})
	collected := rangedBucket(b, cluster, &ringdv1.BucketType{Name: "collected", Separator: "/"})
	key := func(i int) string { return fmt.Sprintf("%06d/%03d", i/orders, i%orders) }
	fillRange(b, hashed, *rangeKeys, key, document)
	fillRange(b, collected, *rangeKeys, key, document)
	calm(b, cluster.Members...)
	list := func(bucket *client.Bucket, r client.Range) error {
		r.Prefix = fmt.Sprintf("%06d/", rand.IntN(*rangeKeys/orders))
		left := r.Limit
		for _, err := range bucket.Range(b.Context(), r) {
			if left--; err != nil || left == 0 {
				return err
			}
		}
		return fmt.Errorf("%d keys of %+v are missing", left, r)
	}
	timed := func(do func() error) float64 {
		began := time.Now()
		if err := do(); err != nil {
			b.Fatal(err)
		}
		return time.Since(began).Seconds() * 1e3
	}
	calls := map[string]func() error{
		"get":        func() error { _, err := hashed.Get(b.Context(), key(rand.IntN(*rangeKeys))); return err },
		"newest-ten": func() error { return list(collected, client.Range{Reverse: true, Limit: 10, Values: true}) },
		"first-100":  func() error { return list(hashed, client.Range{Limit: 100}) },
		"query-ten": func() error {
			q := client.Query{Index: "a", Terms: client.Equal(fmt.Sprint(rand.IntN(*rangeKeys / 10)))}
			for page, err := range hashed.QueryPages(b.Context(), q) {
				if err != nil || len(page.Items) != 10 {
					return errors.Join(err, fmt.Errorf("%d matches", len(page.Items)))
				}
			}
			return nil
		},
	}
	times := map[string][]float64{}
	for range rounds {
		for name, call := range calls {
			timed(call) // the first call of a turn pays for the turn before
			times[name] = append(times[name], timed(call))
		}
	}
	for name, all := range times {
		slices.Sort(all)
		b.ReportMetric(all[rounds/2], name+"-ms")
	}
	b.ReportMetric(timed(func() error { _, err := hashed.CountKeys(b.Context(), ""); return err }), "count-ms")
	b.ReportMetric(timed(func() error { _, err := hashed.EstimateKeys(b.Context(), ""); return err }), "estimate-ms")
	b.ReportMetric(0, "ns/op")
}
