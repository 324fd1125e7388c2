package logcheck

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// WatermarksFile is the file in the store's directory that says how much of each log is synced.
	WatermarksFile = "SYNCED"

	watermarksVersion = 1
	// watermarksBytes is the size of the file. It fits into one sector.
	watermarksBytes = 1 + 16*(1+logsMax) + crc32.Size
	// logsMax is how many write-ahead logs have a watermark. Usually, at most five are unflushed.
	logsMax = 30
)

// watermark says that the first bytes of the file with the given number are on the disk. No file
// has the number 0.
type watermark struct{ number, bytes uint64 }

// watermarks are the contents of WatermarksFile. They may lag behind the files, but are never ahead.
type watermarks struct {
	manifest watermark          // of the newest MANIFEST that the marker has durably named
	logs     [logsMax]watermark // newest first
}

// setLog sets the watermark of the newest log.
func (w *watermarks) setLog(mark watermark) {
	if w.logs[0].number != mark.number {
		copy(w.logs[1:], w.logs[:])
	}
	w.logs[0] = mark
}

// encode returns the contents of WatermarksFile. It reuses buffer.
//
//	           +--------------+------------------------+---------------------------+---------------+
//	file       | version (1B) | manifest (a watermark) | logs (logsMax watermarks) | checksum (4B) |
//	           +--------------+------------------------+---------------------------+---------------+
//	           +-------------+------------+
//	watermark  | number (8B) | bytes (8B) |
//	           +-------------+------------+
//
// Numbers are little-endian. The checksum covers everything before it.
func (w *watermarks) encode(buffer []byte) []byte {
	b := append(buffer[:0], watermarksVersion)
	b = w.manifest.appendTo(b)
	for _, mark := range w.logs {
		b = mark.appendTo(b)
	}
	return binary.LittleEndian.AppendUint32(b, checksum(b))
}

func (m watermark) appendTo(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, m.number)
	return binary.LittleEndian.AppendUint64(b, m.bytes)
}

// readWatermarks returns the watermarks of the store in dir. It returns none if the file is missing,
// unreadable or corrupt: the file holds no data, and a power loss may tear it.
func readWatermarks(fs vfs.FS, dir string) watermarks {
	f, err := fs.Open(fs.PathJoin(dir, WatermarksFile))
	if err != nil {
		return watermarks{}
	}
	defer f.Close()
	b := make([]byte, watermarksBytes)
	_, err = io.ReadFull(f, b)
	body, sum := b[:len(b)-crc32.Size], b[len(b)-crc32.Size:]
	if err != nil || body[0] != watermarksVersion || checksum(body) != binary.LittleEndian.Uint32(sum) {
		return watermarks{}
	}
	var marks []watermark
	for pair := range slices.Chunk(body[1:], 16) {
		marks = append(marks, watermark{binary.LittleEndian.Uint64(pair), binary.LittleEndian.Uint64(pair[8:])})
	}
	return watermarks{manifest: marks[0], logs: [logsMax]watermark(marks[1:])}
}
