package logcheck

import "encoding/binary"

// manifest is what the check of the logs needs to know of the MANIFEST.
type manifest struct {
	number uint64
	// firstLog is the lowest number of a log that is not flushed yet. That very log need not exist.
	firstLog uint64
	// lastSequence is at least the sequence number of the last flushed write.
	lastSequence uint64
	// isConfirmed is true if the file has a watermark, and ends with an intact chunk.
	isConfirmed bool
}

// checkManifest reads the MANIFEST with the given number. It fails if a synced record is lost.
func (d *directory) checkManifest(number uint64) (manifest, error) {
	name := manifestFiles.name(number)
	f, err := d.fs.Open(d.fs.PathJoin(d.path, name))
	if err != nil {
		return manifest{}, err
	}
	defer f.Close()
	m := manifest{number: number}
	var nextFile uint64
	s := &scanner{file: f}
	s.readRecords(func(record []byte) {
		fields := parseEdit(record)
		m.firstLog = max(m.firstLog, fields[tagFirstLog])
		m.lastSequence = max(m.lastSequence, fields[tagLastSequence])
		nextFile = max(nextFile, fields[tagNextFile])
	})
	hasWatermark := d.marks.manifest.number == number
	m.isConfirmed = hasWatermark && !s.hasMore()
	isCorrupt := hasWatermark && s.intactBytes < d.marks.manifest.bytes
	for c := range s.laterChunks() {
		isCorrupt = isCorrupt || c.isFirst // Pebble syncs each record before it begins the next
	}
	switch {
	case s.err != nil:
		return manifest{}, unreadable(name, s.err)
	case isCorrupt || nextFile == 0:
		return manifest{}, corrupt("%s", describeCut(name, s.intactBytes))
	case nextFile <= number:
		return manifest{}, corrupt("%s has the contents of an earlier MANIFEST", name)
	}
	return m, nil
}

// The fields with which a record of the MANIFEST (a version edit) may begin.
const (
	tagComparer       = 1 // a length, and as many bytes
	tagFirstLog       = 2
	tagNextFile       = 3
	tagLastSequence   = 4
	tagCreatedBacking = 105 // two numbers
	tagRemovedBacking = 106
)

// parseEdit returns the numbers at the beginning of a record, by their tags. Absent ones are 0.
func parseEdit(record []byte) (fields [tagLastSequence + 1]uint64) {
	next := func() uint64 {
		value, n := binary.Uvarint(record)
		record = record[max(n, 0):]
		return value
	}
	for {
		tag := next()
		value := next()
		switch tag {
		case tagFirstLog, tagNextFile, tagLastSequence:
			fields[tag] = value
		case tagComparer:
			record = record[min(value, uint64(len(record))):]
		case tagCreatedBacking:
			next()
		case tagRemovedBacking:
		default:
			return fields
		}
	}
}
