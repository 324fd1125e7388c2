package pattern

import "strings"

// charClass is the part of a pattern that stands for one byte, such as x, ., %d or [^a-z].
type charClass string

// cutClass splits the remaining pattern after its first character class. If the class is malformed,
// it fails the match.
func (m *Matcher) cutClass(rest string) (charClass, string) {
	length := 1
	switch rest[0] {
	case '%':
		if length = 2; len(rest) < length {
			m.fail("malformed pattern (ends with '%')")
			return "", ""
		}
	case '[':
		if length = setLength(rest); len(rest) < length {
			m.fail("malformed pattern (missing ']')")
			return "", ""
		}
	}
	return charClass(rest[:length]), rest[length:]
}

// setLength returns the length of the "[...]" set that starts the remaining pattern. If the closing
// bracket is missing, the result exceeds len(rest).
func setLength(rest string) int {
	first := 1 // a ']' in this position is literal
	if strings.HasPrefix(rest, "[^") {
		first++
	}
	i := first
	for ; i < len(rest) && (i == first || rest[i] != ']'); i++ {
		if rest[i] == '%' {
			i++
		}
	}
	return i + 1
}

func (c charClass) has(b byte) bool {
	switch c[0] {
	case '.':
		return true
	case '%':
		return escapeHas(c[1], b)
	case '[':
		elements, negated := strings.CutPrefix(string(c[1:len(c)-1]), "^")
		return setHas(elements, b) != negated
	}
	return c[0] == b
}

func setHas(elements string, b byte) (found bool) {
	for elements != "" && !found {
		switch {
		case len(elements) > 1 && elements[0] == '%':
			found, elements = escapeHas(elements[1], b), elements[2:]
		case len(elements) > 2 && elements[1] == '-':
			found, elements = elements[0] <= b && b <= elements[2], elements[3:]
		default:
			found, elements = elements[0] == b, elements[1:]
		}
	}
	return found
}

// escapeHas reports whether the escape %name, such as %d, matches b.
func escapeHas(name, b byte) bool {
	switch {
	case isLower(name) && named[name] != nil:
		return named[name](b)
	case isUpper(name) && named[name-'A'+'a'] != nil:
		return !named[name-'A'+'a'](b)
	}
	return name == b
}

var named = [...]func(byte) bool{
	'a': isLetter,
	'c': func(b byte) bool { return b < ' ' || b == 0x7f },
	'd': isDigit,
	'l': isLower,
	'p': func(b byte) bool { return '!' <= b && b <= '~' && !isLetter(b) && !isDigit(b) },
	's': func(b byte) bool { return b == ' ' || ('\t' <= b && b <= '\r') },
	'u': isUpper,
	'w': func(b byte) bool { return isLetter(b) || isDigit(b) },
	'x': func(b byte) bool { return isDigit(b) || ('a' <= b && b <= 'f') || ('A' <= b && b <= 'F') },
	'z': func(b byte) bool { return b == 0 },
}

func isDigit(b byte) bool  { return '0' <= b && b <= '9' }
func isLower(b byte) bool  { return 'a' <= b && b <= 'z' }
func isUpper(b byte) bool  { return 'A' <= b && b <= 'Z' }
func isLetter(b byte) bool { return isLower(b) || isUpper(b) }
