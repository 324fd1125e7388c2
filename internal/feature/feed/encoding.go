package feed

import (
	"encoding/binary"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// This file has the encoding primitives for poll tokens, delta-encoded feed positions, and the
// snapshots that those positions refer to (see positionBase).

// appendPart appends part to dst, prefixed with its length as a varint.
func appendPart(dst, part []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(part))), part...)
}

// appendPosition appends a partition's id and a position in that partition's change feed.
func appendPosition(dst []byte, p ring.PartitionID, at replica.Position) []byte {
	return appendPart(binary.AppendUvarint(dst, uint64(p)), replica.AppendPosition(nil, at))
}

// decoder reads varints, length-prefixed bytes and positions. After malformed input, d.hasFailed is
// set, d.rest is empty, and all results are meaningless.
type decoder struct {
	rest      []byte
	hasFailed bool
}

func (d *decoder) fail() { d.rest, d.hasFailed = nil, true }

// number reads what binary.AppendUvarint has written.
func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// signed reads what binary.AppendVarint has written.
func (d *decoder) signed() int64 {
	n := d.number()
	return int64(n>>1) ^ -int64(n&1)
}

// count reads a varint, and fails if it exceeds the given maximum.
func (d *decoder) count(most int) int {
	n := d.number()
	if n > uint64(most) {
		d.fail()
		return 0
	}
	return int(n)
}

func (d *decoder) part() (part []byte) {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.fail()
		return nil
	}
	part, d.rest = d.rest[:n], d.rest[n:]
	return part
}

func (d *decoder) position(partitions int) (ring.PartitionID, replica.Position) {
	p := ring.PartitionID(d.count(partitions - 1))
	at, err := replica.DecodePosition(d.part())
	if err != nil {
		d.fail()
	}
	return p, at
}
