package lines

import "bytes"

// This file takes apart JSON that json.Valid has accepted. The package encoding/json would check each part again, at
// every level, and that was most of the time that an import took at the client.

// skipSpace returns src without the white space at its beginning.
func skipSpace(src []byte) []byte {
	for len(src) > 0 && isSpace(src[0]) {
		src = src[1:]
	}
	return src
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

// cutValue splits src after the value with which it begins.
func cutValue(src []byte) (value, rest []byte) {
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

// stringLen returns the length of the string with which src begins, with both quotes.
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

// compact returns a copy of src without the white space outside of strings.
func compact(src []byte) []byte {
	out := make([]byte, 0, len(src))
	for src = skipSpace(src); len(src) > 0; {
		n := 1
		if src[0] == '"' {
			n = stringLen(src)
		}
		out, src = append(out, src[:n]...), skipSpace(src[n:])
	}
	return out
}
