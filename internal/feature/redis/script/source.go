package script

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/script/sandbox"
	"github.com/ringd/ringd/internal/format/resp"
)

// Digest returns the hexadecimal SHA-1 of source, which identifies the script in EVALSHA.
func Digest(source string) string {
	sum := sha1.Sum([]byte(source))
	return hex.EncodeToString(sum[:])
}

// A compiledScript is a script that is ready to run.
type compiledScript struct {
	program    *sandbox.Program
	digest     string
	hasShebang bool
	noWrites   bool
}

func compile(source string) (*compiledScript, error) {
	code := &compiledScript{digest: Digest(source), hasShebang: strings.HasPrefix(source, "#!")}
	if code.hasShebang {
		end := strings.IndexByte(source, '\n')
		if end < 0 {
			return nil, command.Refusal("ERR Invalid script shebang")
		}
		if err := code.readShebang(source[:end]); err != nil {
			return nil, err
		}
		source = source[end:] // keep the newline, so that line numbers in errors stay correct
	}
	var err error
	code.program, err = sandbox.Compile(source)
	if err != nil {
		text := "ERR Error compiling script (new function): " + err.Error()
		return nil, cmp.Or[error](asOwn(text), command.Refusal(text))
	}
	return code, nil
}

func (c *compiledScript) readShebang(line string) error {
	words, err := resp.SplitWords(line)
	switch {
	case err != nil:
		return command.Refusal("ERR Invalid engine in script shebang")
	case words[0] != "#!lua":
		return command.Refusal("ERR Unexpected engine in script shebang: " + words[0])
	}
	for _, option := range words[1:] {
		flags, ok := strings.CutPrefix(option, "flags=")
		if !ok {
			return command.Refusal("ERR Unknown lua shebang option: " + option)
		}
		if flags == "" {
			continue
		}
		for name := range strings.SplitSeq(flags, ",") {
			switch name {
			case "no-writes":
				c.noWrites = true
			case "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys": // accepted, but irrelevant to ringd
			default:
				return command.Refusal("ERR Unexpected flag in script shebang: " + name)
			}
		}
	}
	return nil
}
