package faultfs

import (
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
)

// pageBytes is the unit that a disk writes as a whole or not at all.
const pageBytes = 4096

// fileContent is the set of file methods that an undoLog needs.
type fileContent interface {
	io.ReaderAt
	io.WriterAt
	Truncate(size int64) error
}

// undoLog restores the synced state of a file. Only one goroutine may use it at a time.
type undoLog struct {
	// layers are ordered from the oldest. All but the last are closed: an fsync began after their
	// changes, and has failed or not ended yet.
	layers []*undoLayer
	next   uint64 // the id of the next layer
}

// undoLayer holds the data to undo the changes between the starts of two fsyncs.
type undoLayer struct {
	id     uint64
	closed bool
	size   int64 // the file's size before the changes
	// pages holds the old content of changed pages, up to size. Later pages need no entry, because
	// cutting the file to size undoes them.
	pages map[int64][]byte
}

// clean reports whether everything is synced.
func (u *undoLog) clean() bool { return len(u.layers) == 0 }

// open returns the layer for new changes of a file. size is the file's size now.
func (u *undoLog) open(size int64) *undoLayer {
	if n := len(u.layers); n > 0 && !u.layers[n-1].closed {
		return u.layers[n-1]
	}
	l := &undoLayer{id: u.next, size: size, pages: make(map[int64][]byte)}
	u.next++
	u.layers = append(u.layers, l)
	return l
}

// changes saves the content of the range [from, to), before it is overwritten or cut off. size is the
// file's size now.
func (u *undoLog) changes(f io.ReaderAt, size, from, to int64) error {
	l := u.open(size)
	to = min(to, l.size)
	for page := from / pageBytes; page*pageBytes < to; page++ {
		if _, known := l.pages[page]; known {
			continue
		}
		old, err := readPage(f, page, l.size)
		if err != nil {
			return err
		}
		l.pages[page] = old
	}
	return nil
}

func readPage(f io.ReaderAt, page, size int64) ([]byte, error) {
	at := page * pageBytes
	buf := make([]byte, min(pageBytes, size-at))
	if _, err := f.ReadAt(buf, at); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return buf, nil
}

// begin is called when an fsync begins. It closes the last layer, and returns the argument to pass
// to end if the fsync succeeds.
func (u *undoLog) begin() uint64 {
	if n := len(u.layers); n > 0 {
		u.layers[n-1].closed = true
	}
	return u.next
}

// end forgets the changes before begin, because they are synced.
func (u *undoLog) end(began uint64) {
	u.layers = slices.DeleteFunc(u.layers, func(l *undoLayer) bool { return l.id < began })
}

// lose restores the synced state of the file.
func (u *undoLog) lose(f fileContent) error {
	for _, l := range slices.Backward(u.layers) {
		if err := f.Truncate(l.size); err != nil {
			return err
		}
		for page, old := range l.pages {
			if _, err := f.WriteAt(old, page*pageBytes); err != nil {
				return err
			}
		}
	}
	u.layers = nil
	return nil
}

// loseSome restores a random part of the synced state: the old content of some pages, and a size.
func (u *undoLog) loseSome(f fileContent, size int64, random *rand.Rand) error {
	if u.clean() {
		return nil
	}
	base := u.merged()
	kept := keptSize(base.size, size, random)
	if kept < size {
		if err := f.Truncate(kept); err != nil {
			return err
		}
	}
	for _, page := range slices.Sorted(maps.Keys(base.pages)) {
		if random.IntN(2) == 0 {
			continue
		}
		if err := writeWithin(f, base.pages[page], page, kept); err != nil {
			return err
		}
	}
	// These pages were appended. They held nothing before.
	zeros := make([]byte, pageBytes)
	for page := (base.size + pageBytes - 1) / pageBytes; page*pageBytes < kept; page++ {
		if random.IntN(2) == 0 {
			continue
		}
		if err := writeWithin(f, zeros, page, kept); err != nil {
			return err
		}
	}
	if kept > size {
		if err := f.Truncate(kept); err != nil {
			return err
		}
	}
	u.layers = nil
	return nil
}

// merged returns one layer that undoes the changes of all layers.
func (u *undoLog) merged() *undoLayer {
	base := u.layers[0]
	for _, l := range u.layers[1:] {
		for page, old := range l.pages {
			if _, known := base.pages[page]; !known && page*pageBytes < base.size {
				base.pages[page] = old[:min(int64(len(old)), base.size-page*pageBytes)]
			}
		}
	}
	return base
}

// keptSize returns a size between the synced and the current one. In half of the cases it is one of
// these two.
func keptSize(synced, now int64, random *rand.Rand) int64 {
	switch random.IntN(4) {
	case 0:
		return synced
	case 1:
		return now
	}
	low, high := min(synced, now), max(synced, now)
	return low + random.Int64N(high-low+1)
}

// writeWithin writes a page, filled up with zeros, but nothing beyond size.
func writeWithin(f io.WriterAt, page []byte, number, size int64) error {
	at := number * pageBytes
	if at >= size {
		return nil
	}
	whole := make([]byte, min(pageBytes, size-at))
	copy(whole, page)
	_, err := f.WriteAt(whole, at)
	return err
}
