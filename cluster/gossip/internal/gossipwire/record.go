package gossipwire

import (
	"fmt"
	"io"
)

// msgpackMap is a memberlist struct decoded from MessagePack: a map of up to 15 field names to
// their values. Memberlist's own decoder also accepts nested values and extensions, and trusts
// their declared lengths. Valid messages contain neither, so readRecord rejects them.
type msgpackMap map[string]msgpackValue

// msgpackValue is a number or a byte string. Nil and booleans are read as the zero value.
type msgpackValue struct {
	number uint64
	bytes  []byte
}

// readRecord reads one MessagePack map from r, without reading past its end.
func readRecord(r io.Reader) (msgpackMap, error) {
	format, err := readNumber(r, 1)
	if err != nil {
		return nil, err
	}
	if format&0xf0 != 0x80 { // fixmap
		return nil, fmt.Errorf("decoding gossip message: a record begins with %#x, not with a MessagePack fixmap",
			format)
	}
	out := make(msgpackMap)
	for range format & 0x0f {
		name, err := readValue(r)
		if err != nil {
			return nil, err
		}
		out[string(name.bytes)], err = readValue(r)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// readValue reads one value. The comments give the names of the formats in MessagePack's specification.
func readValue(r io.Reader) (v msgpackValue, err error) {
	format, err := readNumber(r, 1)
	switch {
	case err != nil:
	case format <= 0x7f: // positive fixint
		v.number = format
	case format == 0xc0, format == 0xc2, format == 0xc3: // nil, false, true
	case format >= 0xcc && format <= 0xd3: // uint 8 to 64, int 8 to 64
		v.number, err = readNumber(r, 1<<(format&3))
	case format&0xe0 == 0xa0: // fixstr
		v.bytes, err = readBytes(r, format&0x1f)
	case format >= 0xd9 && format <= 0xdb: // str 8 to 32
		v.bytes, err = readSized(r, 1<<(format-0xd9))
	default:
		err = fmt.Errorf("decoding gossip message: a value begins with %#x, an unsupported MessagePack format", format)
	}
	return v, err
}

// readNumber reads a big-endian unsigned integer of the given width in bytes.
func readNumber(r io.Reader, width int) (n uint64, err error) {
	digits := make([]byte, width)
	_, err = io.ReadFull(r, digits)
	for _, d := range digits {
		n = n<<8 | uint64(d)
	}
	return n, err
}

// readSized reads a length-prefixed byte string. width is the size of the prefix in bytes.
func readSized(r io.Reader, width int) ([]byte, error) {
	n, err := readNumber(r, width)
	if err != nil {
		return nil, err
	}
	return readBytes(r, n)
}

// readBytes reads n bytes. It allocates memory as the bytes come in.
func readBytes(r io.Reader, n uint64) ([]byte, error) {
	if n > streamBytesMax {
		return nil, fmt.Errorf("gossip message announces %d bytes, and the limit is %d", n, streamBytesMax)
	}
	b, err := io.ReadAll(io.LimitReader(r, int64(n)))
	if err == nil && uint64(len(b)) < n {
		err = io.ErrUnexpectedEOF
	}
	return b, err
}
