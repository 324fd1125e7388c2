// Package jsonscan splits valid JSON into its values, finds duplicate fields, and keeps unknown ones.
// Its functions may panic on input that encoding/json has not accepted. They are faster than
// encoding/json/jsontext, because they don't revalidate each value at every level of nesting. Unlike its
// check for duplicates, CheckFields also leaves alone what is inside a user's value.
package jsonscan

import "bytes"

// SkipSpace returns src without the white space at its beginning.
func SkipSpace(src []byte) []byte {
	for len(src) > 0 && isSpace(src[0]) {
		src = src[1:]
	}
	return src
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

// CutValue returns the JSON value at the start of src, and the bytes after it.
func CutValue(src []byte) (value, rest []byte) {
	depth, i := 0, 0
	for ; i < len(src); i++ {
		c := src[i]
		if depth == 0 && (c == ',' || c == ':' || c == '}' || c == ']' || isSpace(c)) {
			break
		}
		switch c {
		case '"':
			i += stringLen(src[i:]) - 1
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
	}
	return src[:i:i], src[i:]
}

// stringLen returns the length of the JSON string at the start of src, including both quotes.
func stringLen(src []byte) int {
	for end := 1; ; end++ {
		end += bytes.IndexByte(src[end:], '"')
		backslashes := 0
		for src[end-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return end + 1
		}
	}
}

// Compact returns a copy of src without the white space outside of strings.
func Compact(src []byte) []byte {
	out := make([]byte, 0, len(src))
	for src = SkipSpace(src); len(src) > 0; {
		n := 1
		if src[0] == '"' {
			n = stringLen(src)
		}
		out, src = append(out, src[:n]...), SkipSpace(src[n:])
	}
	return out
}
