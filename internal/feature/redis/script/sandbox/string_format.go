package sandbox

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/format/resp"
)

// A formatDirective is a parsed printf-style directive of string.format, such as %-5.2f.
type formatDirective struct {
	flags, width string
	precision    string // includes the leading dot
	verb         string
}

var directiveSyntax = regexp.MustCompile(`(?s)^([-+ #0]{0,5})(\d{0,2})(\.\d{0,2})?(.?)`)

var luaQuoting = strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", "\\\n", "\r", `\r`, "\x00", `\000`)

func format(c Call) int {
	out := meteredBuilder{call: c}
	for template, argument := c.text(1), 1; ; {
		plain, rest, found := strings.Cut(template, "%")
		out.add(plain)
		if !found {
			return c.Return(out.result())
		}
		parts := directiveSyntax.FindStringSubmatch(rest)
		template = rest[len(parts[0]):]
		if parts[0] == "%" {
			out.add("%")
			continue
		}
		argument++
		c.require(argument <= c.GetTop(), argument, "no value")
		out.add(formatDirective{parts[1], parts[2], parts[3], parts[4]}.apply(c, argument))
	}
}

func (d formatDirective) apply(c Call, i int) string {
	switch d.verb {
	case "d", "i":
		return d.print("d", Truncate(c.number(i)))
	case "o", "u", "x", "X":
		return d.print(strings.Replace(d.verb, "u", "d", 1), uint64(Truncate(c.number(i))))
	case "e", "E", "f", "g", "G":
		if !isFinite(c.number(i)) {
			return d.pad(resp.FormatDouble(c.number(i)))
		}
		d.precision = cmp.Or(d.precision, ".6")
		return d.print(d.verb, c.number(i))
	case "c":
		return d.pad(string([]byte{byte(c.integer(i))}))
	case "q":
		c.Allocate(len(`\000`) * len(c.text(i)))
		return `"` + luaQuoting.Replace(c.text(i)) + `"`
	case "s":
		text := c.text(i)
		if d.precision != "" {
			length, _ := strconv.Atoi(d.precision[1:]) // no digits mean 0
			text = text[:min(len(text), length)]
		}
		return d.pad(text)
	}
	c.failf("invalid option '%%%s' to 'format'", d.verb)
	return ""
}

func (d formatDirective) print(verb string, number any) string {
	return fmt.Sprintf("%"+d.flags+d.width+d.precision+verb, number)
}

// pad pads text with spaces to the directive's width. It measures the width in bytes, whereas
// package fmt would count runes.
func (d formatDirective) pad(text string) string {
	width, _ := strconv.Atoi(d.width) // no digits mean 0
	padding := strings.Repeat(" ", max(0, width-len(text)))
	if strings.Contains(d.flags, "-") {
		return text + padding
	}
	return padding + text
}
