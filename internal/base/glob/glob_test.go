package glob

import (
	"strings"
	"testing"
)

func TestMatch(t *testing.T) {
	for _, c := range []struct{ pattern, prefix, fit, misfit string }{
		{"news", "news", "news", "new newss"},
		{"a*b*c", "a", "abc abbcbc a\xffb\x00c", "ab acb abcb"},
		{"a?c", "a", "abc a?c", "ac abbc"},
		{"[ab]x", "", "ax bx", "cx x"},
		{"[^a-c]", "", "d ^", "a b c dd"},
		{"[c-a]", "", "b", "d -"},
		{`[\]]`, "", "]", `\`},
		{"x[ab", "x", "xa", "x[ab x"},
		{`a\*b*`, "a*b", "a*b a*bc", "axb"},
		{`a\`, `a\`, `a\`, "a"},
		{strings.Repeat("a*", 50) + "b", "a", strings.Repeat("a", 200) + "b", strings.Repeat("a", 200)},
	} {
		for want, texts := range map[bool]string{true: c.fit, false: c.misfit} {
			for text := range strings.FieldsSeq(texts) {
				if Match(c.pattern, text) != want {
					t.Errorf("Match(%q, %q) is %t", c.pattern, text, !want)
				}
			}
		}
		if prefix, _ := CutPrefix(c.pattern); prefix != c.prefix {
			t.Errorf("the prefix of %q is %q, want %q", c.pattern, prefix, c.prefix)
		}
	}
}
