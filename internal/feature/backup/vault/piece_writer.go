package vault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// UnknownChangesError is the error of a RecordSource that can't list the changes since
// PieceRequest.Since. Its text is the reason, for an operator.
type UnknownChangesError string

func (e UnknownChangesError) Error() string { return string(e) }

// pieceWriter writes the pieces of one Task.
type pieceWriter struct {
	task   *Task
	source RecordSource
	pack   *packWriter
	base   *taskBase
}

// write backs up one partition in the cheapest way that works: it stores the changes that the source
// lists, or those that a comparison with the earlier backups finds, or all records.
func (w *pieceWriter) write(ctx context.Context, r PieceRequest) (partitionPiece, error) {
	var unknown UnknownChangesError
	if len(r.Since) > 0 {
		p, err := w.copy(ctx, r)
		if !errors.As(err, &unknown) {
			return p, err
		}
		r.Since = nil
	}
	if w.task.Base == "" && r.FirstRound == nil {
		return w.copy(ctx, r)
	}
	base, err := w.base.of(ctx, r)
	if err != nil {
		return w.copyWithoutBase(ctx, r, err)
	}
	p, err := w.compare(ctx, r, base)
	if isBaseError(err) {
		return w.copyWithoutBase(ctx, r, err)
	}
	p.WhyCompared = string(unknown)
	return p, err
}

// isBaseError reports whether a comparison has failed because it could not read the earlier backups.
func isBaseError(err error) bool {
	_, ok := errors.AsType[*backupfile.ReadError](err)
	return ok
}

// copy stores all records that the source returns.
func (w *pieceWriter) copy(ctx context.Context, r PieceRequest) (p partitionPiece, err error) {
	out := &sectionWriter{pack: w.pack}
	p.PieceInfo, err = w.source(ctx, w.task, r, out.add)
	endErr := out.endSection()
	p.Sections = out.sections
	return p, cmp.Or(endErr, err)
}

func (w *pieceWriter) copyWithoutBase(ctx context.Context, r PieceRequest, cause error) (partitionPiece, error) {
	p, err := w.copy(ctx, r)
	p.BaseError = cause.Error()
	return p, err
}

// compare reads the whole partition from the source, and stores how it differs from base.
func (w *pieceWriter) compare(ctx context.Context, r PieceRequest, base backupfile.Chain) (p partitionPiece, _ error) {
	out := &sectionWriter{pack: w.pack}
	diff, err := backupfile.NewLayerDiff(base, out.add)
	if err != nil {
		return p, err
	}
	p.PieceInfo, err = w.source(ctx, w.task, r, func(record *ringdv1.Record) error {
		p.Records++
		return diff.Add(record)
	})
	if err == nil {
		err = diff.End()
	}
	endErr := out.endSection()
	p.Sections = out.sections
	p.IsFull = false
	p.IsCompared = true
	return p, cmp.Or(endErr, err)
}

// taskBase reads the backups on which the pieces of a Task build.
type taskBase struct {
	vault *Vault
	task  *Task
	pace  ThrottleFunc
	// chain ends with the backup Task.Base. It is nil until needed.
	chain backupfile.Chain
}

// of returns a chain with only the records on which the requested piece builds.
func (b *taskBase) of(ctx context.Context, r PieceRequest) (backupfile.Chain, error) {
	t := b.task
	if b.chain == nil && t.Base != "" {
		s, err := b.vault.clusterBackups(ctx, t.Cluster)
		if err != nil {
			return nil, err
		}
		all, err := s.Chain(ctx, &Manifest{Name: t.Base}, b.pace)
		if err != nil {
			return nil, err
		}
		// Sections of other bucket types are those of deleted ones, whose names may be in use again.
		types := all.Last().BucketTypes.Names()
		b.chain = all.Only(func(s records.Section) bool { return slices.Contains(types, s.BucketType) })
	}
	// Even an empty layer is needed here, because a merge skips an overlay only if a layer follows it.
	running := &backupfile.Backup{
		Name:   fmt.Sprintf("backup %d", numberOf(t.Run)),
		Layers: []backupfile.Layer{b.firstRound(ctx, r)},
	}
	chain := append(slices.Clone(b.chain), running)
	chain = chain.Only(func(s records.Section) bool {
		return s.Partition == r.Partition && slices.Contains(t.BucketTypes, s.BucketType)
	})
	return chain.WithoutReplaced(), nil
}

// firstRound returns what the running backup has already stored of the requested partition.
func (b *taskBase) firstRound(ctx context.Context, r PieceRequest) (l backupfile.Layer) {
	if r.FirstRound == nil {
		return l
	}
	if r.FirstRound.IsFull {
		l.Full = []uint32{r.Partition}
	}
	draft := &Manifest{Cluster: b.task.Cluster, KeyID: b.task.KeyID}
	for _, s := range r.FirstRound.Sections {
		l.Sections = append(l.Sections, backupfile.StoredSection{
			Section: records.Section{BucketType: s.BucketType, Partition: s.Partition},
			Open:    func() io.Reader { return b.vault.newExtentReader(ctx, draft, s.Extents, 1, b.pace) },
		})
	}
	return l
}
