package keylog

// retention keeps entries in the log for the next backup. It is not stored, so a restart ends it.
type retention struct {
	// from is the number of the first retained entry.
	from uint64
	// bytesLeft is how much the log may still grow. The retention ends when nothing is left.
	bytesLeft int64
}

// Retain keeps the entries from the given number on from being trimmed, until the log has grown by
// bytesMax. It replaces any earlier retention.
func (l *Log) Retain(from uint64, bytesMax int64) {
	l.retention = retention{from: from, bytesLeft: bytesMax}
}

// IsRetained reports whether the last call of Retain is still in force.
func (l *Log) IsRetained() bool { return l.retention.bytesLeft > 0 }

// Trim deletes up to segmentsMax segments whose entries are all numbered below keepFrom, and are not
// retained. It reports whether no such segment is left.
func (l *Log) Trim(keepFrom, segmentsMax uint64) (isDone bool) {
	if l.IsRetained() {
		keepFrom = min(keepFrom, l.retention.from)
	}
	firstKept := min(keepFrom/segmentEntries, l.header.number)
	end := min(firstKept, l.header.oldest+segmentsMax)
	for ; l.header.oldest < end; l.header.oldest++ {
		l.batch.Delete(l.segmentKey(l.header.oldest))
	}
	return end == firstKept
}

// Erase removes the entries that are not retained, except those of an older segment that also has
// retained ones. It leaves blank entries in the newest segment, so that later ones keep their numbers.
func (l *Log) Erase() {
	keepFrom := l.Range().To
	if l.IsRetained() {
		keepFrom = min(keepFrom, l.retention.from)
	}
	if firstKept := min(keepFrom/segmentEntries, l.header.number); l.header.oldest < firstKept {
		l.batch.DeleteRange(l.segmentKey(0), l.segmentKey(firstKept))
		l.header.oldest = firstKept
	}
	_, entries, _ := decodeSegment(l.open.Value)
	l.open.Value = l.header.appendTo(nil)
	for i, e := range entries {
		if l.header.number*segmentEntries+uint64(i) < keepFrom {
			e = Entry{}
		}
		l.open.Value = e.appendTo(l.open.Value, true)
	}
	l.last = Entry{}
	l.batch.SetGrowing(&l.open)
}
