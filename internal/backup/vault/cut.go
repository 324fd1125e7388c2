package vault

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/internal/backup/backupfile"
	"github.com/ringd/ringd/internal/backup/cut"
)

var errResumed = errors.New("the backup was resumed after an interruption, during which transactions were not tracked")

// writeWhole backs up the remaining partitions, and tries to make the backup transactionally
// consistent. If watching transactions fails during that pass, it tries again during an extra
// incremental pass, which is much shorter.
func (p *PiecesBackup) writeWhole(ctx context.Context) (err error) {
	first := cut.Begin(ctx, p.run.Cluster, p.index.Header)
	defer first.End(ctx)
	if err := p.newDispatcher(p.base, p.index.Rounds[0]).complete(ctx); err != nil {
		return err
	}
	failure := errResumed
	if !p.isResumed || !first.IsNeeded() {
		failure, err = p.finishCut(ctx, first)
	}
	if err == nil && failure != nil && !errors.Is(failure, cut.ErrBusy) {
		first.End(ctx)
		failure, err = p.cutAgain(ctx, failure)
	}
	p.run.draft.Cut = backupfile.CutAfter(failure)
	return err
}

func (p *PiecesBackup) cutAgain(ctx context.Context, why error) (failure, _ error) {
	c := cut.Begin(ctx, p.run.Cluster, p.index.Header)
	defer c.End(ctx)
	if refusal := c.Refusal(); refusal != nil {
		return refusal, ctx.Err()
	}
	p.run.Note(fmt.Sprintf("adding the latest changes to keep transactions whole, because %v", why))
	pieces := make(piecesByPartition)
	if failure := p.newDispatcher(p.index, pieces).complete(ctx); failure != nil {
		return failure, ctx.Err()
	}
	p.index.Rounds = append(p.index.Rounds, pieces)
	return p.finishCut(ctx, c)
}

// checkNoUnwatchedType fails if watching transactions had to be restarted, and the cluster now has
// a strict bucket type that the backup lacks. A transaction may have used that type unnoticed
// before the restart.
func (p *PiecesBackup) checkNoUnwatchedType(present backupfile.Header) error {
	if len(p.index.Rounds) == 1 {
		return nil
	}
	known := p.index.Header.BucketTypes.Names()
	for _, t := range present.BucketTypes {
		if t.Strict && !slices.Contains(known, t.Name) {
			return fmt.Errorf("a transaction may have used the bucket type %s, which was created after the backup began", t.Name)
		}
	}
	return nil
}

// finishCut rereads and stores the keys that transactions have used while c was watching. These
// records, the overlay, make the backup transactionally consistent. See cut.Cut.Finish for the two
// results.
func (p *PiecesBackup) finishCut(ctx context.Context, c *cut.Cut) (failure, err error) {
	w := &sectionWriter{pack: p.newPackWriter(ctx)}
	if failure, err = c.Finish(ctx, w.add); failure != nil || err != nil {
		return failure, err
	}
	if err := w.endSection(); err != nil {
		return nil, err
	}
	if err := w.pack.flush(); err != nil {
		return nil, err
	}
	p.index.Overlay = w.sections
	p.run.draft.Parts = append(p.run.draft.Parts, w.pack.parts...)
	return nil, nil
}
