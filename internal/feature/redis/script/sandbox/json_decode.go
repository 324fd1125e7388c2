package sandbox

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	lua "github.com/yuin/gopher-lua"
)

// A jsonDecoder reads JSON as cjson does. Unlike encoding/json, it keeps bytes that are not UTF-8.
type jsonDecoder struct {
	call       Call
	settings   *jsonSettings
	text, rest string

	// These fields describe the current token.
	kind    string // the token type, as spelled in cjson's error messages
	start   int
	literal lua.LValue // nil for punctuation
}

const (
	objectBegin = "T_OBJ_BEGIN"
	objectEnd   = "T_OBJ_END"
	arrayBegin  = "T_ARR_BEGIN"
	arrayEnd    = "T_ARR_END"
	colon       = "T_COLON"
	comma       = "T_COMMA"
	quoted      = "T_STRING"
	endOfText   = "T_END"
)

var punctuation = [256]string{'{': objectBegin, '}': objectEnd, '[': arrayBegin, ']': arrayEnd, ':': colon, ',': comma}

func (s *jsonSettings) decode(c Call) int {
	c.require(c.GetTop() == 1, 1, "expected 1 argument")
	d := jsonDecoder{call: c, settings: s, text: c.text(1), rest: c.text(1)}
	d.advance()
	v := d.decode(1)
	d.skip(endOfText, "the end")
	return c.Return(v)
}

// decode reads the value that begins with the current token.
func (d *jsonDecoder) decode(depth int) lua.LValue {
	if v := d.literal; v != nil {
		d.advance()
		return v
	}
	if (d.kind == arrayBegin || d.kind == objectBegin) && depth > min(d.settings.decodeDepthMax, jsonDepthMax) {
		d.call.failf("Found too many nested data structures (%d) at character %d", depth, d.start+1)
	}
	begin := arrayBegin
	end := arrayEnd
	expected := "comma or array end"
	if d.kind == objectBegin {
		begin = objectBegin
		end = objectEnd
		expected = "comma or object end"
	}
	d.skip(begin, "value")
	table := d.call.newTable()
	for index := 1; d.kind != end; index++ {
		if index > 1 {
			d.skip(comma, expected)
		}
		var key lua.LValue = lua.LNumber(index)
		if begin == objectBegin {
			key = d.literal
			d.skip(quoted, "object key string")
			d.skip(colon, "colon")
		}
		d.call.store(table, key, d.decode(depth+1))
	}
	d.advance()
	return table
}

func (d *jsonDecoder) skip(kind, expected string) {
	if d.kind != kind {
		d.call.failf("Expected %s but found %s at character %d", expected, d.kind, d.start+1)
	}
	d.advance()
}

// advance reads the next token. If the token is malformed, d.kind is set to a description of the
// problem.
func (d *jsonDecoder) advance() {
	d.call.checkTime()
	d.rest = strings.TrimLeft(d.rest, " \t\r\n")
	d.begin("invalid token")
	switch {
	case d.rest == "":
		d.kind = endOfText
	case punctuation[d.rest[0]] != "":
		d.kind, d.rest = punctuation[d.rest[0]], d.rest[1:]
	case d.take(`"`):
		d.readString()
	case d.take("true"):
		d.kind, d.literal = "T_BOOLEAN", lua.LTrue
	case d.take("false"):
		d.kind, d.literal = "T_BOOLEAN", lua.LFalse
	case d.take("null"):
		d.kind, d.literal = "T_NULL", d.call.machine.null
	default:
		d.readNumber()
	}
}

var (
	// numberSyntax matches the numbers that C accepts. beyondJSON matches the start of those that are
	// not valid JSON.
	numberSyntax = regexp.MustCompile(`^(?i)[+-]?(?:inf(?:inity)?|nan|0x(?:[\da-f]+\.?[\da-f]*|\.[\da-f]+)(?:p[+-]?\d+)?|(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)`)
	beyondJSON   = regexp.MustCompile(`^(?i)(?:\+|-?(?:0[x\d]|inf|nan))`)
)

func (d *jsonDecoder) readNumber() {
	word := d.rest
	if end := strings.IndexAny(word, ",]}"); end >= 0 {
		word = word[:end] // a regular expression is much slower on a long text
	}
	isLenient := d.settings.decodeInvalid == on
	first := d.rest[0]
	beginsLikeJSON := first == '-' || ('0' <= first && first <= '9')
	if !beginsLikeJSON && (!isLenient || !beyondJSON.MatchString(word)) {
		return
	}
	d.kind = "invalid number"
	word = numberSyntax.FindString(word)
	if word == "" || (!isLenient && beyondJSON.MatchString(d.rest)) {
		return
	}
	f, ok := ToNumber(lua.LString(word))
	if !ok {
		f = math.NaN() // Go can't parse a signed NaN
	}
	d.kind = "T_NUMBER"
	d.literal = lua.LNumber(f)
	d.rest = d.rest[len(word):]
}

func (d *jsonDecoder) begin(kind string) {
	d.kind = kind
	d.start = len(d.text) - len(d.rest)
	d.literal = nil
}

func (d *jsonDecoder) take(prefix string) (found bool) {
	d.rest, found = strings.CutPrefix(d.rest, prefix)
	return found
}

func (d *jsonDecoder) readString() {
	out := meteredBuilder{call: d.call}
	for !d.take(`"`) {
		switch plain := strings.IndexAny(d.rest, `"\`); {
		case plain < 0:
			d.rest = ""
			d.begin("unexpected end of string")
			return
		case plain > 0:
			out.add(d.rest[:plain])
			d.rest = d.rest[plain:]
		default:
			r, rest, problem := cutEscape(d.rest)
			if problem != "" {
				d.begin(problem)
				return
			}
			out.add(string(r))
			d.rest = rest
		}
	}
	d.kind = quoted
	d.literal = out.result()
}

// cutEscape reads the escape at the start of text.
func cutEscape(text string) (r rune, rest, problem string) {
	if !strings.HasPrefix(text, `\u`) {
		if len(text) < 2 || !strings.Contains(jsonEscapes, text[1:2]) {
			return 0, "", "invalid escape code"
		}
		return rune(jsonSpecials[strings.IndexByte(jsonEscapes, text[1])]), text[2:], ""
	}
	r, rest, ok := cutCodeUnit(text)
	if utf16.IsSurrogate(r) {
		var low rune
		low, rest, _ = cutCodeUnit(rest)
		r = utf16.DecodeRune(r, low)
		ok = r != utf8.RuneError
	}
	if !ok {
		return 0, "", "invalid unicode escape code"
	}
	return r, rest, ""
}

func cutCodeUnit(text string) (unit rune, rest string, ok bool) {
	digits, ok := strings.CutPrefix(text, `\u`)
	if !ok || len(digits) < 4 {
		return 0, "", false
	}
	n, err := strconv.ParseUint(digits[:4], 16, 16)
	return rune(n), digits[4:], err == nil
}
