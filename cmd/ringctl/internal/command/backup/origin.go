package backup

import (
	"context"
	"fmt"
	"os"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/restoring"
)

// checkOrigin refuses to mix another cluster's backup into the keys of the running cluster, unless the
// operator has chosen that backup: by its cluster, or by naming its file. A cluster without keys takes
// any backup, so that the restore after a total loss needs no flag.
func (f *restoreFlags) checkOrigin(ctx context.Context, p location, backups *catalog, config restoring.Config) error {
	if f.wanted.cluster != "" || p.namesOnlyFiles() {
		return nil
	}
	entries, err := backups.candidates(f.wanted)
	if err != nil {
		return err
	}
	c := config.Cluster.Client
	status, err := c.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return err
	}
	// The candidates are of one cluster, which a corrupt backup may not name.
	foreign := slices.IndexFunc(entries, func(e catalogEntry) bool {
		return e.cluster != "" && e.cluster != status.ClusterId
	})
	if foreign < 0 || f.resumes(ctx, p, entries[len(entries)-1], config) {
		return nil
	}
	origin := printing.Name(entries[foreign].cluster)
	switch isUsed, err := hasKeys(ctx, c); {
	case err != nil:
		return fmt.Errorf("looking for keys before the restore of another cluster's backup (--from-cluster %s skips that): %w", origin, err)
	case isUsed:
		return exit.Usagef("the backup is from another cluster, and this one (%s) has keys: check the location and --addr, or choose that backup with --from-cluster %s",
			printing.Name(status.ClusterId), origin)
	}
	return nil
}

// namesOnlyFiles reports whether p consists of files and pipes, in which a restore has nothing to search for.
func (p location) namesOnlyFiles() bool {
	return p.vault == nil && !slices.ContainsFunc(p.paths, func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.IsDir()
	})
}

// resumes reports whether the restore is known to continue an earlier one of the backup e, into the same cluster.
func (f *restoreFlags) resumes(ctx context.Context, p location, e catalogEntry, config restoring.Config) bool {
	if !f.resume || e.open == nil {
		return false
	}
	b, err := e.open()
	if err != nil {
		return false
	}
	config.Journal = f.journalOf(p, b)
	resumes, err := restoring.Resumes(ctx, b, config)
	return resumes && err == nil
}

// hasKeys reports whether the cluster has a key that the user may list.
func hasKeys(ctx context.Context, c *client.Client) (bool, error) {
	list, err := c.Admin().ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
	if err != nil {
		return false, err
	}
	for _, t := range list.BucketTypes {
		for _, err := range c.BucketType(t.Name).Buckets(ctx) {
			return err == nil, err
		}
	}
	return false, nil
}
