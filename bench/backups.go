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

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/backup/objects"
	"github.com/ringd/ringd/internal/backup/vault"
	"github.com/ringd/ringd/internal/testing/seaweed"
)

// backupValueBytes is the size of the values that are backed up. They are random, so they can't be compressed.
const backupValueBytes = 1000

// backupsConfig configures the measurements of scheduled backups.
type backupsConfig struct {
	place
	megabytes []int
	rate      float64
	rounds    int
	before    time.Duration
	fullOnly  bool
	memory    string
	settings  map[string]string
	progress  io.Writer
}

func backupsCommand() *cobra.Command {
	var c backupsConfig
	cmd := &cobra.Command{
		Use:   "backups",
		Short: "Measure a backup to SeaweedFS: its time, its memory, and puts meanwhile",
		Long: `backups starts three members of ringd for each size, and SeaweedFS, whose program weed has
to be in PATH. Only the first member makes backups. The disk needs room for ten times the
largest size.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.progress = cmd.ErrOrStderr()
			return c.run(cmd.Context())
		},
	}
	f := cmd.Flags()
	c.flags(f)
	f.IntSliceVar(&c.megabytes, "megabytes", []int{200, 2000}, "sizes of the data")
	f.Float64Var(&c.rate, "rate", 1000, "puts per second")
	f.IntVar(&c.rounds, "rounds", 3, "how often each row is measured; the table has the medians")
	f.DurationVar(&c.before, "time", 70*time.Second, "how long puts are measured without a backup; anti-entropy comes once a minute")
	f.BoolVar(&c.fullOnly, "full-only", false, "leave out the backups of changes")
	f.StringVar(&c.memory, "memory", "1GiB", "memory of each member")
	f.StringToStringVar(&c.settings, "settings", nil, "settings of the cluster, such as transfer_rate=16MiB")
	return cmd
}

func (c *backupsConfig) run(ctx context.Context) (err error) {
	if c.rounds < 1 || c.rate <= 0 || c.before <= 0 || slices.ContainsFunc(c.megabytes, func(n int) bool { return n < 1 }) {
		return errors.New("--megabytes, --rate, --rounds and --time have to be above 0")
	}
	if err := errors.Join(seaweed.Missing(), stores.Ringd(stores.RingdConfig{Program: c.ringd}).Missing()); err != nil {
		return err
	}
	home, remove, err := c.temporary(ctx)
	if err != nil {
		return err
	}
	defer func() { remove(err) }()
	table := figures.Table{Head: backupsHead}
	for _, megabytes := range c.megabytes {
		if err = c.measureSize(ctx, filepath.Join(home, fmt.Sprint(megabytes)), megabytes, &table); err != nil {
			break
		}
	}
	return errors.Join(err, c.write(fmt.Sprintf("%sThree members with --memory %s, values of %d random bytes, and %s puts a second. Medians of %d rounds.\n\n%s",
		heading("Scheduled backups"), c.memory, backupValueBytes, figures.Number(c.rate), c.rounds, table.String())))
}

// measureSize adds the rows of one size. Of what it writes to dir, only the logs stay.
func (c *backupsConfig) measureSize(ctx context.Context, dir string, megabytes int, table *figures.Table) error {
	storeDir := filepath.Join(dir, "seaweed")
	if err := os.MkdirAll(storeDir, 0o700); err != nil {
		return err
	}
	defer removeFolders(dir)
	store, err := seaweed.New(storeDir)
	if err == nil {
		err = store.Start(ctx)
	}
	if err != nil {
		return err
	}
	defer store.Kill()
	to := vault.Config{Location: seaweed.URL(store.Addr, "bench"), KeyFile: filepath.Join(storeDir, "key"), Credentials: objects.Credentials{File: store.CredentialsFile}}
	if err := initBackups(ctx, to); err != nil {
		return err
	}
	ringd, err := stores.StartRingd(ctx, dir, stores.RingdConfig{Program: c.ringd, Members: 3, Memory: c.memory, FirstArgs: []string{
		"--backup-to", to.Location, "--backup-key-file", to.KeyFile, "--backup-credentials-file", to.Credentials.File,
	}})
	if err != nil {
		return err
	}
	defer ringd.Close()
	if err := errors.Join(changeSettings(ctx, ringd, map[string]string{"backup_every": "0"}), changeSettings(ctx, ringd, c.settings)); err != nil {
		return err
	}
	fmt.Fprintf(c.progress, "writing %d MB\n", megabytes)
	generator, err := fill(ctx, ringd, megabytes*1e6/backupValueBytes, backupValueBytes)
	if err == nil {
		err = scanAll(ctx, ringd)
	}
	if err == nil {
		err = settle(ctx, ringd.Pids())
	}
	if err != nil {
		return err
	}
	return c.measureRounds(ctx, ringd, generator, fmt.Sprint(megabytes, " MB"), table)
}

// removeFolders removes the data of the servers.
func removeFolders(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() {
			_ = os.RemoveAll(filepath.Join(dir, e.Name()))
		}
	}
}

// initBackups does what "ringctl backup init" does.
func initBackups(ctx context.Context, to vault.Config) error {
	if err := vault.AddKey(to.KeyFile); err != nil {
		return err
	}
	v, err := vault.Open(to)
	if err != nil {
		return err
	}
	defer v.Close()
	_, err = v.Mark(ctx)
	return err
}

func changeSettings(ctx context.Context, ringd *stores.RingdCluster, values map[string]string) error {
	if len(values) == 0 {
		return nil
	}
	_, err := ringd.Client.Admin().UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{Values: values})
	return err
}

// scanAll reads all records as a backup does. That fills the members' caches, so their growth is not taken for a backup's.
func scanAll(ctx context.Context, ringd *stores.RingdCluster) error {
	ring, err := ringd.Client.Admin().Ring(ctx, new(ringdv1.RingRequest))
	if err != nil {
		return err
	}
	for _, partition := range ring.Rows {
		ask := &ringdv1.ScanRequest{BucketType: ringd.Bucket("").Type(), Partition: partition.Id}
		for more := true; more; more = ask.Cursor != nil {
			page, err := ringd.Client.Scan(ctx, ask)
			if err != nil {
				return err
			}
			ask.Cursor = page.Cursor
		}
	}
	return nil
}
