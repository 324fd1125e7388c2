package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/spf13/pflag"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/load"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/ring"
)

const (
	loadedBucket = "recovery"
	// loadedValueBytes is the size of the values. They are random, so they can't be compressed.
	loadedValueBytes = 1000
	keysPerMegabyte  = 1_000_000 / loadedValueBytes
	// The keys are loaded in batches of orderedBatch, of which orderedCalls are in flight.
	orderedBatch = 1000
	orderedCalls = 4
)

// dataset configures the loaded clusters on whose copies the commands recovery and backups measure.
type dataset struct {
	cluster   stores.RingdConfig // without the program
	baseline  string
	data      string
	megabytes []int
	progress  io.Writer
}

func (c *dataset) datasetFlags(f *pflag.FlagSet) {
	c.cluster.Members = 3
	f.StringVar(&c.baseline, "baseline", released.Transactions, "the ringd that loads the data and is compared with: a path, or a commit to build")
	f.StringVar(&c.data, "data", "", "directory that keeps the loaded data and the built baseline for later runs; on the file system of --dir")
	f.IntSliceVar(&c.megabytes, "megabytes", []int{500, 5000}, "sizes of the data on each member")
	f.IntVar(&c.cluster.Partitions, "partitions", 8, "partitions of the cluster; few make each as large as in a much larger store")
	f.StringVar(&c.cluster.Memory, "memory", "1GiB", "memory of each member")
}

// loadedDir returns the folder of data that has the cluster of one size.
func (c *dataset) loadedDir(data string, megabytes int) string {
	return filepath.Join(data, fmt.Sprintf("%dMB-%dpartitions", megabytes, c.cluster.Partitions))
}

// spreadKeys returns n keys that are spread evenly over the loaded ones, each with the suffix.
func spreadKeys(megabytes, n int, suffix string) (keys []string) {
	for i := range n {
		keys = append(keys, load.Key(i*megabytes*keysPerMegabyte/n)+suffix)
	}
	return keys
}

// loadedRequests returns a generator of requests for the loaded keys.
func loadedRequests(ringd *stores.RingdCluster, megabytes int) (*load.Generator, error) {
	data := load.Data{Keys: megabytes * keysPerMegabyte, ValueMin: loadedValueBytes, ValueMax: loadedValueBytes}
	return load.New(stores.Bucket{Bucket: ringd.Bucket(loadedBucket)}, data)
}

func changeSettings(ctx context.Context, ringd *stores.RingdCluster, values map[string]string) error {
	if len(values) == 0 {
		return nil
	}
	_, err := ringd.Client.Admin().UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{Values: values})
	return err
}

var commitID = regexp.MustCompile(`^[0-9a-f]{7,40}$`)

// baselineProgram returns the path of the baseline's ringd. It builds a commit into a folder of dir, as a release is built.
func (c *dataset) baselineProgram(ctx context.Context, dir string) (string, error) {
	if !commitID.MatchString(c.baseline) {
		_, err := os.Stat(c.baseline)
		return c.baseline, err
	}
	source, err := released.Source("..", c.baseline)
	if err != nil {
		return "", err
	}
	into := filepath.Join(dir, c.baseline)
	cmd := exec.CommandContext(ctx, "go", "build", "-C", source, "-trimpath", "-buildvcs=false", "-ldflags=-w", "-o", into+"/", "./cmd/ringd", "./cmd/ringctl")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return filepath.Join(into, "ringd"), nil
}

// loadOnce saves a loaded cluster in dir, unless an earlier run has done so.
func (c *dataset) loadOnce(ctx context.Context, program, dir string, megabytes int) error {
	if stores.IsSaved(dir) {
		return nil
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	config := c.cluster
	config.Program = program
	config.Host = proctest.RandomHost() // the copies start at the same ports, so nothing else may take them
	ringd, err := stores.StartRingd(ctx, dir, config)
	if err != nil {
		return err
	}
	defer ringd.Close()
	// A comparison during the load would find the writes in flight, and scan a partition for them.
	const comparisons = "anti_entropy_every"
	if err := changeSettings(ctx, ringd, map[string]string{comparisons: "0"}); err != nil {
		return err
	}
	if err := c.fillInOrder(ctx, ringd, megabytes); err != nil {
		return err
	}
	if _, err := ringd.Client.Admin().UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{ToDefault: []string{comparisons}}); err != nil {
		return err
	}
	// A start turns the write-ahead log into tables. Each copy would otherwise have to do that.
	if err := stores.Stop(ringd.Members...); err != nil {
		return err
	}
	if err := stores.StartAgain(ctx, ringd.Members...); err != nil {
		return err
	}
	if err := repairAll(ctx, ringd); err != nil {
		return err
	}
	if err := settle(ctx, ringd.Pids()); err != nil {
		return err
	}
	return ringd.Save()
}

// fillInOrder writes the keys of a load.Generator in the order of the store: by partition, and then by key. Compactions
// then have little to rewrite.
func (c *dataset) fillInOrder(ctx context.Context, ringd *stores.RingdCluster, megabytes int) error {
	placement, err := ringd.Client.Admin().Ring(ctx, new(ringdv1.RingRequest))
	if err != nil {
		return err
	}
	bucket := ringd.Bucket(loadedBucket)
	partitions := make([][]int, placement.Partitions)
	for n := range megabytes * keysPerMegabyte {
		p := ring.HashKey(placement.Seed, bucket.Type(), loadedBucket, load.Key(n), len(partitions))
		partitions[p] = append(partitions[p], n)
	}
	began := time.Now()
	for p, numbers := range partitions {
		batches := slices.Collect(slices.Chunk(numbers, orderedBatch))
		err := fillEach(ctx, len(batches), orderedCalls, func(ctx context.Context, i int) error {
			var keys []string
			for _, n := range batches[i] {
				keys = append(keys, load.Key(n))
			}
			return putRandom(ctx, bucket, keys, client.W(client.All))
		})
		if err != nil {
			return err
		}
		fmt.Fprintf(c.progress, "loading %d MB: %d of %d partitions after %s\n", megabytes, p+1, len(partitions), seconds(time.Since(began)))
	}
	return nil
}

// putRandom gives each key a new value, in one batch.
func putRandom(ctx context.Context, bucket *client.Bucket, keys []string, options ...client.PutOption) (err error) {
	items := make([]client.PutItem, len(keys))
	for i, key := range keys {
		items[i] = client.PutItem{Key: key, Value: load.Value(key, loadedValueBytes)}
	}
	for _, r := range bucket.BatchPut(ctx, items, options...) {
		err = cmp.Or(err, r.Err)
	}
	return err
}
