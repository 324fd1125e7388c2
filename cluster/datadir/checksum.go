package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
)

// A JSON file ends with the field "checksum", a CRC-32C of all bytes before that field. Releases
// up to 0.5 ignore the checksum, and drop it when they rewrite the file.
const checksumKey = `"checksum": `

// ErrCorrupt says that a file could be read, but does not hold what was written to it.
var ErrCorrupt = errors.New("the file is corrupt")

// WithChecksumField adds a checksum to a JSON object that is not empty, as its last field. It is
// for files whose readers ignore unknown fields.
//
//	{FIELDS,
//	 "checksum": "8 HEX DIGITS"}
func WithChecksumField(object []byte) []byte {
	fields := bytes.TrimSpace(bytes.TrimSuffix(object, []byte("}")))
	return withChecksum(fmt.Appendf(nil, "%s,\n ", fields))
}

// WithChecksumLine adds a checksum behind a JSON value, as a second value. It is for files whose
// readers stop after the first value.
//
//	VALUE
//	{"checksum": "8 HEX DIGITS"}
func WithChecksumLine(value []byte) []byte {
	return withChecksum(fmt.Appendf(nil, "%s\n{", bytes.TrimSpace(value)))
}

func withChecksum(head []byte) []byte {
	sum := crc32.Checksum(head, crc32.MakeTable(crc32.Castagnoli))
	return fmt.Appendf(nil, "%s%s\"%08x\"}\n", head, checksumKey, sum)
}

// HasChecksum reports whether the content of a JSON file has a checksum, right or wrong.
func HasChecksum(content []byte) bool { return bytes.Contains(content, []byte(checksumKey)) }

// Verify returns an error that wraps ErrCorrupt if the content of a JSON file has a wrong checksum.
// Content without a checksum passes.
func Verify(content []byte) error {
	at := bytes.LastIndex(content, []byte(checksumKey))
	if at >= 0 && !bytes.Equal(bytes.TrimSpace(content), bytes.TrimSpace(withChecksum(content[:at]))) {
		return fmt.Errorf("%w: its checksum is wrong", ErrCorrupt)
	}
	return nil
}
