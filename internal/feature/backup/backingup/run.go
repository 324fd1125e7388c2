package backingup

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/cut"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// Run scans the sections (one per bucket type and partition) that w does not have yet, writes how
// they differ from base, and completes the backup. base is empty for a full backup. Run calls the
// callback after each page, and stops if it returns an error.
func Run(
	ctx context.Context,
	c cut.Config,
	base backupfile.Chain,
	w *backupfile.Writer,
	done func(records.Page) error,
) error {
	h := w.Header()
	sections := records.Sections(h.BucketTypes, h.Partitions)
	consistency, err := cut.Run(ctx, c, cut.Backup{
		Header:  h,
		Resumed: sections[:w.Totals().Sections],
		Read:    func(ctx context.Context) error { return writeChanges(ctx, c.Cluster, base, w, sections, done) },
		ReadAgain: func(ctx context.Context, some []records.Section, toOverlay cut.AddFunc) error {
			return readAgain(ctx, c, h.BucketTypes, some, toOverlay)
		},
		AddOverlay: w.AddToOverlay,
	})
	if err != nil {
		return err
	}
	w.SetCut(consistency)
	return w.End(time.Now())
}

func writeChanges(
	ctx context.Context,
	c records.BulkClient,
	base backupfile.Chain,
	w *backupfile.Writer,
	sections []records.Section,
	done func(records.Page) error,
) error {
	diff, err := backupfile.NewDiff(base, func(r *ringdv1.Record, isChanged bool) error {
		if isChanged {
			return w.Add(r)
		}
		w.Unchanged()
		return nil
	})
	if err != nil {
		return err
	}
	complete := w.Totals().Sections
	if complete > 0 {
		if err := diff.SkipWhile(isBefore(sections, complete)); err != nil {
			return err
		}
	}
	for page, err := range Scan(ctx, c, w.Header().BucketTypes, sections[complete:]) {
		if err == nil {
			err = addAll(diff.Add, page.Records)
		}
		if err == nil && page.Last {
			err = endSection(diff, w, sections)
		}
		if err == nil {
			err = done(page)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readAgain implements cut.Backup.ReadAgain. A stream can't go back, so the records go into the overlay.
func readAgain(
	ctx context.Context, c cut.Config, types []*ringdv1.BucketType, sections []records.Section, toOverlay cut.AddFunc,
) error {
	for _, s := range sections {
		if err := toOverlay(backupfile.SectionStart(s)); err != nil {
			return err
		}
	}
	for page, err := range Scan(ctx, c.Cluster, types, sections) {
		if err == nil {
			err = addAll(toOverlay, page.Records)
		}
		if err != nil {
			return err
		}
		if c.Progress != nil {
			c.Progress()
		}
	}
	return nil
}

// isBefore returns a function that reports whether a record of the earlier backups sorts before
// sections[n]. If n is len(sections), any record does. The record may be of a bucket type that this
// backup omits.
func isBefore(sections []records.Section, n int) func(*ringdv1.Record) bool {
	return func(old *ringdv1.Record) bool {
		return n == len(sections) || records.SectionOf(old).Compare(sections[n]) < 0
	}
}

func addAll(add cut.AddFunc, present []*ringdv1.Record) error {
	for _, r := range present {
		if err := add(r); err != nil {
			return err
		}
	}
	return nil
}

func endSection(diff *backupfile.Diff, w *backupfile.Writer, sections []records.Section) error {
	if err := diff.DeleteWhile(isBefore(sections, w.Totals().Sections+1)); err != nil {
		return err
	}
	return w.EndSection(time.Now())
}
