package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// InputBytesMax bounds a value that is read from a file or stdin. It is far above what members
// accept by default (1 MiB), and far below the memory that this process has.
const InputBytesMax = 64 << 20

// ReadValue returns the value to store. It comes from the named file if fromFile is set, and
// otherwise from rest[0], the argument after KEY, where "-" means stdin unless it follows "--".
func (s *Session) ReadValue(rest []string, file string, fromFile bool) ([]byte, error) {
	switch {
	case fromFile && len(rest) > 0:
		return nil, exit.Usagef("VALUE is given twice: as an argument and with --file")
	case fromFile:
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		return readBounded(f, file)
	case len(rest) == 0:
		return nil, exit.New(exit.Usage,
			`use "ringctl put BUCKET KEY VALUE", --file, or - for stdin`, "VALUE is missing")
	case rest[0] == "-" && !s.endsWithLiteralDash():
		return readBounded(s.In, "stdin")
	}
	return []byte(rest[0]), nil
}

// endsWithLiteralDash reports whether the last argument is a "-" that follows "--".
func (s *Session) endsWithLiteralDash() bool {
	return slices.Contains(s.Args, "--") && s.Args[len(s.Args)-1] == "-"
}

func readBounded(r io.Reader, name string) ([]byte, error) {
	value, err := io.ReadAll(io.LimitReader(r, InputBytesMax+1))
	if err != nil {
		return nil, err
	}
	if len(value) > InputBytesMax {
		return nil, exit.Usagef("value: %s has more than %d bytes, the limit of ringctl (members take 1 MiB by default)", name, InputBytesMax)
	}
	return value, nil
}

// Ask reports whether the answer to question was yes.
func (s *Session) Ask(ctx context.Context, question string) (bool, error) {
	fmt.Fprintf(s.Err, "%s [y/N] ", question)
	line, _ := bufio.NewReader(s.In).ReadString('\n') // EOF counts as no
	if ctx.Err() != nil {
		return false, exit.New(exit.Failed, "", "interrupted; nothing was changed")
	}
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes", nil
}
