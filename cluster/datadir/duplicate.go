package datadir

import (
	"errors"
	"io/fs"
	"os"

	"github.com/ringd/ringd/replica"
)

// MarkDuplicate records that the directory's member runs elsewhere, and returns the error with which
// this and all later starts end. Otherwise a service manager would try again until the original is down.
func (d *Dir) MarkDuplicate(refusal error) error {
	if err := ReplaceFile(d.Path(DuplicateFile), []byte(refusal.Error())); err != nil {
		return errors.Join(refusal, err)
	}
	return d.CheckNotMarked()
}

// CheckNotMarked returns an error if MarkDuplicate has marked the directory.
func (d *Dir) CheckNotMarked() error {
	path := d.Path(DuplicateFile)
	refusal, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return replica.Errorf(replica.KindPrecondition,
		"%s; this directory starts no more unless you stop that process for good, and remove %s", refusal, path)
}
