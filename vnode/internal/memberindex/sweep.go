package memberindex

import (
	"bytes"
	"cmp"

	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/storage"
)

const (
	// marksMax bounds the retired shares that one pass deletes. It is enough for all partitions.
	marksMax = 4096
	// readsPerDeletion is how many more entries a page of the sweep may read than delete. The reading
	// does not hold up an executor.
	readsPerDeletion = 64
)

// Sweep is the position in a pass over one index, which deletes the entries of its retired shares.
// The zero value begins a pass. The pass deletes the shares' marks last, so a restart repeats it.
type Sweep struct {
	bucketType string
	marks      [][]byte
	// retired has the suffixes of the marks, which are also those of their entries.
	retired map[string]bool
	rest    storage.Range
	// read and unused count the entries of the pass so far.
	read, unused int
}

// SweepPage is one step of a Sweep.
type SweepPage struct {
	// Unused are the storage keys that the caller has to delete before it continues with Next.
	Unused [][]byte
	Next   Sweep
	// IsLast says that the pass has ended. If Unused is empty too, no index needs a pass.
	IsLast bool
	// EmptiedType is set in the last page if most of the index was unused, so that a compaction pays
	// off. It is the index's bucket type.
	EmptiedType string
	// Bytes is how much was read.
	Bytes int
}

// Read returns the next page, with up to limit entries to delete. Vnodes may write meanwhile.
func (s Sweep) Read(engine storage.Reader, limit int) (page SweepPage, err error) {
	page.IsLast = true
	if len(s.marks) == 0 {
		s, err = beginSweep(engine)
		if err != nil || len(s.marks) == 0 {
			return page, err
		}
	}
	readMax := s.read + limit*readsPerDeletion
	err = engine.Scan(s.rest.Lower, s.rest.Upper, func(key, value []byte) bool {
		if len(page.Unused) == limit || s.read == readMax {
			page.IsLast = false
			page.Next = s
			page.Next.rest.Lower = bytes.Clone(key)
			return false
		}
		s.read++
		page.Bytes += len(key) + len(value)
		if s.retired[string(key[len(key)-suffixBytes:])] {
			s.unused++
			page.Unused = append(page.Unused, bytes.Clone(key))
		}
		return true
	})
	if page.IsLast {
		page.Unused = append(page.Unused, s.marks...)
		if s.unused > s.read/2 {
			page.EmptiedType = s.bucketType
		}
	}
	return page, err
}

// NeedsSweep reports whether an index has retired shares.
func NeedsSweep(engine storage.Reader) (bool, error) {
	s, err := beginSweep(engine)
	return len(s.marks) > 0, err
}

// beginSweep begins a pass over the first index that has retired shares, if there is one.
func beginSweep(engine storage.Reader) (Sweep, error) {
	s := Sweep{retired: make(map[string]bool)}
	marks := storage.MemberIndexRange(noType, retiredName)
	var corruption error
	err := engine.Scan(marks.Lower, marks.Upper, func(key, _ []byte) bool {
		bucketType, rest, typeErr := sortkey.Cut(key[len(marks.Lower):])
		index, suffix, indexErr := sortkey.Cut(rest)
		if typeErr != nil || indexErr != nil {
			corruption = errMalformed
			return false
		}
		entries := storage.MemberIndexRange(string(bucketType), string(index))
		if len(s.marks) > 0 && !bytes.Equal(entries.Lower, s.rest.Lower) {
			return false
		}
		s.bucketType = string(bucketType)
		s.rest = entries
		s.marks = append(s.marks, bytes.Clone(key))
		s.retired[string(suffix)] = true
		return len(s.marks) < marksMax
	})
	return s, cmp.Or(err, corruption)
}
