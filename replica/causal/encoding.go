package causal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
)

// Errors of decoding.
var (
	// ErrMalformed says that bytes are not an encoding of the expected kind.
	ErrMalformed = errors.New("malformed encoding")
	// ErrChecksum says that bytes were changed after they were encoded.
	ErrChecksum = errors.New("checksum mismatch")
	// ErrVersion says that bytes were encoded by a later release.
	ErrVersion = errors.New("unknown version of the encoding")
)

// Format versions of an encoded object. Each object uses the lowest version that can represent it.
// Later versions add:
//   - 2: exactly-once requests, and tombstones with a value;
//   - 3: the Paxos state of a strict key;
//   - 4: a strict key's transaction lock and commit records (State.Ledger);
//   - 5: the marks of joint writes (State.Marks).
const (
	objectVersion       = 1
	objectVersionOnce   = 2
	objectVersionState  = 3
	objectVersionLedger = 4
	objectVersionMarks  = 5
)

// valueSizeMax is far above all limits for values, and fits into an int on every platform.
const valueSizeMax = math.MaxInt32

// Flags of a sibling's encoding.
const (
	flagTombstone = 1 << iota
	flagApart
	flagOnce   // since version 2
	flagState  // since version 3
	flagsKnown = flagTombstone | flagApart
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendVector appends the encoding of v. The entries are sorted by actor, which is big-endian.
//
//	        +----------------+---------+
//	vector  | count (varint) | entries |
//	        +----------------+---------+
//	        +------------+------------------+
//	entry   | actor (8B) | counter (varint) |
//	        +------------+------------------+
func AppendVector(dst []byte, v Vector) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(v)))
	for _, e := range v {
		dst = binary.BigEndian.AppendUint64(dst, uint64(e.Actor))
		dst = binary.AppendUvarint(dst, e.Counter)
	}
	return dst
}

// DecodeVector decodes src, which must be exactly the output of AppendVector. The error is ErrMalformed.
func DecodeVector(src []byte) (Vector, error) {
	d := decoder{src: src}
	v := d.vector(nil)
	if err := d.end(); err != nil {
		return nil, err
	}
	if err := v.Check(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return v, nil
}

// AppendObject appends the encoding of o, which must pass Check. An object has exactly one encoding.
//
//	+--------------+---------+----------------+----------+----------------+----------------------+----------+
//	| version (1B) | context | count (varint) | siblings | count (varint) | spent ids (16B each) | CRC (4B) |
//	+--------------+---------+----------------+----------+----------------+----------------------+----------+
//
// [AppendVector] encodes the context, and appendSibling each sibling. Version 1 has neither the
// spent request ids nor their count. The CRC is a CRC-32C of everything before it. Numbers of a
// fixed size are big-endian.
//
// A head (see [Object.Header]) has the same encoding, with all its values marked as apart.
func AppendObject(dst []byte, o Object) []byte {
	from := len(dst)
	version := o.version()
	dst = append(slices.Grow(dst, SizeBound(o)), version)
	dst = AppendVector(dst, o.Context)
	dst = binary.AppendUvarint(dst, uint64(len(o.Siblings)))
	for i := range o.Siblings {
		dst = appendSibling(dst, &o.Siblings[i])
	}
	if version >= objectVersionOnce {
		dst = binary.AppendUvarint(dst, uint64(len(o.Spent)))
		for i := range o.Spent {
			dst = append(dst, o.Spent[i][:]...)
		}
	}
	return binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[from:], castagnoli))
}

// version returns the lowest version that can encode o.
func (o Object) version() byte {
	if s := o.State(); s != nil && s.State.hasMarks() {
		return objectVersionMarks
	}
	if o.IsUnsettled() {
		return objectVersionLedger
	}
	if slices.ContainsFunc(o.Siblings, func(s Sibling) bool { return s.State != nil }) {
		return objectVersionState
	}
	isNew := func(s Sibling) bool { return s.Once || (s.Tombstone && len(s.Value) > 0) }
	if len(o.Spent) > 0 || slices.ContainsFunc(o.Siblings, isNew) {
		return objectVersionOnce
	}
	return objectVersion
}

// SizeBound returns an upper bound for the length of o's encoding. Buffers, queues, batches and
// statistics all use it as the estimate of an object's size.
func SizeBound(o Object) int {
	n := 1 + 10 + 18*len(o.Context) + 10 + 4 + 10 + 16*len(o.Spent)
	for i := range o.Siblings {
		n += o.Siblings[i].sizeBound()
	}
	return n
}

func (s *Sibling) sizeBound() int {
	n := 1 + 8 + 10 + 10 + 8 + 10 + 16 + 10 + len(s.ContentType) + 10 + len(s.Value) + s.State.sizeBound()
	for _, m := range s.Meta {
		n += 20 + len(m.Key) + len(m.Value)
	}
	return n
}

// appendSibling appends the encoding of s:
//
//	flags         1B      1: tombstone, 2: apart, 4: exactly-once, 8: has a state
//	actor         8B      of the dot
//	counter       varint  of the dot
//	value size    varint
//	timestamp     8B
//	expiry        varint  Unix milliseconds, or 0
//	request id    16B
//	content type  text
//	count         varint  of the metadata entries
//	metadata              for each entry its key and its value, as texts
//	value                 left out if it is apart
//	state                 only if the flag is set: see appendState
//
// A text is its length as a varint, followed by its bytes.
func appendSibling(dst []byte, s *Sibling) []byte {
	var flags byte
	if s.Tombstone {
		flags |= flagTombstone
	}
	if s.Apart {
		flags |= flagApart
	}
	if s.Once {
		flags |= flagOnce
	}
	if s.State != nil {
		flags |= flagState
	}
	dst = append(dst, flags)
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.Dot.Actor))
	dst = binary.AppendUvarint(dst, s.Dot.Counter)
	dst = binary.AppendUvarint(dst, uint64(s.ValueSize))
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.Time))
	dst = binary.AppendUvarint(dst, uint64(s.Expiry))
	dst = append(dst, s.Request[:]...)
	dst = appendText(dst, s.ContentType)
	dst = binary.AppendUvarint(dst, uint64(len(s.Meta)))
	for _, m := range s.Meta {
		dst = appendText(dst, m.Key)
		dst = appendText(dst, m.Value)
	}
	if !s.Apart {
		dst = append(dst, s.Value...)
	}
	if s.State != nil {
		dst = appendState(dst, s.State)
	}
	return dst
}

func appendText(dst []byte, s string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(s)))
	return append(dst, s...)
}

// DecodeObject decodes src and checks the object. Src must be exactly the output of AppendObject.
// Values share memory with src, which must not change while the object is in use. Whatever counts
// src contains, DecodeObject allocates at most a small multiple of its size. The error is
// ErrChecksum, ErrVersion or ErrMalformed. Every version ends in the same checksum.
func DecodeObject(src []byte) (Object, error) { return DecodeObjectOver(src, Object{}) }

// DecodeObjectOver is like [DecodeObject], but reuses the memory of the object old to save
// allocations. That object must be empty or a result of either function, and must not be used
// afterwards, even if there is an error.
func DecodeObjectOver(src []byte, old Object) (Object, error) {
	if len(src) < 5 {
		return Object{}, fmt.Errorf("decoding object: too short (%d bytes): %w", len(src), ErrMalformed)
	}
	body := src[:len(src)-4]
	if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(src[len(body):]) {
		return Object{}, ErrChecksum
	}
	if src[0] < objectVersion || src[0] > objectVersionMarks {
		return Object{}, fmt.Errorf("decoding object with version %d: %w", src[0], ErrVersion)
	}
	d := decoder{src: body[1:], flags: flagsKnown}
	if src[0] >= objectVersionOnce {
		d.flags |= flagOnce
	}
	if src[0] >= objectVersionState {
		d.flags |= flagState
	}
	if s := old.State(); s != nil {
		d.oldState = s.State
	}
	o := Object{Context: d.vector(old.Context)}
	if n := d.count(siblingBytesMin); n > 0 {
		o.Siblings = remake(old.Siblings, n)
		for i := range o.Siblings {
			d.sibling(&o.Siblings[i])
		}
	}
	if src[0] >= objectVersionOnce {
		if n := d.count(len(RequestID{})); n > 0 {
			o.Spent = make([]RequestID, n)
			for i := range o.Spent {
				copy(o.Spent[i][:], d.take(uint64(len(RequestID{}))))
			}
		}
	}
	if err := d.end(); err != nil {
		return Object{}, err
	}
	if o.version() != src[0] {
		return Object{}, fmt.Errorf("%w: format version %d does not match the decoded object's fields",
			ErrMalformed, src[0])
	}
	if err := o.Check(); err != nil {
		return Object{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return o, nil
}

const (
	entryBytesMin   = 9
	siblingBytesMin = 1 + 8 + 1 + 1 + 8 + 1 + 16 + 1 + 1
	metaBytesMin    = 2
)

// decoder reads from the front of src. After the first malformed field, it sets d.bad and returns
// only zero values.
type decoder struct {
	src   []byte
	bad   bool
	flags byte // the flags that siblings may have

	oldState *State // memory to reuse for the next decoded state, or nil
}

// remake is make([]T, n), but uses the memory of old if that is large enough.
func remake[T any](old []T, n int) []T {
	if cap(old) < n {
		return make([]T, n)
	}
	clear(old[:n])
	return old[:n]
}

func (d *decoder) take(n uint64) []byte {
	if d.bad || n > uint64(len(d.src)) {
		d.bad = true
		return nil
	}
	out := d.src[:n:n]
	d.src = d.src[n:]
	return out
}

// number reads a varint in its shortest form.
func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.src)
	if d.bad || size <= 0 || (size > 1 && d.src[size-1] == 0) {
		d.bad = true
		return 0
	}
	d.src = d.src[size:]
	return n
}

// count reads the number of elements that follow. The argument least is the minimum size of an
// element in bytes. If that many elements can't fit into src, src is malformed.
func (d *decoder) count(least int) int {
	n := d.number()
	if n > uint64(len(d.src)/least) {
		d.bad = true
		return 0
	}
	return int(n)
}

func (d *decoder) fixed64() uint64 {
	if b := d.take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

func (d *decoder) text() string { return string(d.take(d.number())) }

func (d *decoder) vector(old Vector) Vector {
	n := d.count(entryBytesMin)
	if n == 0 {
		return nil
	}
	v := remake(old, n)
	for i := range v {
		v[i] = Entry{Actor(d.fixed64()), d.number()}
	}
	return v
}

func (d *decoder) sibling(s *Sibling) {
	hasState := false
	if b := d.take(1); b != nil {
		if b[0]&^d.flags != 0 {
			d.bad = true
		}
		s.Tombstone = b[0]&flagTombstone != 0
		s.Apart = b[0]&flagApart != 0
		s.Once = b[0]&flagOnce != 0
		hasState = b[0]&flagState != 0
	}
	s.Dot = Dot{Actor(d.fixed64()), d.number()}
	size := d.number()
	s.Time = HLC(d.fixed64())
	expiry := d.number()
	if size > valueSizeMax || expiry > math.MaxInt64 {
		d.bad = true
	}
	s.ValueSize = int(size)
	s.Expiry = int64(expiry)
	copy(s.Request[:], d.take(16))
	s.ContentType = d.text()
	if n := d.count(metaBytesMin); n > 0 {
		// An entry takes 32 bytes in memory and may have only 2 in src. So the slice grows with the entries
		// that are actually read, and is not allocated for the number that src claims.
		s.Meta = make([]Meta, 0, min(n, 16))
		for range n {
			m := Meta{d.text(), d.text()}
			if d.bad {
				return
			}
			s.Meta = append(s.Meta, m)
		}
	}
	if !s.Apart && size > 0 {
		s.Value = d.take(size)
	}
	if hasState {
		s.State = d.state()
	}
}

func (d *decoder) end() error {
	if d.bad || len(d.src) > 0 {
		return ErrMalformed
	}
	return nil
}
