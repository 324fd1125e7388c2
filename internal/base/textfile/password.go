package textfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"
)

// passwordFileBytesMax is the maximum size of a password file. It is several times the longest
// password that members accept.
const passwordFileBytesMax = 4 << 10

// ReadPassword returns the password in a file, which must have one line of text. Blank lines are
// ignored. Whitespace around the password is rejected, because it is unclear whether it is part of
// the password. Errors never quote the file's contents.
func ReadPassword(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	password, err := readPassword(f)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return password, nil
}

func readPassword(r io.Reader) (string, error) {
	text, err := io.ReadAll(io.LimitReader(NewReader(r), passwordFileBytesMax+1))
	password := strings.TrimSpace(string(text))
	lines := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\r' || r == '\n' })
	switch {
	case err != nil:
		return "", err
	case len(text) > passwordFileBytesMax:
		return "", fmt.Errorf("the password file has more than %d bytes: it must hold only the password",
			passwordFileBytesMax)
	case password == "":
		return "", errors.New("the password file is empty: write the password into it")
	case strings.ContainsAny(password, "\r\n"):
		return "", errors.New("the password file has several lines: it must hold only the password")
	case !slices.Contains(lines, password):
		return "", errors.New("the password has blanks before or after it: remove them")
	case !utf8.ValidString(password), strings.Contains(password, "\x00"): // as in UTF-16 without a byte-order mark
		return "", errors.New("the password file is not UTF-8: save it as UTF-8")
	}
	return password, nil
}
