package diskfaults

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/ringd/ringd/internal/testing/faultfs"
	"github.com/ringd/ringd/jepsen/diskfaults/layout"
)

// fault is a way to break a file.
type fault struct {
	class string // one of faultClasses
	// record is the kind of record in which a bit flips.
	record string
}

// The classes of faults, which are the columns of the report.
const (
	flip      = "flip"
	zeros     = "zeros"
	truncate  = "truncate"
	remove    = "remove"
	older     = "older"
	readError = "eio"
)

var faultClasses = []string{flip, zeros, truncate, remove, older, readError}

func (f fault) String() string {
	if f.record == "" {
		return f.class
	}
	return f.class + "-" + f.record
}

// faults returns the faults that would change the file.
func (f *file) faults() []fault {
	all := []fault{{class: remove}}
	if len(f.older) > 0 {
		all = append(all, fault{class: older})
	}
	if len(f.records) > 0 {
		all = append(all, fault{class: zeros}, fault{class: truncate}, fault{class: readError})
	}
	for _, record := range f.recordKinds() {
		all = append(all, fault{flip, record})
	}
	return all
}

func (f *file) recordKinds() []string { return slices.Sorted(maps.Keys(f.records)) }

func pick[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

// pickOffset returns an offset in a record of the given kind, or of any kind if that is empty.
func (f *file) pickOffset(rng *rand.Rand, kind string) int {
	if kind == "" {
		kind = pick(rng, f.recordKinds())
	}
	record := pick(rng, f.records[kind])
	return record.Begin + rng.IntN(record.End-record.Begin)
}

// pickBlock returns a sector that is in use. One time in four, it returns the whole file instead.
func (f *file) pickBlock(rng *rand.Rand) layout.Span {
	if rng.IntN(4) == 0 {
		return layout.Span{End: len(f.content)}
	}
	begin := f.pickOffset(rng, "") / faultfs.SectorBytes * faultfs.SectorBytes
	return layout.Span{Begin: begin, End: min(begin+faultfs.SectorBytes, len(f.content))}
}

// disk is the data directory of a stopped member.
type disk struct {
	dir   string
	mount *faultfs.FS // nil unless reads fail
}

// inject breaks a file, and says how.
func (d *disk) inject(fault fault, f *file, rng *rand.Rand) (how string, err error) {
	path := filepath.Join(d.dir, f.name)
	content := slices.Clone(f.content)
	switch fault.class {
	case remove:
		return "removed", os.Remove(path)
	case readError:
		block := f.pickBlock(rng)
		return fmt.Sprintf("EIO from %d to %d", block.Begin, block.End), d.breakSectors(f.name, block)
	case flip:
		at, bit := f.pickOffset(rng, fault.record), rng.IntN(8)
		if '0' <= content[at] && content[at] <= '9' {
			bit = 0 // the result is another digit, which no parser notices
		}
		content[at] ^= 1 << bit
		how = fmt.Sprintf("bit %d flipped at %d", bit, at)
	case zeros:
		block := f.pickBlock(rng)
		clear(content[block.Begin:block.End])
		how = fmt.Sprintf("zeros from %d to %d", block.Begin, block.End)
	case truncate:
		size := pick(rng, []int{f.pickOffset(rng, ""), f.pickBlock(rng).Begin})
		content = content[:size]
		how = fmt.Sprintf("truncated to %d", size)
	case older:
		old := pick(rng, f.older)
		content = old.content
		how = "replaced by " + old.origin
	}
	return how, os.WriteFile(path, content, 0o600)
}

// breakSectors moves the directory onto a file system in which a block of the named file can't be read.
func (d *disk) breakSectors(name string, block layout.Span) (err error) {
	store := d.dir + ".disk"
	if err := os.Mkdir(store, 0o755); err != nil {
		return err
	}
	if err := os.Rename(d.dir, faultfs.ContentDir(store)); err != nil {
		return err
	}
	d.mount, err = faultfs.Mount(d.dir, store)
	if err != nil {
		return err
	}
	return d.mount.BreakSectors(name, int64(block.Begin), int64(block.End))
}

func (d *disk) close() error {
	if d.mount == nil {
		return nil
	}
	return d.mount.Close()
}
