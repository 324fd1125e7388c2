package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/cmd/ringctl/internal/restoring"
	"github.com/ringd/ringd/internal/feature/backup/vault"
)

// listFlags are the flags of "ringctl backup list" and "ringctl backup verify".
type listFlags struct {
	sourceFlags
	cluster string
}

func (f *listFlags) defineCluster(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.cluster, "from-cluster", "",
		"only the encrypted backups of the cluster whose `ID` begins like this")
}

func backupListCommand(ctl *cli.Session) *cobra.Command {
	var f listFlags
	cmd := &cobra.Command{
		Use:   "list [URL | DIR | FILE... | -]",
		Short: "List backups with their starts, ends and sizes",
		Long: `list shows the backups of each cluster, oldest first. Times are in UTC. A file of an
earlier release has no end. list needs no cluster, and reads no records, so only
"ringctl backup verify" finds all corruption. A backup that is truncated, or lacks its
key, a part or an earlier backup, is named on stderr, and the exit code is 1.

A note names the --hash-seed and the --partitions with which a new cluster restores
the backups fastest.

` + placeHelp + `

With "-o json" the outcome is an object with the lists "backups" and "faults".`,
		Example: `  ringctl backup list s3://acme/ringd --key-file backup.key
  ringctl backup list /var/backups/ringd`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error { return runList(ctl, cmd, f, args, forList) },
	}
	f.vaultFlags.define(cmd)
	f.quiet = true
	f.defineCluster(cmd)
	return cmd
}

func backupVerifyCommand(ctl *cli.Session) *cobra.Command {
	var f listFlags
	cmd := &cobra.Command{
		Use:   "verify [URL | DIR | FILE... | -]",
		Short: "Check backups, and list them",
		Long: `verify reads backups to their ends. It checks the checksums, the records, and that
the earlier backups which each one needs are there. It needs no cluster. The exit
code is 1 if a backup is corrupt, truncated, or lacks an earlier one. Such backups are
named on stderr, and the list has only those that can be restored.

` + placeHelp + `

With "-o json" the outcome is an object with the lists "backups" and "faults".`,
		Example: `  ringctl backup verify s3://acme/ringd --key-file backup.key
  ringctl backup verify /var/backups/ringd
  cat monday.ringbackup tuesday.ringbackup | ringctl backup verify -`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error { return runList(ctl, cmd, f, args, forVerify) },
	}
	f.define(cmd)
	f.defineCluster(cmd)
	return cmd
}

func runList(ctl *cli.Session, cmd *cobra.Command, f listFlags, args []string, why catalogMode) error {
	p, err := f.locate(ctl, cmd, args, false)
	if err != nil {
		return err
	}
	if f.cluster != "" && p.vault == nil {
		return exit.Usagef("--from-cluster is for encrypted backups: unencrypted backups are not grouped by cluster")
	}
	c := &catalog{only: f.cluster}
	defer c.close()
	stop := showReading(ctl, f.quiet, c.bytesRead())
	err = c.open(cmd.Context(), ctl, p, f.stream, why)
	stop()
	if err != nil {
		return withAdvice(cmd.Context(), err, "")
	}
	noteIgnored(ctl, p)
	switch {
	case c.wrongKey() != nil:
		return c.wrongKey()
	case len(c.entries) == 1 && c.entries[0].fault != nil:
		return c.entries[0].fault
	case len(c.entries) == 0 && f.cluster != "":
		return exit.New(exit.NotFound, `"ringctl backup list" shows all clusters`, "%s has no backup of cluster %s",
			c.vault, printing.Short(f.cluster))
	case len(c.entries) == 0 && why == forVerify:
		return fmt.Errorf("%s has no backup yet", c.vault)
	case len(c.entries) == 0:
		ctl.Note(fmt.Sprintf("%s has no backup yet", c.vault))
	}
	return c.report(ctl, why)
}

// report prints the restorable backups on stdout, and the faulty ones on stderr. It returns an
// error if any backup is faulty.
func (c *catalog) report(ctl *cli.Session, why catalogMode) (err error) {
	var good []catalogEntry
	summaries, faults := []backupSummary{}, []string{}
	for _, e := range c.entries {
		switch {
		case e.fault == nil:
			good = append(good, e)
			summaries = append(summaries, e.summary())
		case c.vault != nil:
			faults = append(faults, fmt.Sprintf("cluster %s: %v", e.cluster, e.fault))
		default:
			faults = append(faults, e.fault.Error())
		}
	}
	if why == forList {
		noteNewClusters(ctl, good)
	}
	if ctl.JSON() {
		err = printing.JSON(ctl.Out, map[string]any{"backups": summaries, "faults": faults})
	} else {
		c.printTables(ctl, good, why)
		if why == forVerify && len(faults) == 0 {
			_, err = fmt.Fprintln(ctl.Out, "all are intact")
		}
	}
	if err != nil || len(faults) == 0 {
		return err
	}
	fmt.Fprintln(ctl.Err, strings.Join(faults, "\n"))
	hint := ""
	lacksKey := slices.ContainsFunc(c.entries, func(e catalogEntry) bool {
		return errors.Is(e.fault, vault.ErrWrongKey)
	})
	if lacksKey && len(byCluster(c.entries)) > 1 {
		hint = "if another cluster has a key of its own, name yours with --from-cluster ID"
	} else if len(good) > 0 {
		hint = `"ringctl restore --number N" restores one of those that are listed`
	}
	return exit.New(exit.Failed, hint, "%d of %d backups can't be restored", len(faults), len(c.entries))
}

// noteNewClusters names the flags of a new cluster for the newest backup of each cluster.
func noteNewClusters(ctl *cli.Session, entries []catalogEntry) {
	for _, group := range byCluster(entries) {
		newest := group[len(group)-1]
		b, err := newest.open()
		if err != nil {
			ctl.Note(fmt.Sprintf("the hash seed of cluster %s can't be read: %v", printing.Name(newest.cluster), err))
		} else if flags := restoring.FlagsOfNewCluster(b.Header); flags != "" {
			ctl.Note(fmt.Sprintf("to replace cluster %s, start the new members with %s", printing.Name(b.Cluster), flags))
		}
	}
}

// printTables prints a table for each cluster. As an exception, "verify" prints unencrypted backups in a
// single table without end times, because scripts parse that table.
func (c *catalog) printTables(ctl *cli.Session, entries []catalogEntry, why catalogMode) {
	header := []string{"NUMBER", "KIND", "STARTED", "ENDED", "RECORDS", "CHANGED", "DELETED", "SIZE", "FILE"}
	groups := byCluster(entries)
	leftOut := -1
	if c.vault != nil {
		leftOut = slices.Index(header, "FILE")
	} else if why == forVerify {
		leftOut, groups = slices.Index(header, "ENDED"), [][]catalogEntry{entries}
	}
	shown := func(cells ...string) []string {
		if leftOut < 0 {
			return cells
		}
		return slices.Concat(cells[:leftOut], cells[leftOut+1:])
	}
	for i, group := range groups {
		if i > 0 {
			fmt.Fprintln(ctl.Out)
		}
		if c.vault != nil || len(groups) > 1 {
			fmt.Fprintln(ctl.Out, "cluster", printing.Name(group[0].cluster))
		}
		var rows [][]string
		for _, e := range group {
			s := e.summary()
			rows = append(rows, shown(
				fmt.Sprint(s.Number), s.Kind, s.Started, cmp.Or(s.Ended, "-"), fmt.Sprint(s.Records),
				fmt.Sprint(s.Changed), fmt.Sprint(s.Deleted), progress.Bytes(s.Bytes), s.File,
			))
		}
		printing.Table(ctl.Out, shown(header...), rows)
		warnPartialTransactions(ctl, group...)
	}
}

// backupSummary is a backup as printed in tables and JSON.
type backupSummary struct {
	Cluster string `json:"cluster"`
	Number  int    `json:"number"`
	Kind    string `json:"kind"`
	Started string `json:"started"`
	Ended   string `json:"ended,omitempty"`
	Records int64  `json:"records"`
	Changed int64  `json:"changed"`
	Deleted int64  `json:"deleted"`
	Bytes   int64  `json:"bytes"`
	File    string `json:"file"`

	WholeTransactions bool   `json:"whole_transactions"`
	NotWholeBecause   string `json:"not_whole_because,omitempty"`
}

func (e catalogEntry) summary() backupSummary {
	return backupSummary{
		Cluster: e.cluster, Number: e.number, Kind: e.kind, Started: formatStart(e.started), Ended: formatEnd(e.ended),
		Records: e.totals.Records, Changed: e.totals.Changed, Deleted: e.totals.Deleted, Bytes: e.bytes, File: e.file,
		WholeTransactions: e.whyNotWhole == "", NotWholeBecause: e.whyNotWhole,
	}
}
