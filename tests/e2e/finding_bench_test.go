package e2e

import (
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// document returns a JSON object of 100 B with five fields. Ten consecutive numbers i give the field a the same term.
func document(i int) []byte {
	return fmt.Appendf(nil, `{"a":%7d,"b":"%016x","c":"%016x","d":"%016x","e":%13d}`, i/10, rand.Uint64(), rand.Uint64(), rand.Uint64(), rand.Uint32())
}

// inParallel calls do with the numbers below n, with 64 calls in flight.
func inParallel(b *testing.B, n int, do func(i int) error) {
	const callers = 64
	var all sync.WaitGroup
	for first := range callers {
		all.Go(func() {
			for i := first; i < n && !b.Failed(); i += callers {
				if err := do(i); err != nil {
					b.Error(err)
				}
			}
		})
	}
	all.Wait()
}

// BenchmarkIndexedPuts overwrites 20,000 keys in types with no, one and five indexes, in turns. Every put changes all terms.
func BenchmarkIndexedPuts(b *testing.B) {
	const keys, rounds = 20_000, 9
	cluster := proctest.StartPartitioned(b, 3, 256)
	buckets, rates := map[int]*client.Bucket{}, map[int][]float64{}
	for _, n := range []int{0, 1, 5} {
		of := &ringdv1.BucketType{Name: fmt.Sprint("t", n), LastWriteWins: new(true), Indexes: []string{"b", "a", "c", "d", "e"}[:n]}
		buckets[n] = rangedBucket(b, cluster, of)
		fillRange(b, buckets[n], keys, strconv.Itoa, document)
	}
	for range rounds {
		for n, bucket := range buckets {
			began := time.Now()
			inParallel(b, keys, func(i int) error {
				_, err := bucket.Put(b.Context(), strconv.Itoa(i), document(rand.IntN(1e7)))
				return err
			})
			rates[n] = append(rates[n], keys/time.Since(began).Seconds())
		}
	}
	for n, all := range rates {
		slices.Sort(all)
		b.ReportMetric(all[rounds/2], fmt.Sprintf("puts/s-with-%d", n))
	}
	b.ReportMetric(0, "ns/op")
}

// tableMegabytes returns the size of the tables in a member's store, without its write-ahead log.
func tableMegabytes(m *proctest.Process) (size float64) {
	_ = filepath.Walk(m.Dir, func(path string, info fs.FileInfo, err error) error { // compactions remove files meanwhile
		if ext := filepath.Ext(path); err == nil && (ext == ".sst" || ext == ".blob") {
			size += float64(info.Size()) / 1e6
		}
		return nil
	})
	return size
}

var isCompared = flag.Bool("ringd.compared", true, "in BenchmarkDrop, the members are compared before one dies, as they are every minute")

// BenchmarkDrop drops a bucket while one of three members is dead, and then brings that member back.
func BenchmarkDrop(b *testing.B) {
	cluster := proctest.StartPartitioned(b, 3, *rangePartitions)
	bucket, away := cluster.Client().Bucket("b"), cluster.Members[2]
	fillRange(b, bucket, *rangeKeys, strconv.Itoa, document)
	if *isCompared {
		repair(b, cluster)
	}
	calm(b, cluster.Members...)
	before := tableMegabytes(away)
	away.Kill()
	began := time.Now()
	if err := bucket.Drop(b.Context()); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(time.Since(began).Seconds(), "drop-s")
	away.Start()
	began = time.Now()
	isLarge := func(m *proctest.Process) bool { return tableMegabytes(m) > before/10 }
	limits := wait.Limits{Within: 7 * time.Minute, Every: time.Second}
	limits.Until(b, "nine tenths of the space are free", func() bool {
		return !slices.ContainsFunc(cluster.Members, isLarge)
	})
	b.ReportMetric(time.Since(began).Seconds(), "freed-s")
	b.ReportMetric(before, "MB-before")
	for _, m := range cluster.Members {
		b.ReportMetric(tableMegabytes(m), "MB-after-"+m.Name)
	}
	wantCount(b, bucket, 0)
	b.ReportMetric(0, "ns/op")
}

// BenchmarkQueue asks a collection for its first key, which comes after many tombstones. A dead member keeps them from being reaped.
func BenchmarkQueue(b *testing.B) {
	cluster := proctest.StartPartitioned(b, 3, *rangePartitions)
	queue := rangedBucket(b, cluster, &ringdv1.BucketType{Name: "queues", Separator: "/"})
	cluster.Members[2].Kill()
	key := func(i int) string { return fmt.Sprintf("q/%08d", i) }
	fillRange(b, queue, *rangeKeys+1, key, document)
	inParallel(b, *rangeKeys, func(i int) error {
		_, err := queue.Delete(b.Context(), key(i))
		return err
	})
	calm(b, cluster.Members[:2]...)
	resident := func() (bytes int) {
		for _, m := range cluster.Members[:2] {
			n, _ := memory.Resident(m.Pid())
			bytes += n
		}
		return bytes
	}
	var times []float64
	before, most, last := resident(), 0, time.Now()
	for page, err := range queue.RangePages(b.Context(), client.Range{Prefix: "q/", Limit: 1}) {
		if err != nil || len(page.Items) > 0 && page.Items[0].Key != key(*rangeKeys) {
			b.Fatal(page, err)
		}
		times, most, last = append(times, time.Since(last).Seconds()*1e3), max(most, resident()), time.Now()
	}
	b.ReportMetric(float64(len(times)), "pages")
	b.ReportMetric(slices.Max(times), "slowest-page-ms")
	b.ReportMetric(float64(before)/1e6, "resident-MB-before")
	b.ReportMetric(float64(most)/1e6, "resident-MB-most")
	b.ReportMetric(0, "ns/op")
}
