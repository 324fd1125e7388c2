// Package extsort sorts more entries than fit into memory. It is an external merge sort, whose
// temporary file is encrypted.
package extsort

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// RunBytes is how many bytes a Sorter sorts in memory. It spills to a file only if more entries are
// added after Size has reached RunBytes.
const RunBytes = 16 << 20

// offsetBytes is the size of an element of Sorter.offsets.
const offsetBytes = 8

// Space says where a Sorter keeps its temporary file. The zero value is TMPDIR.
type Space struct {
	Dir string
	// CheckRoom, if not nil, returns an error if the file must not grow by another RunBytes.
	CheckRoom func() error
}

// Sorter is a stable external sort of entries by key. The zero value is ready to use. The caller
// must call Reset when done.
type Sorter struct {
	Space Space

	// entries holds the encoded entries that have not been spilled to disk. offsets holds the start of
	// each.
	entries []byte
	offsets []int

	file    *spillFile // nil if there are no runs
	runs    []*sortedRun
	spilled int64
}

// cutEntry returns the first entry of src, and its encoded length.
func cutEntry(src []byte) (key, value []byte, length int) {
	key, k := protowire.ConsumeBytes(src)
	value, v := protowire.ConsumeBytes(src[k:])
	return key, value, k + v
}

// Size returns the approximate total size of the entries, in bytes.
func (s *Sorter) Size() int64 { return s.spilled + int64(len(s.entries)+offsetBytes*len(s.offsets)) }

// Add adds a copy of an entry.
func (s *Sorter) Add(key, value []byte) error {
	if s.Size()-s.spilled >= RunBytes {
		if err := s.spill(); err != nil {
			return s.Space.fileError(err)
		}
	}
	s.offsets = append(s.offsets, len(s.entries))
	s.entries = protowire.AppendBytes(s.entries, key)
	s.entries = protowire.AppendBytes(s.entries, value)
	return nil
}

// Drain passes the entries to visit in order, and resets the Sorter. The slices are valid only
// during the call of visit.
func (s *Sorter) Drain(visit func(key, value []byte) error) error {
	defer s.Reset()
	if s.file != nil {
		if err := s.spill(); err != nil {
			return s.Space.fileError(err)
		}
		return merge(s.runs, visit)
	}
	s.sort()
	for _, offset := range s.offsets {
		key, value, _ := cutEntry(s.entries[offset:])
		if err := visit(key, value); err != nil {
			return err
		}
	}
	return nil
}

// Reset discards all entries, and deletes the temporary file.
func (s *Sorter) Reset() {
	if s.file != nil {
		s.file.remove()
	}
	*s = Sorter{Space: s.Space, entries: s.entries[:0], offsets: s.offsets[:0]}
}

func (s *Sorter) sort() {
	slices.SortFunc(s.offsets, func(i, j int) int {
		a, _ := protowire.ConsumeBytes(s.entries[i:])
		b, _ := protowire.ConsumeBytes(s.entries[j:])
		return cmp.Or(bytes.Compare(a, b), i-j)
	})
}

// spill moves the entries from memory to the file, as one run.
func (s *Sorter) spill() (err error) {
	if s.Space.CheckRoom != nil {
		if err := s.Space.CheckRoom(); err != nil {
			return err
		}
	}
	if s.file == nil {
		s.file, err = createFile(s.Space.Dir)
		if err != nil {
			return err
		}
	}
	s.sort()
	r := &sortedRun{space: s.Space, file: s.file, number: len(s.runs)}
	var block []byte
	for i, offset := range s.offsets {
		_, _, length := cutEntry(s.entries[offset:])
		block = append(block, s.entries[offset:offset+length]...)
		if len(block) < blockBytes && i < len(s.offsets)-1 {
			continue
		}
		at, err := s.file.write(block)
		if err != nil {
			return err
		}
		r.blocks = append(r.blocks, at)
		block = block[:0]
	}
	s.runs = append(s.runs, r)
	s.spilled = s.Size()
	s.entries = s.entries[:0]
	s.offsets = s.offsets[:0]
	return nil
}

func (s Space) fileError(err error) error {
	if s.Dir != "" {
		return fmt.Errorf("sorting in a temporary file in %s: %w", s.Dir, err)
	}
	return fmt.Errorf("sorting in a temporary file (set TMPDIR to use another directory): %w", err)
}
