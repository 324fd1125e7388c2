// Package textfile reads text files as editors save them: in UTF-8, or in UTF-16 with a byte-order mark.
package textfile

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of r in UTF-8, without its byte-order mark. Text that is not UTF-16 is
// passed on as it is: the caller has to check whether it is UTF-8.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, strictDecoder{unicode.BOMOverride(transform.Nop)})
}

var errCorruptUTF16 = errors.New(
	"the text is UTF-16, but has half a surrogate pair or ends in the middle of a character: save it as UTF-8")

// strictDecoder returns an error where it would replace corrupt UTF-16 with U+FFFD. That
// would silently change a key or a password.
type strictDecoder struct{ transform.Transformer }

// Transform implements transform.Transformer.
func (d strictDecoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF)
	text, replacement := dst[:nDst], []byte("\ufffd")
	isUTF8 := bytes.HasSuffix(src[:nSrc], text)
	if !isUTF8 && bytes.Count(text, replacement) > replacementsIn(src[:nSrc]) {
		return bytes.Index(text, replacement), 0, errCorruptUTF16
	}
	return nDst, nSrc, err
}

// replacementsIn counts U+FFFD in UTF-16 text of either byte order.
func replacementsIn(text []byte) (n int) {
	for unit := range slices.Chunk(text, 2) {
		if string(unit) == "\xfd\xff" || string(unit) == "\xff\xfd" {
			n++
		}
	}
	return n
}
