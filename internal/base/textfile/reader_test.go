package textfile

import (
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

// encoded returns text in UTF-16, behind the units in before.
func encoded(t *testing.T, order binary.AppendByteOrder, text string, before ...uint16) string {
	t.Helper()
	var out []byte
	for _, unit := range append(before, utf16.Encode([]rune(text))...) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

func read(text string) (string, error) {
	out, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(text))))
	return string(out), err
}

func TestReader(t *testing.T) {
	const mark = 0xfeff
	long := strings.Repeat("zone: Zürich 😀 \ufffd\r\n", 1000)
	for name, saved := range map[string]string{
		"UTF-8":                        long,
		"UTF-8 with a byte-order mark": "\ufeff" + long,
		"UTF-16 as Windows saves it":   encoded(t, binary.LittleEndian, long, mark),
		"big-endian UTF-16":            encoded(t, binary.BigEndian, long, mark),
	} {
		if got, err := read(saved); err != nil || got != long {
			t.Errorf("%s: %d bytes of %d, %v", name, len(got), len(long), err)
		}
		if got, err := io.ReadAll(NewReader(strings.NewReader(saved))); err != nil || string(got) != long {
			t.Errorf("%s, in large reads: %d bytes of %d, %v", name, len(got), len(long), err)
		}
	}
	for _, short := range []string{"", "a", "[]", "\xff", "\x00", "Z\xfcrich"} {
		if got, err := read(short); err != nil || got != short {
			t.Errorf("%q is read as %q, %v", short, got, err)
		}
	}
}

func TestReaderRefuses(t *testing.T) {
	for saved, says := range map[string]string{
		encoded(t, binary.LittleEndian, "a", 0xfeff) + "b":             "middle of a character",
		encoded(t, binary.LittleEndian, "a", 0xfeff, 0xd83d):           "surrogate",
		encoded(t, binary.LittleEndian, "", 0xfeff, 'a', 0xd83d):       "surrogate",
		encoded(t, binary.BigEndian, "", 0xfeff, 0xdc00, 0xd83d, 0x20): "surrogate",
	} {
		if got, err := read(saved); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q is read as %q, %v; want an error with %q", saved, got, err, says)
		}
	}
}
