package vault

import (
	"context"
	"maps"
	"slices"

	"github.com/ringd/ringd/internal/feature/backup/cut"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

func (r *backupAttempt) cutConfig(ctx context.Context) cut.Config {
	return cut.Config{
		Cluster: r.Cluster,
		Scratch: r.Scratch,
		Note:    r.Note,
		// Rereads take nothing from the I/O budget, because they have to outrun the transactions.
		Progress: func() { _ = r.Pace.after(ctx, 0) },
	}
}

// writeWhole backs up the remaining partitions, and then the overlay that keeps transactions whole.
func (p *PiecesBackup) writeWhole(ctx context.Context) (err error) {
	first := p.newDispatcher(p.base, p.index.Rounds[0])
	overlay := &sectionWriter{pack: p.newPackWriter(ctx)}
	isRead := false
	p.run.draft.Cut, err = cut.Run(ctx, p.run.cutConfig(ctx), cut.Backup{
		Header:  p.index.Header,
		Resumed: p.sectionsRead(),
		Read: func(ctx context.Context) error {
			err := first.complete(ctx)
			isRead = err == nil
			return err
		},
		ReadAgain:  p.readAgain,
		AddOverlay: overlay.add,
	})
	if err != nil {
		if isRead {
			_ = p.checkpoint(ctx) // best effort: a checkpoint only saves the next attempt some work
		}
		return err
	}
	if err := overlay.endSection(); err != nil {
		return err
	}
	if err := overlay.pack.flush(); err != nil {
		return err
	}
	p.index.Overlay = overlay.sections
	p.run.draft.Parts = append(p.run.draft.Parts, overlay.pack.parts...)
	return nil
}

// sectionsRead returns the sections of the partitions that the backup has so far.
func (p *PiecesBackup) sectionsRead() []records.Section {
	return slices.DeleteFunc(records.Sections(p.index.Header.BucketTypes, p.index.Header.Partitions),
		func(s records.Section) bool {
			_, isRead := p.index.Rounds[0][s.Partition]
			return !isRead
		})
}

// readAgain implements cut.Backup.ReadAgain. The owners write what has changed in the sections' partitions since
// the first round. These pieces replace any others of the second round.
func (p *PiecesBackup) readAgain(ctx context.Context, sections []records.Section, _ cut.AddFunc) error {
	if _, err := p.refreshTypes(ctx); err != nil {
		return err
	}
	if len(p.index.Rounds) == 1 {
		p.index.Rounds = append(p.index.Rounds, unchangedSince(p.index.Rounds[0]))
	}
	second := p.index.Rounds[1]
	kept := p.index.Header.BucketTypes.Names()
	for _, s := range sections {
		if slices.Contains(kept, s.BucketType) {
			delete(second, s.Partition)
		}
	}
	d := p.newDispatcher(nil, second)
	d.before = p.index.Rounds[0]
	d.isSecondRound = true
	return d.complete(ctx)
}

// unchangedSince returns a round of empty pieces, from which the next backup continues as from the given round.
func unchangedSince(before piecesByPartition) piecesByPartition {
	round := maps.Clone(before)
	for partition, piece := range round {
		piece.IsFull = false
		round[partition] = partitionPiece{PieceInfo: piece.PieceInfo, Owner: piece.Owner, Records: piece.Records}
	}
	return round
}
