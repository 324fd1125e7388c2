package batch

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// entryVersion is the first byte of a journal entry:
//
//	       +--------------+------------------+---------------+-----------------+--------+----------+
//	entry  | version (1B) | journal (varint) | size (varint) | number (varint) | values | CRC (4B) |
//	       +--------------+------------------+---------------+-----------------+--------+----------+
//	       +-----------------+-----+-----------------+-------+
//	value  | length (varint) | key | length (varint) | value |
//	       +-----------------+-----+-----------------+-------+
//
// The three numbers are the entry's journalEntryHeader. The CRC is a big-endian CRC-32C of everything
// before it. A value may also be a suffix of a growing record: see appendSuffix.
const entryVersion = 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// journalEntryHeader identifies an entry's journal, and its position in that journal.
type journalEntryHeader struct {
	journal, size uint64 // as passed to OpenJournal
	number        uint64 // the entry's sequence number, from 0
}

// keyValue is one value in an entry.
type keyValue struct{ key, value []byte }

func appendEntryHead(dst []byte, h journalEntryHeader) []byte {
	dst = append(dst, entryVersion)
	for _, n := range [...]uint64{h.journal, h.size, h.number} {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func appendEntryValue(dst []byte, key string, value []byte) []byte {
	dst = append(binary.AppendUvarint(dst, uint64(len(key))), key...)
	return append(binary.AppendUvarint(dst, uint64(len(value))), value...)
}

func sealEntry(entry []byte) []byte {
	return binary.BigEndian.AppendUint32(entry, crc32.Checksum(entry, castagnoli))
}

// decodeEntry decodes a journal entry. It reports false if the entry is corrupt. The values share
// memory with entry.
func decodeEntry(entry []byte) (h journalEntryHeader, values []keyValue, ok bool) {
	end := len(entry) - crc32.Size
	if end < 1 || entry[0] != entryVersion ||
		crc32.Checksum(entry[:end], castagnoli) != binary.BigEndian.Uint32(entry[end:]) {
		return h, nil, false
	}
	rest, ok := entry[1:end], true
	number := func() uint64 {
		n, size := binary.Uvarint(rest)
		ok = ok && size > 0
		rest = rest[max(size, 0):]
		return n
	}
	field := func() (f []byte) {
		n := number()
		if ok = ok && n <= uint64(len(rest)); ok {
			f, rest = rest[:n], rest[n:]
		}
		return f
	}
	h = journalEntryHeader{journal: number(), size: number(), number: number()}
	for ok && len(rest) > 0 {
		values = append(values, keyValue{field(), field()})
	}
	return h, values, ok
}

// placeholderPrefix begins a placeholder. The number of an entry follows as a varint.
const placeholderPrefix = "\x00journal"

// placeholder returns the marker that the engine stores under a key whose value is in the journal.
// The argument is the number of the first journal entry that may hold the value. Earlier entries
// are ignored, because they may hold values from before a deletion of the key.
func placeholder(first uint64) []byte {
	return binary.AppendUvarint([]byte(placeholderPrefix), first)
}

// decodePlaceholder returns the journal entry number that the function placeholder encoded. It
// reports false if value is not a placeholder.
func decodePlaceholder(value []byte) (first uint64, ok bool) {
	rest, ok := bytes.CutPrefix(value, []byte(placeholderPrefix))
	first, size := binary.Uvarint(rest)
	return first, ok && size > 0
}
