// Package sortkey joins byte strings into one key that can be taken apart again. Joined keys sort by their
// first string, then by the second, and so on.
package sortkey

import (
	"bytes"
	"errors"
	"strings"
)

// ErrPart says that bytes do not begin with a complete part.
var ErrPart = errors.New("sortkey: key part is truncated or wrongly escaped")

// Within a key part, the byte 0x00 is escaped as 0x00 0xff, and the part is terminated by 0x00
// 0x01. So encoded parts sort in the same order as the raw bytes, with a prefix before any longer
// part.
const (
	escape     = 0x00
	escapedNul = 0xff
	partEnd    = 0x01
)

// Append appends one part to dst.
func Append(dst, part []byte) []byte { return append(AppendPrefix(dst, part), escape, partEnd) }

// AppendPrefix is like Append, but omits the terminator. The result is therefore a prefix of the
// encoding of every part that starts with the given bytes.
func AppendPrefix(dst, prefix []byte) []byte {
	for {
		i := bytes.IndexByte(prefix, escape)
		if i < 0 {
			return append(dst, prefix...)
		}
		dst = append(dst, prefix[:i]...)
		dst = append(dst, escape, escapedNul)
		prefix = prefix[i+1:]
	}
}

// Cut returns the first part of src and the rest. Appending to the part does not change src. The error is
// ErrPart.
func Cut(src []byte) (part, rest []byte, err error) {
	i := bytes.IndexByte(src, escape)
	if i >= 0 && i+1 < len(src) && src[i+1] == partEnd {
		return src[:i:i], src[i+2:], nil // nothing escaped: no copy
	}
	for {
		i := bytes.IndexByte(src, escape)
		if i < 0 || i+1 >= len(src) {
			return nil, nil, ErrPart
		}
		part = append(part, src[:i]...)
		switch src[i+1] {
		case partEnd:
			return part, src[i+2:], nil
		case escapedNul:
			part = append(part, 0)
		default:
			return nil, nil, ErrPart
		}
		src = src[i+2:]
	}
}

// CutString is like Cut, for a string.
func CutString(src string) (part, rest string, err error) {
	i := strings.IndexByte(src, escape)
	if i >= 0 && i+1 < len(src) && src[i+1] == partEnd {
		return src[:i], src[i+2:], nil // nothing escaped: no copy
	}
	unescaped, after, err := Cut([]byte(src))
	return string(unescaped), string(after), err
}
