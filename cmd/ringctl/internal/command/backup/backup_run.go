package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/feature/backup/backingup"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/cut"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/feature/bulk/extsort"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// backupRun is one run of "ringctl backup".
type backupRun struct {
	ctl     *cli.Session
	flags   backupFlags
	cluster records.BulkClient
	began   time.Time
	header  backupfile.Header // used for a new backup, not for a resumed one
	sources backupfile.Sources
	base    backupfile.Chain // empty for a full backup
}

func runBackup(ctx context.Context, ctl *cli.Session, f backupFlags, p location) error {
	c, err := ctl.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	r := &backupRun{ctl: ctl, flags: f, cluster: ctl.RecordsOf(c, f.workers, f.retryFor), began: time.Now()}
	defer r.sources.Close()
	if err := r.cluster.Retry(ctx, r.readHeader); err != nil {
		return err
	}
	awaitHints(ctx, ctl, c)
	switch {
	case p.vault != nil:
		return r.toVault(ctx, *p.vault)
	case p.paths[0] == "-":
		return r.toStdout(ctx)
	}
	return r.toDir(ctx, p.paths[0])
}

func (r *backupRun) readHeader(ctx context.Context) (err error) {
	r.header, err = backingup.NewHeader(ctx, r.cluster.Client)
	if err != nil {
		return err
	}
	types := r.header.BucketTypes
	for _, name := range r.flags.skipTypes {
		if !slices.ContainsFunc(types, func(t *ringdv1.BucketType) bool { return t.Name == name }) {
			return exit.Usagef("--skip-bucket-type %s: there is no such bucket type", printing.Name(name))
		}
	}
	if !backingup.LeaveOut(&r.header, r.flags.skipTypes) {
		return exit.Usagef("--skip-bucket-type leaves no bucket type to back up")
	}
	return nil
}

// awaitHints waits briefly for hinted handoff, and warns of the hints that a backup would still miss.
func awaitHints(ctx context.Context, ctl *cli.Session, c *client.Client) {
	warnings := backingup.AwaitHints(ctx, c, func(ctx context.Context, m *ringdv1.Member) (uint64, error) {
		transfers, err := c.AdminOf(m.Id).Transfers(ctx, &ringdv1.TransfersRequest{AwaitHints: true})
		return transfers.GetHints().GetKept(), err
	})
	for _, warning := range warnings {
		ctl.Note(warning)
	}
}

func (r *backupRun) toStdout(ctx context.Context) error {
	if len(r.flags.since) > 0 {
		if err := r.buildOn(ctx, r.flags.since...); err != nil {
			return withAdvice(ctx, err, "without --since, the backup is a full one")
		}
	}
	w, err := backupfile.NewWriter(r.ctl.Out, r.header)
	if err == nil {
		err = r.write(ctx, w, extsort.Space{})
	}
	if err == nil {
		err = r.ctl.SyncOut()
	}
	if err != nil {
		return withAdvice(ctx, err, "what was written is not a complete backup")
	}
	return r.print(r.ctl.Err, writtenEntry(w, "stdout"))
}

func (r *backupRun) toVault(ctx context.Context, config vault.Config) error {
	v, err := vault.Open(config)
	if err != nil {
		return err
	}
	defer v.Close()
	if err := askStore(ctx, r.ctl, v, v.CheckMark); err != nil {
		return err
	}
	meter := newRecordMeter(r.ctl, r.flags.quiet, "read", int64(len(r.header.BucketTypes))*int64(r.header.Partitions))
	job := vault.Job{
		Cluster: r.cluster, Now: time.Now, Full: r.flags.full, Note: r.ctl.Note,
		Header: func(ctx context.Context) (backupfile.Header, error) {
			err := r.cluster.Retry(ctx, r.readHeader)
			return r.header, err
		},
		Progress: func(p records.Page, complete, _ int) { meter.add(p.Records, int64(complete)) },
	}
	if r.flags.resume {
		job.ResumeWithin = math.MaxInt64
	}
	m, err := v.Make(ctx, job)
	meter.Close()
	if err != nil {
		return withAdvice(ctx, err, "the backup is unfinished, and --resume continues it")
	}
	return r.print(r.ctl.Out, manifestEntry(v, m))
}

func (r *backupRun) toDir(ctx context.Context, path string) error {
	dir, err := backupfile.OpenDir(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	w, err := r.writerIn(ctx, dir, path)
	if err != nil {
		return err
	}
	if err := r.write(ctx, w, extsort.Space{Dir: path}); errors.Is(err, backupfile.ErrCorrupt) {
		return withAdvice(ctx, err, "--full writes a backup that needs no earlier one")
	} else if err != nil {
		return withAdvice(ctx, err, "the backup is unfinished, and --resume continues it")
	}
	file, err := dir.Commit(w.Header())
	if err != nil {
		return err
	}
	return r.print(r.ctl.Out, writtenEntry(w, file))
}

// writerIn returns a writer for a new or resumed backup in dir. For an incremental backup, it also
// opens the earlier backups that it builds on.
func (r *backupRun) writerIn(ctx context.Context, dir *backupfile.Dir, path string) (w *backupfile.Writer, err error) {
	if r.flags.resume {
		if w, err = dir.Resume(); err != nil {
			return nil, err
		}
	}
	resumesFull := w != nil && w.Header().Base == ""
	isFull := r.flags.full || dir.Newest == 0 || resumesFull
	if !isFull {
		if err := r.buildOn(ctx, path); err != nil {
			return nil, withAdvice(ctx, err, "--full writes a backup that needs no earlier one")
		}
	}
	r.header.Number = max(r.header.Number, dir.Newest+1)
	switch {
	case w != nil &&
		(w.Header().Cluster != r.header.Cluster || w.Header().Base != r.header.Base ||
			!slices.Equal(w.Header().Skipped, r.header.Skipped)):
		return nil, exit.New(exit.Failed, "repeat its flags, or leave out --resume to start over",
			"the unfinished backup is of another cluster, or was begun with other flags or on another base backup")
	case w != nil && w.Header().LacksStrictType(r.header):
		r.ctl.Note("starting over, because a strict bucket type was created after the unfinished backup began")
	case w != nil:
		r.ctl.Note(fmt.Sprintf("resuming the backup of %s after %d records",
			w.Header().Started.Format(time.RFC3339), w.Totals().Records))
		return w, nil
	case r.flags.resume:
		r.ctl.Note("there is no unfinished backup to resume: starting a new one")
	case backupfile.HasUnfinished(path):
		r.ctl.Note("starting over (--resume would have continued the unfinished backup)")
	}
	return dir.Begin(r.header)
}

// buildOn makes this backup incremental, based on the newest backup found in paths. If that backup
// is unsuitable as a base, this one remains a full backup.
func (r *backupRun) buildOn(ctx context.Context, paths ...string) error {
	stop := showReading(r.ctl, r.flags.quiet, &r.sources.BytesRead)
	err := openSources(ctx, r.ctl, &r.sources, r.flags.stream, paths)
	stop()
	if err != nil {
		return err
	}
	chain, err := r.sources.Chain(0)
	if err != nil {
		return err
	}
	last := chain.Last()
	if last.Cluster != r.header.Cluster || last.Partitions != r.header.Partitions {
		return fmt.Errorf("%s is a backup of another cluster (%s, not %s)",
			last.Name, printing.Name(last.Cluster), r.header.Cluster)
	}
	r.header.Number = last.Number + 1
	if why := chain.WhyNoBase(r.header); why != "" {
		r.ctl.Note(why + ": this one is a full backup")
		return nil
	}
	r.base = chain
	r.header.Base = last.ID
	return nil
}

func (r *backupRun) write(ctx context.Context, w *backupfile.Writer, scratch extsort.Space) error {
	sections := int64(len(w.Header().BucketTypes)) * int64(w.Header().Partitions)
	meter := newRecordMeter(r.ctl, r.flags.quiet, "read", sections)
	defer meter.Close()
	config := cut.Config{Cluster: r.cluster, Scratch: scratch, Note: r.ctl.Note}
	return backingup.Run(ctx, config, r.base, w, func(p records.Page) error {
		if p.IsTypeDeleted {
			r.ctl.Note(backingup.DeletedTypeNote(p))
		}
		meter.add(p.Records, int64(w.Totals().Sections))
		return nil
	})
}

func writtenEntry(w *backupfile.Writer, file string) catalogEntry {
	return fileEntry(&backupfile.Backup{
		Name:   file,
		Header: w.Header(),
		Ended:  w.Ended(),
		Totals: w.Totals(),
		Cut:    w.Cut(),
		Size:   w.Size(),
	})
}

func (r *backupRun) print(to io.Writer, e catalogEntry) error {
	s := e.summary()
	if r.ctl.JSON() {
		return printing.JSON(to, s)
	}
	warnPartialTransactions(r.ctl, e)
	content := fmt.Sprintf("all %d records", s.Records)
	if s.Kind != "full" {
		content = fmt.Sprintf("%d of %d records are new or changed, %d were deleted", s.Changed, s.Records, s.Deleted)
	}
	_, err := fmt.Fprintf(to, "backup %d: %s; %s to %s in %.1f s\n",
		s.Number, content, progress.Bytes(s.Bytes), s.File, time.Since(r.began).Seconds())
	return err
}
