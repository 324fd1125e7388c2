package logcheck

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const testLog = 7

// written returns a file in which Pebble has written records of the given sizes, and its log number.
func written(t *testing.T, headerBytes int, sizes ...int) (file []byte, log uint64) {
	var b bytes.Buffer
	var w interface {
		WriteRecord([]byte) (int64, error)
		Close() error
	} = record.NewWriter(&b)
	if headerBytes != plainHeaderBytes {
		log = testLog
		w = record.NewLogWriter(&b, testLog, record.LogWriterConfig{
			WriteWALSyncOffsets: func() bool { return headerBytes == syncedHeaderBytes },
		})
	}
	for _, size := range sizes {
		if _, err := w.WriteRecord(bytes.Repeat([]byte{'x'}, size)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), log
}

// Wherever a record ends in its block, the scanner reads what Pebble has written, and stops at any
// wrong byte.
func TestScannerAtTheEndOfABlock(t *testing.T) {
	for _, header := range headerSizes {
		for room := range syncedHeaderBytes + 3 {
			first := blockBytes - header - room
			file, log := written(t, header, first, 100)
			scan := func() (s *scanner, total int) {
				s = &scanner{file: bytes.NewReader(file), log: log}
				s.readRecords(func(record []byte) { total += len(record) })
				return s, total
			}
			if s, total := scan(); total != first+100 || s.isClosed != (log != 0) {
				t.Errorf("header %d, room %d: %d bytes of records, closed: %v", header, room, total, s.isClosed)
			}
			for at := blockBytes - 30; at < blockBytes+30; at++ {
				file[at] ^= 1
				if s, _ := scan(); s.intactBytes > uint64(at) || s.isClosed {
					t.Errorf("header %d, room %d: a wrong bit at %d goes unnoticed", header, room, at)
				}
				file[at] ^= 1
			}
		}
	}
}

func TestGoldenWatermarks(t *testing.T) {
	golden := "01" + "0500000000000000" + "0001000000000000" + "0900000000000000" + "2000000000000000" +
		"0700000000000000" + "1000000000000000" + strings.Repeat("00", 16*28) + "5135809c"
	marks := watermarks{manifest: watermark{5, 256}}
	for _, mark := range []watermark{{7, 16}, {9, 1}, {9, 32}} {
		marks.setLog(mark)
	}
	if got := hex.EncodeToString(marks.encode(nil)); got != golden {
		t.Errorf("the encoding is %s", got)
	}
	fs := vfs.NewMem()
	f, err := fs.Create(WatermarksFile, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Write(marks.encode(nil))
	if err := errors.Join(err, f.Close()); err != nil || readWatermarks(fs, "") != marks {
		t.Errorf("read %v: %v", readWatermarks(fs, ""), err)
	}
}
