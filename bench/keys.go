package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// keysWithin limits each start of a member, and the retries of each request. It is generous,
// because a run takes over an hour, and has to survive a busy machine.
const keysWithin = 30 * time.Minute

// keysClientsMax leaves the store enough open files for all its tables, even where the system allows
// fewer than docs/sizing.md asks for.
const keysClientsMax = 1000

// keysConfig configures the command "keys".
type keysConfig struct {
	pathConfig
	cluster  stores.RingdConfig // without the program
	data     string
	stages   []int
	requests int
	joins    bool
	rate     float64
	sample   int
	progress io.Writer
}

func keysCommand() *cobra.Command {
	var c keysConfig
	cmd := &cobra.Command{
		Use:   "keys",
		Short: "Fill one member with up to 100 million keys, and have a second one join",
		Long: `keys imports keys with values of 100 bytes into one member with one replica, in random order.
At each stage, it prints what an imported key, a get and a put cost the member, and how long
a start after kill -9 takes. A second member then joins under load, and a sample of the keys
is checked. The disk needs about 400 bytes for each key.

With --data, the same command resumes a run that was interrupted. After --join=false, it can
add further stages. ringd needs its ringctl beside it.`,
		Example: `  go run . keys --data /var/tmp/keys
  go run . keys --stages 10000,100000 --requests 10000 --memory 512MiB`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.progress = cmd.ErrOrStderr()
			return c.run(cmd.Context())
		},
	}
	f := cmd.Flags()
	c.flags(f)
	f.StringVar(&c.data, "data", "", "directory that keeps the members and the figures, so that a later run resumes")
	f.StringVar(&c.cluster.Memory, "memory", "4GiB", "memory of each member")
	f.IntSliceVar(&c.stages, "stages", []int{1e6, 1e7, 1e8}, "numbers of keys at which the costs are measured")
	f.IntVar(&c.requests, "requests", 1e6, "gets at each stage, and as many puts")
	f.BoolVar(&c.joins, "join", true, "have a second member join after the last stage")
	f.Float64Var(&c.rate, "rate", 160, "requests per second during the join")
	f.IntVar(&c.sample, "sample", 1e6, "keys that are checked at the end")
	return cmd
}

func (c *keysConfig) validate() error {
	switch {
	case len(c.stages) == 0 || c.stages[0] < 1 || !slices.IsSorted(c.stages):
		return fmt.Errorf("--stages is %v: use ascending numbers of 1 or more", c.stages)
	case c.requests < 1:
		return fmt.Errorf("--requests is %d: use 1 or more", c.requests)
	case c.sample < 1:
		return fmt.Errorf("--sample is %d: use 1 or more", c.sample)
	case c.rate < 1 || c.rate > 1e6:
		return fmt.Errorf("--rate is %v: use 1 to 1,000,000", c.rate)
	}
	return stores.Ringd(stores.RingdConfig{Program: c.ringd}).Missing()
}

func (c *keysConfig) run(ctx context.Context) (err error) {
	if err := c.validate(); err != nil {
		return err
	}
	dir := c.data
	if dir == "" {
		var remove func(error)
		dir, remove, err = c.temporary(ctx)
		if err != nil {
			return err
		}
		defer func() { remove(err) }()
	}
	journal, err := readKeysJournal(filepath.Join(dir, "keys.json"))
	if err != nil {
		return err
	}
	ringd, err := c.start(ctx, dir)
	if err != nil {
		return err
	}
	defer ringd.Close()
	// Requests that time out and are sent again would distort the member's costs.
	config := client.DefaultConfig()
	config.Timeout = 2 * time.Minute
	config.AttemptAfter = 30 * time.Second
	patient, err := client.DialConfig(ctx, config, ringd.Members[0].At.GRPC)
	if err != nil {
		return err
	}
	defer patient.Close()
	bucket := patient.BucketType(ringd.Bucket(keysBucket).Type()).Bucket(keysBucket)
	t := &keysTrial{config: c, ringd: ringd, bucket: stores.Bucket{Bucket: bucket}, journal: journal}
	t.retryNotice.Interval = 10 * time.Second
	// After an error, the complete stages are still reported.
	err = t.run(ctx)
	return errors.Join(err, c.write(journal.results(c)))
}

// start starts the members that an earlier run has left in dir, or else a new one.
func (c *keysConfig) start(ctx context.Context, dir string) (*stores.RingdCluster, error) {
	config := c.cluster
	config.Program = c.ringd
	config.Members = 1
	config.StartWithin = keysWithin
	config.ClientsMax = keysClientsMax
	if stores.IsSaved(dir) {
		return stores.StartSaved(ctx, dir, config)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	config.Host = proctest.RandomHost() // a later run needs the same ports
	ringd, err := stores.StartRingd(ctx, dir, config)
	if err != nil {
		return nil, err
	}
	if err := ringd.SaveAddresses(); err != nil {
		return nil, errors.Join(err, ringd.Close())
	}
	return ringd, nil
}
