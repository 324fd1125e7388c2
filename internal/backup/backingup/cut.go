package backingup

import (
	"context"
	"errors"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/backup/backupfile"
	"github.com/ringd/ringd/internal/backup/cut"
	"github.com/ringd/ringd/internal/bulk/records"
)

var errResumed = errors.New("the backup was interrupted and resumed, so transactions were not tracked throughout")

// finishCut makes the strict keys in w a consistent snapshot, by appending the keys that
// transactions used during the backup. If that fails, it records the reason in w. The parameter
// unwatched lists the sections that were read before c began to watch transactions.
func finishCut(ctx context.Context, c *cut.Cut, w *backupfile.Writer, unwatched []records.Section) error {
	isUnwatched := func(t *ringdv1.BucketType) bool {
		return t.GetStrict() && slices.Contains(unwatched, records.Section{BucketType: t.Name})
	}
	if slices.ContainsFunc(w.Header().BucketTypes, isUnwatched) {
		w.SetCut(backupfile.CutAfter(errResumed))
		return nil
	}
	failure, err := c.Finish(ctx, w.AddToOverlay)
	w.SetCut(backupfile.CutAfter(failure))
	return err
}
