package pebblestore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

// damageFile lists the key ranges of damaged tables. It exists from the discovery of the damage until
// Store.Forget.
const damageFile = "damaged.json"

// damage holds the key ranges of damaged tables. Pebble can neither compact a damaged table nor go on without
// it. So when the store is opened next, everything in the key range of the table is removed, in all other
// tables as well. The vnodes get the data back from other members.
type damage struct {
	fs   vfs.FS
	path string

	mu     sync.Mutex
	ranges []storage.Range
	// gone counts the ranges at the start of the list that have been removed from the store. If damage is reported in
	// such a range again, another table is damaged.
	gone int
}

func readDamage(fs vfs.FS, dir string) (*damage, error) {
	d := &damage{fs: fs, path: fs.PathJoin(dir, damageFile)}
	f, err := fs.Open(d.path)
	if errors.Is(err, os.ErrNotExist) {
		return d, nil
	}
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	if err = errors.Join(err, f.Close()); err == nil {
		err = json.Unmarshal(b, &d.ranges)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.path, err)
	}
	return d, nil
}

// note stores the key range of a damaged table for the next Open. It reports whether the range was new.
func (d *damage) note(r storage.Range) (bool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if slices.ContainsFunc(d.ranges[d.gone:], func(known storage.Range) bool {
		return bytes.Compare(known.Lower, r.Lower) <= 0 && bytes.Compare(r.Upper, known.Upper) <= 0
	}) {
		return false, nil
	}
	d.ranges = append(d.ranges, r)
	b, err := json.Marshal(d.ranges)
	if err != nil {
		return true, err
	}
	next := d.path + ".new"
	f, err := d.fs.Create(next, vfs.WriteCategoryUnspecified)
	if err != nil {
		return true, err
	}
	_, err = f.Write(b)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = d.fs.Rename(next, d.path)
	}
	return true, errors.Join(err, d.syncDir())
}

func (d *damage) syncDir() error {
	dir, err := d.fs.OpenDir(d.fs.PathDir(d.path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// removeDamaged removes everything in the ranges from the store in dir.
func (d *damage) removeDamaged(dir string, o *pebble.Options) error {
	if len(d.ranges) == 0 {
		return nil
	}
	db, err := pebble.Open(dir, o)
	if err != nil {
		return err
	}
	for _, r := range d.ranges {
		err = errors.Join(err, db.Excise(context.Background(), pebble.KeyRange{Start: r.Lower, End: r.Upper}))
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return fmt.Errorf("removing the damaged tables of %s: %w", d.path, err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.gone = len(d.ranges)
	return nil
}

// Damaged returns the key ranges that Open has removed because of damaged tables. They stay in the list, also
// after the next Open, until Forget is called.
func (s *Store) Damaged() []storage.Range {
	s.damage.mu.Lock()
	defer s.damage.mu.Unlock()
	return slices.Clone(s.damage.ranges)
}

// Forget empties the list that Damaged returns. The caller must first have durably recorded the loss.
func (s *Store) Forget() error {
	d := s.damage
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.ranges) == 0 {
		return nil
	}
	if err := errors.Join(d.fs.Remove(d.path), d.syncDir()); err != nil {
		return fmt.Errorf("storage: %w", err)
	}
	d.ranges, d.gone = nil, 0
	return nil
}
