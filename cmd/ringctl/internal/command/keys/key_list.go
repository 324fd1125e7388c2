package keys

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/textfile"
)

// This file parses the key list for "ringctl delete --stdin". Deleting a missing key is not an
// error, so a list in the wrong format would appear to succeed. The parser therefore rejects lines
// that "ringctl keys" would never print.

// jsonListing matches the first line of a key listing in ringctl's JSON format, even if it is
// indented or wrapped in an array.
var jsonListing = regexp.MustCompile(`^(?:[\[{]$|\[?\{ *"(?:key|key_b64|bucket|bucket_b64|bucket_type)" *:)`)

// listedKey formats a key for a list with one key per line, quoting it if necessary.
func listedKey(key string) string {
	if jsonListing.MatchString(key) || strings.HasSuffix(key, " ") {
		return strconv.Quote(key)
	}
	return printing.Name(key)
}

// keysOfInput parses the output of "ringctl keys", or of "ringctl keys --null" if isRaw is set. It
// skips empty lines.
func keysOfInput(flags *cli.KeyFlags, in io.Reader, isRaw bool) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		text, err := decodeList(in, isRaw)
		if err != nil {
			yield("", fmt.Errorf("reading stdin: %w", err))
			return
		}
		input := bufio.NewScanner(text)
		input.Buffer(nil, cli.InputBytesMax)
		if isRaw {
			input.Split(splitAtZero)
		}
		for n := 1; input.Scan(); n++ {
			if input.Err() != nil {
				break // the text may be only the beginning of a key
			}
			key := input.Text()
			if !isRaw {
				// A key that really begins with a byte-order mark would be quoted.
				key = strings.TrimPrefix(key, "\ufeff")
			}
			if key != "" && !yield(keyOfLine(flags, n, key, isRaw)) {
				return
			}
		}
		if err := input.Err(); err != nil {
			yield("", fmt.Errorf("reading stdin: %w", err))
		}
	}
}

var errLinesWithNull = errors.New(`the input has lines, but --null expects a zero byte after each key: leave out --null, or list with "ringctl keys --null"`)

// decodeList converts a UTF-16 key list to UTF-8, and passes other input through. UTF-16 is
// recognized only by its byte-order mark, because it otherwise looks like short keys separated by
// zero bytes.
func decodeList(in io.Reader, isRaw bool) (io.Reader, error) {
	b := bufio.NewReader(in)
	mark, err := b.Peek(2)
	switch {
	case err == io.EOF:
		return bytes.NewReader(mark), nil
	case err != nil:
		return nil, err
	case string(mark) != "\xff\xfe" && string(mark) != "\xfe\xff":
		return b, nil
	case !isRaw:
		return textfile.NewReader(b), nil
	}
	// With --null, a key may happen to begin with the bytes of a byte-order mark. Treat the input as
	// UTF-16 only if it also contains a UTF-16 line break.
	head, _ := b.Peek(b.Size()) // the next read returns the same error
	if bytes.Contains(head, []byte("\x00\n")) {
		return nil, errLinesWithNull
	}
	return b, nil
}

func keyOfLine(flags *cli.KeyFlags, n int, line string, isRaw bool) (string, error) {
	what := fmt.Sprintf("line %d of stdin", n)
	if isRaw {
		return flags.Name(what, line)
	}
	if line[0] != '"' {
		if fault := wrongFormat(line); fault != "" {
			return "", fmt.Errorf("%s %s; if %s is a key, quote it as in Go", what, fault, printing.Short(line))
		}
		return flags.Name(what, line)
	}
	key, err := strconv.Unquote(line)
	if err != nil || !utf8.ValidString(line) {
		return "", fmt.Errorf("%s begins with a quote, but is not quoted as in Go: %s", what, printing.Short(line))
	}
	return flags.Name(what, key)
}

// wrongFormat explains why an unquoted line is not a key, and how to fix it. It returns "" for a
// valid key.
func wrongFormat(line string) string {
	switch {
	case jsonListing.MatchString(line):
		return `is JSON: use "ringctl keys" without -o json`
	case strings.Contains(line, "\x00"):
		return `has zero bytes: add --null if it comes from "ringctl keys --null", or else save the list as UTF-8`
	case strings.Contains(line, "\t"):
		return "has a tab: list only the keys, without --values or other columns"
	case !utf8.ValidString(line):
		return "is not UTF-8: save the list as UTF-8"
	case strings.ContainsFunc(line, unicode.IsControl):
		return "has a control character: save the list as plain text, with LF or CRLF after each key"
	case strings.HasSuffix(line, " "):
		return "ends with a blank: remove it"
	}
	return ""
}

// splitAtZero is a bufio.SplitFunc for zero-terminated keys. The last key may omit its terminator,
// unless it contains a line break, which suggests line-based input.
func splitAtZero(data []byte, atEOF bool) (advance int, token []byte, _ error) {
	if i := bytes.IndexByte(data, 0); i >= 0 {
		return i + 1, data[:i], nil
	}
	switch {
	case !atEOF || len(data) == 0:
		return 0, nil, nil
	case len(bytes.Trim(data, "\r\n")) == 0: // an editor has ended the file with a line break
		return len(data), nil, nil
	case bytes.ContainsAny(data, "\r\n"):
		return 0, nil, errLinesWithNull
	}
	return len(data), data, nil
}
