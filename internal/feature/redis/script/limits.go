package script

import (
	"regexp"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// Limits bounds the time and memory that one script may use.
type Limits struct {
	// Time is how long a script may run, excluding its commands, which count against the
	// execution's deadline. Clients commonly give up after three to five seconds, and a script may have to
	// run more than once, so the default is one second.
	Time time.Duration
	// SourceBytes is the maximum length of a script's source. The default of 256 KiB is several times
	// the size of the longest scripts in common client libraries.
	SourceBytes int
	// MemoryBytes is the memory that a script may hold, including its buffered writes and pub/sub
	// messages. The default is 128 MiB.
	MemoryBytes int
}

// DefaultLimits returns the limits of a member.
func DefaultLimits() Limits {
	return Limits{Time: time.Second, SourceBytes: 256 << 10, MemoryBytes: 128 << 20}
}

func errLimit(limit string) command.OwnRefusal {
	return command.OwnRefusal(resp.ScriptStopped + " and has changed nothing: it exceeded the limit of " + limit)
}

// ownErrors matches script errors caused by limitations of ringd that Redis may not have. They must
// be recognized by text, because some come from gopher-lua, and because a script can catch and
// re-raise any of them.
var ownErrors = regexp.MustCompile(`stack overflow( script:|$)|registry overflow|ringd does not support|` +
	`nonexistent global variable '(coroutine|load|loadstring)'|` +
	`chunk has too many (constants|functions)|table constructor too complex|pattern too complex`)

// asOwn returns a script's error text as a command.OwnRefusal if it reports a limitation of ringd
// (see ownErrors). Otherwise it returns nil.
func asOwn(text string) error {
	if ownErrors.MatchString(text[:min(len(text), 1<<10)]) {
		return command.OwnRefusal(text)
	}
	return nil
}
