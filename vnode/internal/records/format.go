package records

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/ringd/ringd/replica/causal"
)

// Version is the first byte of every record that a vnode encodes. No record has had another version so far.
const Version = 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC-32C of b.
func Checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Seal finishes a record by appending its checksum. The record must begin with Version.
//
//	+--------------+------+----------+
//	| Version (1B) | body | CRC (4B) |
//	+--------------+------+----------+
//
// The CRC is a CRC-32C of everything before it. In all records of a vnode, numbers of a fixed size
// are big-endian.
func Seal(b []byte) []byte { return binary.BigEndian.AppendUint32(b, Checksum(b)) }

// Unseal checks a sealed record, and returns the bytes between its version and its checksum. All of
// its errors satisfy IsCorrupt.
func Unseal(record []byte) ([]byte, error) {
	if len(record) < 1+4 {
		return nil, fmt.Errorf("decoding record: too short (%d bytes): %w", len(record), causal.ErrMalformed)
	}
	body := record[:len(record)-4]
	if Checksum(body) != binary.BigEndian.Uint32(record[len(body):]) {
		return nil, causal.ErrChecksum
	}
	if body[0] != Version {
		return nil, fmt.Errorf("decoding record: unknown version %d: %w", body[0], causal.ErrMalformed)
	}
	return body[1:], nil
}

// EncodeNumber returns a record that consists of Version and n, without a checksum.
func EncodeNumber(n uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 1+8), Version), n)
}

// IsCorrupt reports whether err says that a record can't be decoded. Any other error of a read says
// that the disk did not return the record.
func IsCorrupt(err error) bool {
	return errors.Is(err, causal.ErrChecksum) || errors.Is(err, causal.ErrMalformed)
}
