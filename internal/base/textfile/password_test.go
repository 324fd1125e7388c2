package textfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadPassword(t *testing.T) {
	path := filepath.Join(t.TempDir(), "password")
	for _, test := range []struct{ text, want, says string }{
		{text: "sesame", want: "sesame"},
		{text: "\ufeffopen sesame\r\n \r\n", want: "open sesame"},
		{text: "sesame \r\n", says: "blanks"},
		{text: "\xff\xfea\x00b\x00\r\x00\n\x00", want: "ab"},
		{text: "a\x00b\x00", says: "not UTF-8"},
		{text: "\xff\xfe\x00\x00a\x00\x00\x00", says: "not UTF-8"},
		{text: "\n", says: "empty"},
		{text: "alice\nsesame\n", says: "several lines"},
		{text: "sesame\xe4", says: "not UTF-8"},
		{text: strings.Repeat("sesame", 1000), says: "more than"},
	} {
		if err := os.WriteFile(path, []byte(test.text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := ReadPassword(path)
		if got != test.want || (err != nil) != (test.says != "") {
			t.Errorf("%.20q: got %q, %v", test.text, got, err)
		} else if err != nil && (!strings.Contains(err.Error(), test.says) || strings.Contains(err.Error(), "sesame")) {
			t.Errorf("%.20q: %v", test.text, err)
		}
	}
}
