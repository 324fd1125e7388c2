package keylog

import (
	"encoding/binary"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// A segment is a record with a header and up to segmentEntries entries. The CRC covers only the header.
//
//	             +--------------+-------------+-------------+----------+---------+
//	segment      | version (1B) | oldest (8B) | number (8B) | CRC (4B) | entries |
//	             +--------------+-------------+-------------+----------+---------+
//	             +---------------+----------------+-------------+--------+---------------+------------+
//	long entry   | 2n+1 (varint) | class (varint) | bucket type | bucket | key (n bytes) | Delta (8B) |
//	             +---------------+----------------+-------------+--------+---------------+------------+
//	             +-------------+---------------+------------+
//	short entry  | 2n (varint) | key (n bytes) | Delta (8B) |
//	             +-------------+---------------+------------+
//
// The bucket type and the bucket each follow their length as a varint. A short entry has the class,
// the bucket type and the bucket of the entry before it.

// segmentEntries is the number of entries in a full segment. It is large enough to amortize the
// cost of writing a segment. Each vnode keeps one segment in memory.
const segmentEntries = 64

// Entry is the change of one key.
type Entry struct {
	Class int
	Key   replica.Key
	// Delta describes how the hash of the key's Merkle tree leaf has changed. The log does not
	// interpret it.
	Delta uint64
}

// segmentHeader holds the number of a segment, and that of the log's oldest segment at the time
// this one was started.
type segmentHeader struct {
	oldest uint64
	number uint64 // this segment's number
}

const headerBytes = 1 + 8 + 8 + 4

// appendTo encodes h into dst, which must be empty.
func (h segmentHeader) appendTo(dst []byte) []byte {
	dst = append(dst, records.Version)
	dst = binary.BigEndian.AppendUint64(dst, h.oldest)
	dst = binary.BigEndian.AppendUint64(dst, h.number)
	return records.Seal(dst)
}

func (e *Entry) sharesBucket(other *Entry) bool {
	return e.Class == other.Class && e.Key.Type == other.Key.Type && e.Key.Bucket == other.Key.Bucket
}

func (e *Entry) appendTo(dst []byte, withBucket bool) []byte {
	lead := 2 * uint64(len(e.Key.Key))
	if withBucket {
		dst = binary.AppendUvarint(dst, lead+1)
		dst = binary.AppendUvarint(dst, uint64(e.Class))
		dst = appendName(dst, e.Key.Type)
		dst = appendName(dst, e.Key.Bucket)
	} else {
		dst = binary.AppendUvarint(dst, lead)
	}
	dst = append(dst, e.Key.Key...)
	return binary.BigEndian.AppendUint64(dst, e.Delta)
}

func appendName(dst []byte, name string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(name)))
	return append(dst, name...)
}

// decodeSegment reports false if the record is malformed. The entries share no memory with it.
func decodeSegment(record []byte) (h segmentHeader, entries []Entry, ok bool) {
	if len(record) < headerBytes {
		return h, nil, false
	}
	body, err := records.Unseal(record[:headerBytes])
	if err != nil {
		return h, nil, false
	}
	h.oldest = binary.BigEndian.Uint64(body)
	h.number = binary.BigEndian.Uint64(body[8:])
	entries = make([]Entry, 0, segmentEntries)
	d := decoder{rest: record[headerBytes:]}
	var e Entry
	for len(d.rest) > 0 {
		lead := d.number()
		if lead%2 == 1 {
			e.Class = int(d.number())
			e.Key.Type = string(d.take(d.number()))
			e.Key.Bucket = string(d.take(d.number()))
		}
		e.Key.Key = string(d.take(lead / 2))
		delta := d.take(8)
		if d.hasFailed || len(entries) == segmentEntries {
			return h, nil, false
		}
		e.Delta = binary.BigEndian.Uint64(delta)
		entries = append(entries, e)
	}
	return h, entries, true
}

type decoder struct {
	rest      []byte
	hasFailed bool
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.hasFailed = true
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) take(n uint64) []byte {
	if n > uint64(len(d.rest)) {
		d.hasFailed = true
		return nil
	}
	taken := d.rest[:n]
	d.rest = d.rest[n:]
	return taken
}
