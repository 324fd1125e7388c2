package pipewire

import (
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/durationpb"
)

// decodeEach calls decode for each element of a frame. It returns an error if the frame is malformed or decode fails.
func decodeEach(frame []byte, decode func(element []byte) error) error {
	for len(frame) > 0 {
		number, kind, n := protowire.ConsumeTag(frame)
		if n < 0 {
			return protowire.ParseError(n)
		}
		frame = frame[n:]
		if n = protowire.ConsumeFieldValue(number, kind, frame); n < 0 {
			return protowire.ParseError(n)
		}
		if number == elementField && kind == protowire.BytesType {
			element, _ := protowire.ConsumeBytes(frame)
			if err := decode(element); err != nil {
				return err
			}
		}
		frame = frame[n:]
	}
	return nil
}

// decoder decodes the requests or responses of one frame that are plain: simple enough to bypass the protobuf library.
type decoder struct {
	// bucketType and contentType are the texts that were decoded last. The next element often has the same texts, and
	// then reuses these strings.
	bucketType, contentType string
}

// copyTogether replaces each slice by a copy. The copies share one allocation.
func copyTogether(all ...*[]byte) {
	size := 0
	for _, b := range all {
		size += len(*b)
	}
	free := make([]byte, size)
	for _, b := range all {
		if n := copy(free, *b); n > 0 {
			*b, free = free[:n:n], free[n:]
		} else {
			*b = nil
		}
	}
}

// fields reads the fields of one encoded message. After each call of next, the caller must read the field's value with
// one of the other methods.
type fields struct {
	rest   []byte
	number protowire.Number
	kind   protowire.Type
	// isOdd is set if the message is malformed or needs the protobuf library. The caller then discards all that it has read.
	isOdd bool
}

// next reads the tag of the next field, and reports whether there is one.
func (f *fields) next() bool {
	if f.isOdd || len(f.rest) == 0 {
		return false
	}
	var n int
	f.number, f.kind, n = protowire.ConsumeTag(f.rest)
	f.skip(n, f.kind)
	return !f.isOdd
}

// skip advances by n bytes, which the caller has read as the given wire type. It sets isOdd if the field has another
// type, or if n is negative, which is how protowire reports an error.
func (f *fields) skip(n int, kind protowire.Type) {
	if n < 0 || kind != f.kind {
		f.isOdd = true
		return
	}
	f.rest = f.rest[n:]
}

// leave finishes reading a nested message. It reports whether the outer message f can still be decoded by hand.
func (f *fields) leave(nested *fields) bool {
	f.isOdd = f.isOdd || nested.isOdd
	return !f.isOdd
}

func (f *fields) varint() uint64 {
	v, n := protowire.ConsumeVarint(f.rest)
	f.skip(n, protowire.VarintType)
	return v
}

func (f *fields) bytes() []byte {
	b, n := protowire.ConsumeBytes(f.rest)
	f.skip(n, protowire.BytesType)
	return b
}

// text reads a string field, and stores it in *last. If *last already holds the same text, that string is reused, which
// saves an allocation.
func (f *fields) text(last *string) string {
	if b := f.bytes(); !utf8.Valid(b) {
		f.isOdd = true
	} else if string(b) != *last {
		*last = string(b)
	}
	return *last
}

func (f *fields) duration(d *durationpb.Duration) *durationpb.Duration {
	nested := fields{rest: f.bytes()}
	for nested.next() {
		switch nested.number {
		case 1:
			d.Seconds = int64(nested.varint())
		case 2:
			d.Nanos = int32(nested.varint())
		default:
			nested.isOdd = true
		}
	}
	f.leave(&nested)
	return d
}
