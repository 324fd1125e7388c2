package http

// jsonStats holds measures of how costly a JSON text is to parse.
type jsonStats struct {
	// decoded is the approximate number of JSON values in the text. It excludes those inside the fields
	// "value" and "json", which are kept as raw bytes and not decoded.
	decoded int
	// depth is the deepest nesting of objects and arrays, and digits is the length of the longest number.
	depth, digits int
}

// measureJSON returns statistics about a JSON text, which may be malformed.
func measureJSON(text []byte) (shape jsonStats) {
	var (
		name          []byte // the last string since a comma or a bracket
		depth, digits int
		keptAt        int // nesting depth of the enclosing "value" or "json" field, or 0
	)
	for i := 0; i < len(text); i++ {
		switch c := text[i]; c {
		case '"':
			length := stringLength(text[i+1:])
			name = text[i+1 : i+1+length]
			i += 1 + length
		case '{', '[', ',':
			digits = 0
			if c != ',' {
				depth++
				shape.depth = max(shape.depth, depth)
				if keptAt == 0 && (string(name) == "value" || string(name) == "json") {
					keptAt = depth
				}
			}
			name = nil
			if keptAt == 0 {
				shape.decoded++
			}
		case '}', ']':
			depth--
			if depth < keptAt {
				keptAt = 0
			}
		case '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
			digits++
			shape.digits = max(shape.digits, digits)
		}
	}
	return shape
}

// stringLength returns how many bytes come before the quote that ends a string.
func stringLength(text []byte) int {
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			return i
		case '\\':
			i++
		}
	}
	return len(text)
}
