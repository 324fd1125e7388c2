package vault

import (
	"context"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
)

// A backup in piecesFormat leaves out a bucket type that is deleted before it ends, even if a new type has
// taken the name by then. The chain goes on without the type. Its earlier backups still have the records,
// so a later type of that name begins a new chain: earlier releases would merge the two.

// checkCanPrecede returns an error unless a backup with the given header can build on that of x.
func (x *backupIndex) checkCanPrecede(next backupfile.Header) error {
	for _, t := range next.BucketTypes {
		if slices.Contains(x.FormerTypes, t.Name) {
			return fmt.Errorf("bucket type %s is back after it was deleted or left out", t.Name)
		}
	}
	return x.Header.CheckTypesKept(next)
}

// refreshTypes reads the cluster's present header, and calls leaveOutDeleted with it.
func (p *PiecesBackup) refreshTypes(ctx context.Context) (present backupfile.Header, err error) {
	present, err = p.run.Header(ctx)
	if err == nil {
		p.leaveOutDeleted(present)
	}
	return present, err
}

// leaveOutDeleted removes the bucket types that have been deleted from the running backup, and from its
// view of the base.
func (p *PiecesBackup) leaveOutDeleted(present backupfile.Header) {
	h := &p.index.Header
	for _, name := range h.DeletedTypes(present) {
		p.run.Note(fmt.Sprintf("leaving out bucket type %s, which was deleted during the backup", name))
		h.BucketTypes = slices.DeleteFunc(slices.Clone(h.BucketTypes), func(t *ringdv1.BucketType) bool {
			return t.Name == name
		})
	}
	kept := h.BucketTypes.Names()
	p.trim(p.index, kept)
	if p.base != nil {
		p.trim(p.base, kept)
		earlier := slices.Concat(p.base.FormerTypes, p.base.Header.BucketTypes.Names())
		p.index.FormerTypes = slices.DeleteFunc(earlier, func(name string) bool { return slices.Contains(kept, name) })
	}
}

// trim removes all bucket types but the kept ones from the pieces and the overlay of x.
func (p *PiecesBackup) trim(x *backupIndex, kept []string) {
	isLeftOut := func(s sectionLocation) bool { return !slices.Contains(kept, s.BucketType) }
	x.Overlay = slices.DeleteFunc(x.Overlay, isLeftOut)
	for _, pieces := range x.Rounds {
		for partition, piece := range pieces {
			piece.Sections = slices.DeleteFunc(piece.Sections, isLeftOut)
			piece.Position = p.members.TrimPosition(piece.Position, kept)
			if piece.IsFull {
				piece.Records, _ = piece.counts()
			}
			pieces[partition] = piece
		}
	}
}

// skipDeletedTypes is called after pieces have failed. If a bucket type was deleted, the owners are not to
// blame, and get new attempts without it.
func (d *pieceDispatcher) skipDeletedTypes(ctx context.Context) error {
	if _, err := d.refreshTypes(ctx); err != nil {
		return err
	}
	if kept := d.index.Header.BucketTypes.Names(); len(kept) < len(d.types) {
		d.types = kept
		clear(d.failures)
	}
	return nil
}
