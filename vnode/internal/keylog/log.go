package keylog

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/batch"
	"github.com/ringd/ringd/vnode/internal/records"
)

// openRecord names the record that holds the newest segment of the log. Older segments are stored
// under this name followed by their number.
const openRecord = "k."

// trimmedAtOnce is how many old segments may be deleted for each new segment. It is above 1, so
// that a log can shrink.
const trimmedAtOnce = 4

// Log lists the recently changed keys of one vnode. Its entries are numbered from 0.
type Log struct {
	batch     *records.Batch
	retention retention

	// The following fields describe the newest segment.
	open    batch.Growing
	header  segmentHeader
	entries uint64
	last    Entry // the class and bucket of the last entry, which the next entry omits if they are the same
}

// New returns the log of the vnode that b belongs to. Call Load before anything else.
func New(b *records.Batch) *Log {
	return &Log{batch: b, open: batch.Growing{Key: records.PartitionKey(b.ID, openRecord)}}
}

// Load reads the newest segment. If the segment is malformed, Load clears the log.
func (l *Log) Load() error {
	record, found, err := l.batch.Lookup(l.open.Key)
	if err != nil || !found {
		return err
	}
	h, entries, ok := decodeSegment(record)
	if !ok {
		l.Clear()
		return nil
	}
	l.open.Value = bytes.Clone(record)
	l.header = h
	l.entries = uint64(len(entries))
	return nil
}

// Range returns the range of entry numbers in the log.
func (l *Log) Range() replica.LogRange {
	return replica.LogRange{From: l.header.oldest * segmentEntries, To: l.header.number*segmentEntries + l.entries}
}

// Append adds e to the log. It may trim the entries numbered below keepFrom.
func (l *Log) Append(e Entry, keepFrom uint64) {
	if l.entries == segmentEntries {
		l.closeSegment()
		l.Trim(keepFrom, trimmedAtOnce)
	}
	isFirst := len(l.open.Value) == 0
	if isFirst {
		l.open.Value = l.header.appendTo(l.open.Value)
	}
	withBucket := isFirst || !e.sharesBucket(&l.last)
	if withBucket {
		// Clone the strings, which might otherwise pin the whole request's buffer in memory.
		l.last = Entry{
			Class: e.Class,
			Key:   replica.Key{Type: strings.Clone(e.Key.Type), Bucket: strings.Clone(e.Key.Bucket)},
		}
	}
	l.open.Value = e.appendTo(l.open.Value, withBucket)
	l.entries++
	if isFirst {
		l.batch.SetGrowing(&l.open)
	} else {
		l.batch.Extend(&l.open)
	}
}

func (l *Log) closeSegment() {
	l.batch.Set(l.segmentKey(l.header.number), bytes.Clone(l.open.Value))
	l.retention.bytesLeft -= int64(len(l.open.Value))
	l.header.number++
	l.open.Value = l.open.Value[:0]
	l.entries = 0
}

// Clear removes all entries. The next one has the number 0.
func (l *Log) Clear() {
	if len(l.open.Value) > 0 {
		l.open.Value = nil
		l.batch.SetGrowing(&l.open)
	}
	l.batch.Clear(l.open.Key, l.segmentKey(math.MaxUint64))
	l.retention = retention{}
	l.header = segmentHeader{}
	l.entries = 0
}

// Read calls yield for the entries in r, in order. It skips blank entries, and missing and malformed
// segments.
func (l *Log) Read(r replica.LogRange, yield func(number uint64, e Entry)) error {
	return l.read(l.batch.Scan, r, yield)
}

// Reader returns a function like Read for the log as it is now. Any goroutine may call it once the
// open batch is applied.
func (l *Log) Reader() func(records.ScanFunc, replica.LogRange, func(number uint64, e Entry)) error {
	frozen := &Log{open: batch.Growing{Key: l.open.Key, Value: bytes.Clone(l.open.Value)}, header: l.header}
	return frozen.read
}

func (l *Log) read(scan records.ScanFunc, r replica.LogRange, yield func(number uint64, e Entry)) error {
	if r.From >= r.To {
		return nil
	}
	readSegment := func(_, record []byte) bool {
		h, entries, _ := decodeSegment(record)
		for i, e := range entries {
			if n := h.number*segmentEntries + uint64(i); r.From <= n && n < r.To && e != (Entry{}) {
				yield(n, e)
			}
		}
		return true
	}
	first := r.From / segmentEntries
	end := min((r.To-1)/segmentEntries+1, l.header.number)
	if first < end {
		if err := scan(l.segmentKey(first), l.segmentKey(end), readSegment); err != nil {
			return err
		}
	}
	readSegment(l.open.Key, l.open.Value)
	return nil
}

func (l *Log) segmentKey(number uint64) []byte {
	return binary.BigEndian.AppendUint64(bytes.Clone(l.open.Key), number)
}

// HasOnlyOldSegments reports whether a range of the store has nothing but older segments of a
// partition's log. Losing such a range only leaves a gap in the log.
func HasOnlyOldSegments(id ring.PartitionID, r storage.Range) bool {
	open := records.PartitionKey(id, openRecord)
	old := storage.Range{Lower: storage.Successor(open), Upper: binary.BigEndian.AppendUint64(open, math.MaxUint64)}
	return old.Contains(r.Lower) && old.Contains(r.Upper)
}
