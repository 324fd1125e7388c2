package backingup

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/backup/backupfile"
	"github.com/ringd/ringd/internal/backup/cut"
	"github.com/ringd/ringd/internal/bulk/records"
)

// Run scans the sections (one per bucket type and partition) that w does not have yet, writes how
// they differ from base, and completes the backup. base is empty for a full backup. Run calls the
// callback after each page, and stops if it returns an error.
func Run(
	ctx context.Context,
	c records.BulkClient,
	base backupfile.Chain,
	w *backupfile.Writer,
	done func(records.Page) error,
) error {
	merged, err := base.MergeAsBase()
	if err != nil {
		return err
	}
	d := &diffWriter{base: merged, out: w}
	if err := d.advance(); err != nil {
		return err
	}
	sections := records.Sections(w.Header().BucketTypes, w.Header().Partitions)
	complete := w.Totals().Sections
	for complete > 0 && d.hasOldUpTo(sections, complete) {
		if err := d.advance(); err != nil {
			return err
		}
	}
	watch := cut.Begin(ctx, c, w.Header())
	defer watch.End(ctx)
	for page, err := range c.Scan(ctx, sections[complete:], "") {
		if err == nil {
			err = d.addAll(page.Records)
		}
		if err == nil && page.Last {
			err = d.endSection(sections)
		}
		if err == nil {
			err = done(page)
		}
		if err != nil {
			return err
		}
	}
	if err := finishCut(ctx, watch, w, sections[:complete]); err != nil {
		return err
	}
	return w.End(time.Now())
}

// diffWriter writes the differences between the cluster's records and those of the earlier backups.
type diffWriter struct {
	base *backupfile.MergeIterator
	old  *ringdv1.Record // the next record of d.base to compare; nil after the last
	out  *backupfile.Writer
}

// advance sets d.old to the next record of the earlier backups, skipping deletions.
func (d *diffWriter) advance() (err error) {
	for {
		d.old, err = d.base.Next()
		if !d.old.GetDeleted() {
			return err
		}
	}
}

// hasOldUpTo reports whether d.old, the next record of the earlier backups, exists and sorts before
// sections[n]. If n is len(sections), any record does. The record may be of a bucket type that this
// backup omits.
func (d *diffWriter) hasOldUpTo(sections []records.Section, n int) bool {
	return d.old != nil && (n == len(sections) || records.SectionOf(d.old).Compare(sections[n]) < 0)
}

func (d *diffWriter) addAll(present []*ringdv1.Record) error {
	for _, r := range present {
		if err := d.add(r); err != nil {
			return err
		}
	}
	return nil
}

// add processes r, the cluster's next record. Any remaining records of the earlier backups that
// sort before r no longer exist, and are written as deletions.
func (d *diffWriter) add(r *ringdv1.Record) error {
	for d.old != nil && records.Compare(d.old, r) < 0 {
		if err := d.deleteOld(); err != nil {
			return err
		}
	}
	if d.old == nil || records.Compare(d.old, r) > 0 {
		return d.out.Add(r)
	}
	if proto.Equal(d.old, r) {
		d.out.Unchanged()
	} else if err := d.out.Add(r); err != nil {
		return err
	}
	return d.advance()
}

func (d *diffWriter) endSection(sections []records.Section) error {
	for d.hasOldUpTo(sections, d.out.Totals().Sections+1) {
		if err := d.deleteOld(); err != nil {
			return err
		}
	}
	return d.out.EndSection(time.Now())
}

func (d *diffWriter) deleteOld() error {
	if err := d.out.Add(records.Deletion(d.old)); err != nil {
		return err
	}
	return d.advance()
}
