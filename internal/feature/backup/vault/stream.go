package vault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backingup"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// partAgeMax is how long data may be buffered before it is stored as a part (an object), even if
// that part is not full. It limits the work that a resumed backup must repeat.
const partAgeMax = time.Minute

// streamFormatWriter writes a backup in streamFormat. It reads all records through the client API,
// and compares them with the earlier backups.
type streamFormatWriter struct {
	*backupAttempt
	base backupfile.Chain // nil for a full backup
	out  *backupfile.Writer
}

func (s *streamFormatWriter) buildOn(
	ctx context.Context, listing *ClusterBackups, manifests []*Manifest,
) (base *Manifest, whyNot string, _ error) {
	base = manifests[len(manifests)-1]
	chain, err := listing.Chain(ctx, base, s.Pace)
	if err != nil {
		return nil, "", err
	}
	if why := chain.WhyNoBase(s.header); why != "" {
		return nil, why, nil
	}
	s.base = chain.WithoutReplaced()
	return base, "", nil
}

// resume implements formatWriter. It keeps the interrupted backup's data up to its last checkpoint.
func (s *streamFormatWriter) resume(ctx context.Context, old *Manifest) (isResumed bool, _ error) {
	w, err := backupfile.Resume(s.vault.newPartReader(ctx, old, 1, s.Pace), s.parts)
	if err != nil && !IsFault(err) {
		return false, err
	}
	// Don't resume after corruption, even from an intact checkpoint. The object that contains the
	// checkpoint may be the corrupt one, and would fail the final verification.
	isDamaged := err != nil && !errors.Is(err, backupfile.ErrTruncated)
	if w == nil || isDamaged ||
		!slices.EqualFunc(w.Header().BucketTypes, s.header.BucketTypes,
			func(a, b *ringdv1.BucketType) bool { return proto.Equal(a, b) }) {
		return false, nil
	}
	if old.Base == "" {
		s.base = nil
	}
	for left, i := w.Size(), 0; left > 0; i++ {
		p := old.Parts[i]
		p.Used = min(p.Used, left)
		s.draft.Parts = append(s.draft.Parts, p)
		left -= p.Used
	}
	s.out = w
	s.Note(fmt.Sprintf("resuming the backup of %s after %d records",
		old.Started.Format(time.RFC3339), w.Totals().Records))
	return true, nil
}

func (s *streamFormatWriter) write(ctx context.Context) (err error) {
	if s.out == nil {
		s.out, err = backupfile.NewWriter(s.parts, s.header)
		if err != nil {
			return err
		}
	}
	err = backingup.Run(ctx, s.cutConfig(ctx), s.base, s.out, func(p records.Page) error {
		if err := s.afterPage(ctx, p, s.out.Totals().Sections); err != nil || !p.Last {
			return err
		}
		return s.parts.flushIfOlder(partAgeMax)
	})
	s.draft.Totals = s.out.Totals()
	s.draft.Cut = s.out.Cut()
	return err
}

func (s *streamFormatWriter) readBack(ctx context.Context) error {
	return s.vault.readBack(ctx, s.draft, s.Pace)
}

func (s *streamFormatWriter) isInBase(err error) bool {
	damage, ok := errors.AsType[*backupfile.ReadError](err)
	return ok && slices.Contains(s.base, damage.Backup)
}
