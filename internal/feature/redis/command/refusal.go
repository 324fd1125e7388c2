package command

import (
	"fmt"
	"strings"

	"github.com/ringd/ringd/internal/format/resp"
)

// A Refusal is an error that a client gets as the reply to a command that changed nothing. It
// begins with a code such as ERR.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Reply returns the refusal as a reply.
func (r Refusal) Reply() resp.Reply { return resp.Error(string(r)) }

// An OwnRefusal is an error specific to ringd, such as an exceeded size limit. Clients assume that
// a command in a MULTI or a script succeeds whenever it would in Redis. To avoid a partial result,
// an OwnRefusal therefore aborts the whole execution, whereas a [Refusal] fails only one command.
type OwnRefusal string

func (r OwnRefusal) Error() string { return string(r) }

// Reply returns r as an error reply. It is for commands outside MULTI and scripts.
func (r OwnRefusal) Reply() resp.Reply { return resp.Error(string(r)) }

// These Redis errors are exported for commands that other packages implement.
const (
	ErrSyntax     Refusal = "ERR syntax error"
	ErrNotInteger Refusal = "ERR value is not an integer or out of range"
	ErrDatabase   Refusal = "ERR DB index is out of range"
	ErrNoScript   Refusal = "NOSCRIPT No matching script. Please use EVAL."
)

const (
	errWrongType     Refusal = "WRONGTYPE Operation against a key holding the wrong kind of value"
	errNotFloat      Refusal = "ERR value is not a valid float"
	errNoKey         Refusal = "ERR no such key"
	errSameKey       Refusal = "ERR source and destination objects are the same"
	errNegative      Refusal = "ERR value is out of range, must be positive"
	errNegativeLimit Refusal = "ERR LIMIT can't be negative"
	errNoKeyCount    Refusal = "ERR numkeys should be greater than 0"
	errTooFewKeys    Refusal = "ERR Number of keys can't be greater than number of args"
)

func refusalf(format string, args ...any) Refusal { return Refusal(fmt.Sprintf(format, args...)) }

// UnknownSubcommand returns Redis' error reply for an unknown subcommand, such as CLIENT FOO.
func UnknownSubcommand(args []string) resp.Reply {
	return resp.Errorf("ERR unknown subcommand '%s'. Try %s HELP.",
		excerpt(args[1], quotedBytesMax), strings.ToUpper(args[0]))
}

// WrongArity returns the reply to a command with too many or too few arguments.
func WrongArity(name string) resp.Reply { return errArity(name).Reply() }

func errArity(name string) Refusal {
	return refusalf("ERR wrong number of arguments for '%s' command", name)
}

// quotedBytesMax bounds how much of a client's arguments an error message quotes.
const quotedBytesMax = 128

// excerpt truncates a client's argument to bytesMax bytes, for use in an error message. Like a C
// string, the result also ends at the first zero byte.
func excerpt(word string, bytesMax int) string {
	word, _, _ = strings.Cut(word[:min(len(word), bytesMax)], "\x00")
	return word
}

// quoted truncates name to quotedBytesMax bytes, for use in an error message.
func quoted(name string) string { return excerpt(name, quotedBytesMax) }

func errUnknown(args []string) Refusal {
	var quoted strings.Builder
	for _, arg := range args[1:] {
		if quoted.Len() >= quotedBytesMax {
			break
		}
		quoted.WriteString("'" + excerpt(arg, quotedBytesMax-quoted.Len()) + "' ")
	}
	return refusalf("ERR unknown command '%s', with args beginning with: %s", excerpt(args[0], quotedBytesMax), &quoted)
}
