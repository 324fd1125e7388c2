package logcheck

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// firstSequence is the sequence number of a store's first write.
const firstSequence = 10

// Loss describes a write-ahead log that has lost synced records.
type Loss struct {
	// Name is the name of the log. It is empty if a log is missing whose name is unknown.
	Name      string
	IsMissing bool
	// Detail describes the loss for an operator.
	Detail string

	recordBytes uint64 // see scanner.recordBytes
}

// Remainder returns a well-formed log that has the records from before the loss.
func (l Loss) Remainder(fs vfs.FS, dir string) ([]byte, error) {
	end := trailer(logFiles.number(l.Name))
	if l.IsMissing {
		return end, nil
	}
	f, err := fs.Open(fs.PathJoin(dir, l.Name))
	if err != nil {
		return nil, err
	}
	records := make([]byte, l.recordBytes, int(l.recordBytes)+len(end))
	_, err = io.ReadFull(f, records)
	return append(records, end...), errors.Join(err, f.Close())
}

// checkLogs reads the logs that are not flushed yet, and returns their losses.
func (d *directory) checkLogs(m manifest) (losses []Loss, err error) {
	synced := d.unflushedLogs(m)
	numbers := slices.Sorted(maps.Keys(synced))
	// A start writes a MANIFEST, then begins a log, and then writes an OPTIONS file.
	if len(numbers) == 0 && optionsFiles.newest(d.names) > m.number {
		return []Loss{{IsMissing: true, Detail: "the write-ahead log (*.log) is missing"}}, nil
	}
	for i, number := range numbers {
		name := logFiles.name(number)
		if !slices.Contains(d.names, name) {
			if synced[number] > 0 {
				losses = append(losses, Loss{Name: name, IsMissing: true, Detail: name + " is missing"})
			}
			continue
		}
		log, err := d.readLog(number)
		if err != nil {
			return nil, unreadable(name, err)
		}
		hasGap := i == 0 && number != m.firstLog && log.firstSequence > max(m.lastSequence+1, firstSequence)
		if hasGap && !m.isConfirmed {
			return nil, corrupt("%s has lost its last records, or a log before %s is missing",
				manifestFiles.name(m.number), name)
		}
		if hasGap {
			losses = append(losses, Loss{IsMissing: true, Detail: fmt.Sprintf("a log before %s is missing", name)})
		}
		hasSuccessor := i < len(numbers)-1 // Pebble closes and syncs a log before it begins the next
		wasSyncedFurther := log.intactBytes < synced[number] || log.hasLaterSync || hasSuccessor
		if !log.isClosed && wasSyncedFurther {
			detail := describeCut(name, log.intactBytes)
			losses = append(losses, Loss{Name: name, Detail: detail, recordBytes: log.recordBytes})
		}
	}
	return losses, nil
}

// unflushedLogs returns the numbers of the unflushed logs that exist or have a watermark, each with
// the number of bytes that it must have.
func (d *directory) unflushedLogs(m manifest) map[uint64]uint64 {
	synced := make(map[uint64]uint64)
	for _, name := range d.names {
		synced[logFiles.number(name)] = 0
	}
	for _, mark := range d.marks.logs {
		if mark.bytes <= numberedHeaderBytes {
			mark.bytes = 0 // the log has only a trailer, and so nothing to lose
		}
		synced[mark.number] = max(synced[mark.number], mark.bytes)
	}
	maps.DeleteFunc(synced, func(number, _ uint64) bool { return number == 0 || number < m.firstLog })
	return synced
}

// scannedLog is a log whose records have been read.
type scannedLog struct {
	*scanner
	firstSequence uint64 // of its first batch, or 0
	hasLaterSync  bool   // see showsLaterSync
}

func (d *directory) readLog(number uint64) (scannedLog, error) {
	f, err := d.fs.Open(d.fs.PathJoin(d.path, logFiles.name(number)))
	if err != nil {
		return scannedLog{}, err
	}
	defer f.Close()
	log := scannedLog{scanner: &scanner{file: f, log: number}}
	log.readRecords(func(batch []byte) {
		if header, ok := batchrepr.ReadHeader(batch); ok && log.firstSequence == 0 {
			log.firstSequence = uint64(header.SeqNum)
		}
	})
	log.hasLaterSync = !log.isClosed && showsLaterSync(log.scanner)
	return log, log.err
}

// showsLaterSync reports whether the chunks behind a bad one prove that it was synced. Their mere
// presence does not, because a power loss may keep any part of an unsynced write.
//
// Pebble counts the synced bytes too low, by more and more. But a count that has risen means that a
// sync has ended. The first such sync may have begun before the bad chunk was written, the second not.
func showsLaterSync(s *scanner) bool {
	counts := make(map[uint64]bool)
	for c := range s.laterChunks() {
		counts[c.syncedBytes] = true
		if c.syncedBytes > s.intactBytes || len(counts) > 2 {
			return true
		}
	}
	return false
}
