package printing

import (
	"regexp"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"
)

var (
	// label matches what stands before the text in a line such as "  --ttl duration   lifetime of the value".
	label = regexp.MustCompile(`^ *\S.*?  +`)
	// word matches a word with the blanks before it.
	word = regexp.MustCompile(` *[^ ]+`)
	// shellWord does the same for a command line, in which quotes hold words together, and a flag stays with its value.
	shellWord = regexp.MustCompile(` *(--\S+ )?("[^"]*"|'[^']*'|[^ ])+`)
)

// widthOf returns how many columns of a terminal s takes.
func widthOf(s string) int { return text.StringWidth(s) }

// Wrap breaks the lines of s that are wider than width between their words. The rest of a line stands below its text if
// the line begins with a label, and is indented otherwise. A word is never cut, so that it can be copied.
func Wrap(s string, width int) string {
	lines := strings.Split(s, "\n")
	for i, line := range lines {
		indent, ok := textColumn(line, width)
		if !ok {
			indent += 2
		}
		lines[i] = strings.Join(breakLine(line, width, strings.Repeat(" ", indent), ""), "\n")
	}
	return strings.Join(lines, "\n")
}

// Reflow is like Wrap for a text whose paragraphs are broken into lines already. From a line that is too wide, it fills the
// rest of the paragraph anew.
func Reflow(s string, width int) string {
	var out []string
	for lines := strings.Split(s, "\n"); len(lines) > 0; {
		line := lines[0]
		indent, labeled := textColumn(line, width)
		goesOn := func(next string) bool { return next != "" && indentOf(next) == indent && (labeled || indent == 0) }
		for lines = lines[1:]; widthOf(line) > width && len(lines) > 0 && goesOn(lines[0]); lines = lines[1:] {
			line += " " + lines[0][indent:]
		}
		out = append(out, breakLine(line, width, strings.Repeat(" ", indent), "")...)
	}
	return strings.Join(out, "\n")
}

// WrapCommands is like Wrap for lines of a shell, which still work if they are copied.
func WrapCommands(s string, width int) string {
	var out []string
	for line := range strings.SplitSeq(s, "\n") {
		indent := strings.Repeat(" ", indentOf(line))
		if strings.HasPrefix(line, indent+"#") {
			out = append(out, breakLine(line, width, indent+"# ", "")...)
			continue
		}
		command, comment, ok := strings.Cut(line, "  # ")
		if ok && widthOf(line) > width {
			out, line = append(out, breakLine(indent+"# "+comment, width, indent+"# ", "")...), strings.TrimRight(command, " ")
		}
		out = append(out, breakLine(line, width, indent+"    ", ` \`)...)
	}
	return strings.Join(out, "\n")
}

// textColumn returns where the text of a line begins, and whether a label stands before it.
func textColumn(line string, width int) (column int, labeled bool) {
	if n := widthOf(label.FindString(line)); n > 0 && n <= width*3/5 {
		return n, true
	}
	return indentOf(line), false
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// breakLine breaks a line between its words. Further lines begin with indent. With an end, the line is a shell's, and all
// lines but the last get that end.
func breakLine(line string, width int, indent, end string) (out []string) {
	if widthOf(line) <= width {
		return []string{line}
	}
	words := word
	if end != "" {
		words = shellWord
	}
	filled := ""
	for _, w := range words.FindAllString(line, -1) {
		if filled != "" && widthOf(filled+w+end) > width {
			out = append(out, filled+end)
			filled, w = indent, strings.TrimLeft(w, " ")
			if widthOf(filled+w) > width && strings.TrimSpace(indent) == "" {
				filled = "" // the word needs the room
			}
		}
		filled += w
	}
	return append(out, filled)
}
