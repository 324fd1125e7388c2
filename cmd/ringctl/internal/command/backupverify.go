package command

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/backupfile"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
)

func (a *app) backupVerify() *cobra.Command {
	var f sourceFlags
	cmd := &cobra.Command{
		Use:   "verify DIR | FILE... | -",
		Short: "Check backups, and list them",
		Long: `verify reads backups to their ends. It checks the checksums, the records, and that
the earlier backups which each one needs are there. It needs no cluster. The exit
code is 1 if a backup is damaged, cut off, or lacks an earlier one.

With "-o json" the outcome is an object with the list "backups".`,
		Example: `  ringctl backup verify /var/backups/ringd
  cat monday.ringbackup tuesday.ringbackup | ringctl backup verify -`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, paths []string) error {
			sources := backupfile.Sources{All: true}
			defer sources.Close()
			if err := a.openBackups(cmd.Context(), &sources, f, paths); err != nil {
				return withAdvice(cmd.Context(), err, "")
			}
			a.noteUnfinished(paths)
			return a.printBackups(sources.Backups)
		},
	}
	f.define(cmd)
	return cmd
}

func (a *app) noteUnfinished(paths []string) {
	for _, path := range paths {
		if backupfile.HasUnfinished(path) {
			a.printNote(path + " also has an unfinished backup, which is ignored")
		}
	}
}

// backupSummary is what is shown of a backup.
type backupSummary struct {
	Number  int    `json:"number"`
	Kind    string `json:"kind"`
	Started string `json:"started"`
	Records int64  `json:"records"`
	Changed int64  `json:"changed"`
	Deleted int64  `json:"deleted"`
	Bytes   int64  `json:"bytes"`
	File    string `json:"file"`
}

func summarizeBackup(b *backupfile.Backup) backupSummary {
	return backupSummary{
		Number: b.Number, Kind: b.Kind(), Started: b.Started.Format(time.RFC3339),
		Records: b.Totals.Records, Changed: b.Totals.Changed, Deleted: b.Totals.Deleted, Bytes: b.Size, File: b.Name,
	}
}

func (a *app) printBackups(backups []*backupfile.Backup) error {
	var summaries []backupSummary
	var rows [][]string
	for _, b := range backups {
		s := summarizeBackup(b)
		summaries = append(summaries, s)
		rows = append(rows, []string{
			fmt.Sprint(s.Number), s.Kind, s.Started, fmt.Sprint(s.Records), fmt.Sprint(s.Changed), fmt.Sprint(s.Deleted), progress.Bytes(s.Bytes), s.File,
		})
	}
	if a.json() {
		return printing.JSON(a.Out, map[string]any{"backups": summaries})
	}
	printing.Table(a.Out, []string{"NUMBER", "KIND", "STARTED", "RECORDS", "CHANGED", "DELETED", "SIZE", "FILE"}, rows)
	_, err := fmt.Fprintln(a.Out, "all are intact")
	return err
}
