package vnode

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/ringd/ringd/causal"
)

// recordVersion is the first byte of every record that this package encodes. All have had one version so far.
const recordVersion = 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// seal ends the encoding of a record: it appends the CRC-32C of all of b, which begins with recordVersion.
func seal(b []byte) []byte {
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// unseal returns what a sealed record has between its version and its checksum. All of its errors satisfy isCorrupt.
func unseal(record []byte) ([]byte, error) {
	if len(record) < 1+4 {
		return nil, fmt.Errorf("record of %d bytes: %w", len(record), causal.ErrMalformed)
	}
	body := record[:len(record)-4]
	if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(record[len(body):]) {
		return nil, causal.ErrChecksum
	}
	if body[0] != recordVersion {
		return nil, fmt.Errorf("record of version %d: %w", body[0], causal.ErrMalformed)
	}
	return body[1:], nil
}

// isCorrupt reports whether an error says that a record can't be decoded. Other errors say that the disk did
// not return it.
func isCorrupt(err error) bool {
	return errors.Is(err, causal.ErrChecksum) || errors.Is(err, causal.ErrMalformed)
}
