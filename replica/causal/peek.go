package causal

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/cespare/xxhash/v2"
)

// Summary is the description of an object that [Peek] returns.
type Summary struct {
	Digest uint64 // Object.Digest
	// IsPlain is true if the object holds only ordinary inline values: no sibling has Tombstone, Apart
	// or Once set, and Object.Spent is empty.
	IsPlain bool
}

// Peek summarizes an encoded object without decoding it, and allocates nothing for objects of
// typical size. It reports false if the object has no siblings, holds the state of a strict key, or
// fails its checksum. Unlike DecodeObject, it does not check the object's invariants.
func Peek(src []byte) (Summary, bool) {
	if len(src) < 5 || (src[0] != objectVersion && src[0] != objectVersionOnce) {
		return Summary{}, false
	}
	body := src[:len(src)-4]
	if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(src[len(body):]) {
		return Summary{}, false
	}
	d := decoder{src: body[1:]}
	for range d.count(entryBytesMin) {
		d.take(8)
		d.number()
	}
	var space [256]byte
	digested := append(space[:0], body[1:len(body)-len(d.src)]...)
	siblings := d.count(siblingBytesMin)
	isPlain := src[0] == objectVersion
	for range siblings {
		dot, flags := d.skipSibling()
		digested = appendDigested(digested, dot)
		isPlain = isPlain && flags == 0
	}
	if d.bad || siblings == 0 {
		return Summary{}, false
	}
	return Summary{Digest: xxhash.Sum64(digested), IsPlain: isPlain}, true
}

// skipSibling skips one encoded sibling, which must have no Sibling.State, and returns its dot and
// flags.
func (d *decoder) skipSibling() (dot Dot, flags byte) {
	if b := d.take(1); b != nil {
		flags = b[0]
	}
	dot = Dot{Actor(d.fixed64()), d.number()}
	size := d.number()
	d.take(8)  // timestamp
	d.number() // expiry
	d.take(uint64(len(RequestID{})))
	d.take(d.number()) // content type
	for range 2 * d.count(metaBytesMin) {
		d.take(d.number())
	}
	if flags&flagApart == 0 {
		d.take(size)
	}
	return dot, flags
}
