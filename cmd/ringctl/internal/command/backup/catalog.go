package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/vault"
)

// catalog lists the plain or encrypted backups in a location. The caller must call close even if
// open fails.
type catalog struct {
	// entries is sorted by number, oldest first. A vault (a store of encrypted backups) numbers the
	// backups of each cluster separately, so its entries are sorted by cluster first.
	entries []catalogEntry

	// only, if set, is a cluster id prefix. Encrypted backups of other clusters are left out.
	only string

	vault   *vault.Vault // nil for plain backups
	sources backupfile.Sources
}

// catalogEntry describes one backup in a catalog. If the backup is faulty, fields that could not be
// read are zero.
type catalogEntry struct {
	cluster string
	number  int
	kind    string
	// started and ended are the backup's start and end times. The end time is zero for files from older
	// releases, which did not record it.
	started, ended time.Time
	totals         backupfile.Totals
	bytes          int64
	// file names the file, pipe or vault (store of encrypted backups) that holds the backup.
	file string
	// whyNotWhole is the reason why the backup may contain partial transactions, or "" if it contains
	// none.
	whyNotWhole string

	// base is the number of the backup that this one builds on, or 0.
	base int

	// fault is the reason why the backup can't be restored completely, or nil if none is known.
	fault error
	// chain opens the backup and those that it builds on, and open opens it alone. Each may be nil if
	// there is a fault.
	chain func() (backupfile.Chain, error)
	open  func() (*backupfile.Backup, error)
}

func fileEntry(b *backupfile.Backup) catalogEntry {
	base := 0
	if b.Base != "" {
		base = b.Number - 1
	}
	return catalogEntry{
		cluster:     b.Cluster,
		number:      b.Number,
		kind:        b.Kind(),
		started:     b.Started,
		ended:       b.Ended,
		totals:      b.Totals,
		bytes:       b.Size,
		file:        b.Name,
		whyNotWhole: b.WhyNotWhole(),
		base:        base,
		open:        func() (*backupfile.Backup, error) { return b, nil },
	}
}

func manifestEntry(v *vault.Vault, m *vault.Manifest) catalogEntry {
	return catalogEntry{
		cluster:     m.Cluster,
		number:      m.Number(),
		kind:        m.Kind(),
		started:     m.Started,
		ended:       m.Ended,
		totals:      m.Totals,
		bytes:       m.Size(),
		file:        v.String(),
		whyNotWhole: m.Cut.WhyNotWhole(),
		base:        m.BaseNumber(),
	}
}

// catalogMode selects how thoroughly backups are checked while the catalog is built.
type catalogMode int

const (
	// forRestore keeps an unencrypted incremental backup even if its base backup is missing, because
	// choosing the backup to restore needs its timestamps.
	forRestore catalogMode = iota
	// forSalvage is like forRestore, but also opens files whose ends are damaged, and the copies of
	// manifests and indexes.
	forSalvage
	// forList detects backups that are truncated, or whose encryption key, data parts or base backup
	// are missing.
	forList
	// forVerify reads all records.
	forVerify
)

func (c *catalog) open(ctx context.Context, ctl *cli.Session, p location, stream bool, why catalogMode) (err error) {
	if p.vault == nil {
		return c.addFiles(ctx, ctl, p.paths, stream, why)
	}
	c.vault, err = vault.Open(*p.vault)
	if err != nil {
		return err
	}
	list := c.vault.AllClusters
	if why == forSalvage {
		list = c.vault.AllClustersForSalvage
	}
	var all []*vault.ClusterBackups
	err = askStore(ctx, ctl, c.vault, func(ctx context.Context) (err error) {
		all, err = list(ctx)
		return err
	})
	for _, s := range all {
		if !strings.HasPrefix(s.Cluster, strings.ToLower(c.only)) {
			continue
		}
		if err := c.addCluster(ctx, s, why); err != nil {
			return err
		}
	}
	return err
}

func (c *catalog) close() {
	c.sources.Close()
	if c.vault != nil {
		c.vault.Close()
	}
}

// bytesRead returns the counter of backup bytes read so far.
func (c *catalog) bytesRead() *atomic.Int64 { return &c.sources.BytesRead }

func (c *catalog) addFiles(ctx context.Context, ctl *cli.Session, paths []string, stream bool, why catalogMode) error {
	s := &c.sources
	s.All = true
	if err := openSources(ctx, ctl, s, stream, paths); err != nil {
		return err
	}
	switch why {
	case forList:
		s.DropWithoutBase()
	case forVerify:
		if err := s.Verify(ctx); err != nil {
			return err
		}
	}
	var entries []catalogEntry
	for _, f := range s.Faults {
		e := catalogEntry{number: f.Number}
		if why == forSalvage && f.Backup != nil {
			e = fileEntry(f.Backup)
		}
		e.fault = f.Err
		entries = append(entries, e)
	}
	for _, b := range s.Backups {
		e := fileEntry(b)
		e.chain = func() (backupfile.Chain, error) { return s.Chain(b.Number) }
		entries = append(entries, e)
	}
	c.add(entries)
	return nil
}

func (c *catalog) addCluster(ctx context.Context, s *vault.ClusterBackups, why catalogMode) error {
	count := func(_ context.Context, bytes int) error {
		c.bytesRead().Add(int64(bytes))
		return nil
	}
	list := s.List
	if why == forVerify {
		list = func(ctx context.Context) ([]*vault.Manifest, []vault.Fault, error) { return s.Verify(ctx, count) }
	}
	entryOf := func(m *vault.Manifest) catalogEntry {
		e := manifestEntry(c.vault, m)
		e.chain = func() (backupfile.Chain, error) { return s.Chain(ctx, m, count) }
		e.open = func() (*backupfile.Backup, error) { return s.OpenBackup(ctx, m, backupfile.ChainMax, count) }
		return e
	}
	manifests, faults, err := list(ctx)
	var entries []catalogEntry
	for _, f := range faults {
		e := catalogEntry{cluster: s.Cluster, number: f.Number}
		if f.Manifest != nil {
			e = entryOf(f.Manifest)
		}
		e.fault = f
		entries = append(entries, e)
	}
	for _, m := range manifests {
		entries = append(entries, entryOf(m))
	}
	c.add(entries)
	return err
}

func (c *catalog) add(entries []catalogEntry) {
	slices.SortStableFunc(entries, func(a, b catalogEntry) int { return cmp.Compare(a.number, b.number) })
	c.entries = append(c.entries, entries...)
}

// byCluster groups entries by cluster, in order of first appearance.
func byCluster(entries []catalogEntry) (groups [][]catalogEntry) {
	for _, e := range entries {
		if i := slices.IndexFunc(groups, func(g []catalogEntry) bool { return g[0].cluster == e.cluster }); i >= 0 {
			groups[i] = append(groups[i], e)
		} else {
			groups = append(groups, []catalogEntry{e})
		}
	}
	return groups
}

// openSources opens the unencrypted backups in paths and adds them to s. The caller must close s
// even after an error.
func openSources(ctx context.Context, ctl *cli.Session, s *backupfile.Sources, stream bool, paths []string) error {
	if ctl.InTerminal && slices.Contains(paths, "-") {
		return exit.Usagef("- reads a backup from stdin, which is a terminal: use a pipe, or name a file or directory")
	}
	s.Stdin = ctl.In
	s.Stream = stream
	return s.Open(ctx, paths...)
}

// showReading shows how many bytes of backups were read, until stop is called.
func showReading(ctl *cli.Session, quiet bool, bytes *atomic.Int64) (stop func()) {
	if quiet {
		return func() {}
	}
	text := func() string { return "verifying backups: " + progress.Bytes(bytes.Load()) + " read" }
	return progress.Show(ctl.Err, ctl.ErrTerminal, text, func() (int64, int64) { return 0, 0 }).Close
}
