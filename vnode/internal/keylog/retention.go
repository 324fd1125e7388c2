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
