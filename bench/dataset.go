package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"

	"github.com/spf13/pflag"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/load"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
)

const (
	loadedBucket = "recovery"
	// loadedValueBytes is the size of the values. They are random, so they can't be compressed.
	loadedValueBytes = 1000
	keysPerMegabyte  = 1_000_000 / loadedValueBytes
)

// dataset configures the loaded clusters on which commands measure.
type dataset struct {
	cluster   stores.RingdConfig // without the program
	baseline  string
	data      string
	megabytes []int
	progress  io.Writer
}

func (c *dataset) datasetFlags(f *pflag.FlagSet) {
	c.cluster.Members = 3
	f.StringVar(&c.baseline, "baseline", released.Last,
		"the ringd that loads the data and is compared with: a path, or a commit to build")
	f.StringVar(&c.data, "data", "",
		"directory that keeps the loaded data and the built baseline for later runs; on the file system of --dir")
	f.IntSliceVar(&c.megabytes, "megabytes", []int{500, 5000}, "sizes of the data on each member")
	f.IntVar(&c.cluster.Partitions, "partitions", 8,
		"partitions of the cluster; few make each as large as in a much larger store")
	f.StringVar(&c.cluster.Memory, "memory", "1GiB", "memory of each member")
}

// loadedDir returns the folder of data that has the cluster of one size.
func (c *dataset) loadedDir(data string, megabytes int) string {
	return filepath.Join(data, fmt.Sprintf("%dMB-%dpartitions", megabytes, c.cluster.Partitions))
}

// loadedKeys returns the keys of the commands recovery and backups.
func loadedKeys(megabytes int) keySet {
	return keySet{loadedBucket, megabytes * keysPerMegabyte, loadedValueBytes}
}

// spreadKeys returns n keys that are spread evenly over the loaded ones, each with the suffix.
func spreadKeys(megabytes, n int, suffix string) (keys []string) {
	for i := range n {
		keys = append(keys, load.Key(i*megabytes*keysPerMegabyte/n)+suffix)
	}
	return keys
}

func changeSettings(ctx context.Context, ringd *stores.RingdCluster, values map[string]string) error {
	if len(values) == 0 {
		return nil
	}
	_, err := ringd.Client.Admin().UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{Values: values})
	return err
}

var commitID = regexp.MustCompile(`^[0-9a-f]{7,40}$`)

// baselineProgram returns the path of the baseline's ringd. It builds a commit into a folder of
// dir, as a release is built.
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
	if err := process.Build(ctx, source, into+"/", "-buildvcs=false", "./cmd/ringd", "./cmd/ringctl"); err != nil {
		return "", err
	}
	return filepath.Join(into, "ringd"), nil
}

// loadOnce saves a loaded cluster in dir, unless an earlier run has done so.
func (c *dataset) loadOnce(ctx context.Context, program, dir string, sets ...keySet) error {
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
	config.Host = proctest.RandomHost() // copies reuse the same ports, so pick a host that nothing else uses
	ringd, err := stores.StartRingd(ctx, dir, config)
	if err != nil {
		return err
	}
	defer ringd.Close()
	if err := fillInOrder(ctx, ringd, c.progress, sets...); err != nil {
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
	if err := settleFully(ctx, ringd.Pids()); err != nil {
		return err
	}
	return ringd.Save()
}

// putRandom gives each key a new value of loadedValueBytes, in one batch.
func putRandom(ctx context.Context, bucket *client.Bucket, keys []string, options ...client.PutOption) error {
	return keyBatch{bucket, keys, loadedValueBytes}.put(ctx, options...)
}
