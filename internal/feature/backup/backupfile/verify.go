package backupfile

import (
	"context"
	"errors"
	"slices"
)

// ChainEntry identifies a backup, and the backup that it builds on.
type ChainEntry struct {
	// Base is the ID of the backup that this one builds on. It is empty for a full backup.
	ID, Base string
	// Name is the backup's name in a ReadError.
	Name string
}

// FindCorruption maps each backup's ID to the reason why it can't be restored, or to nil if it can.
// links is sorted oldest first, and read(i) reads all records of the chain that ends with links[i].
// Each chain is read once, and once more for each corrupt backup in it. If isFault is false for a
// read error, FindCorruption stops and returns that error.
func FindCorruption(links []ChainEntry, read func(i int) error, isFault func(error) bool) (map[string]error, error) {
	verdicts := make(map[string]error)
	for i, l := range slices.Backward(links) {
		err, isKnown := verdicts[l.ID]
		if !isKnown {
			if err = read(i); err != nil && !isFault(err) {
				return nil, err
			}
		}
		verdicts[l.ID] = err
		if l.Base != "" && (err == nil || isInherited(err, l.Name)) {
			verdicts[l.Base] = err
		}
	}
	return verdicts, nil
}

// isInherited reports whether err, from reading the named backup's chain, was caused by an earlier
// backup in that chain.
func isInherited(err error, name string) bool {
	damage, ok := errors.AsType[*ReadError](err)
	return ok && damage.Backup.Name != name
}

// Verify reads all records of each chain among the sources. It moves the backups that can't be
// restored from Backups to Faults. An error means that it could not check all backups.
func (s *Sources) Verify(ctx context.Context) error {
	s.DropWithoutBase()
	links := make([]ChainEntry, len(s.Backups))
	for i, b := range s.Backups {
		links[i] = ChainEntry{ID: b.ID, Base: b.Base, Name: b.Name}
	}
	var chain Chain
	read := func(i int) (err error) {
		if chain, err = s.Chain(s.Backups[i].Number); err != nil {
			return err
		}
		return chain.ReadAll()
	}
	// An error in a stream is final, because the stream can't be read again to check the earlier
	// backups.
	damage, err := FindCorruption(links, read, func(error) bool { return ctx.Err() == nil && !chain.IsStreamed() })
	if err != nil {
		return err
	}
	s.Backups = slices.DeleteFunc(s.Backups, func(b *Backup) bool {
		err := damage[b.ID]
		if err == nil || isInherited(err, b.Name) {
			return false
		}
		s.Faults = append(s.Faults, Fault{Number: b.Number, Err: err})
		return true
	})
	s.DropWithoutBase()
	return nil
}

// CheckSections verifies the checksum of each section (one bucket type in one partition) that is
// needed to merge the chain's backups. It decodes no records. HasSections must be true.
func (c Chain) CheckSections() error {
	for _, in := range c.inputs() {
		for _, s := range in.unread {
			if err := checkFrames(s.newReader); err != nil {
				return &ReadError{in.backup, err}
			}
		}
	}
	return nil
}

// checkFrames verifies the checksums of a stream.
func checkFrames(open func() (*reader, error)) error {
	r, err := open()
	if err != nil {
		return err
	}
	return r.skipToEnd()
}
