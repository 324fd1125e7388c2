package script

import (
	"fmt"
	"regexp"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/script/sandbox"
)

// Limits bound what scripts take from a member.
type Limits struct {
	// Time is how long a script may run. Clients commonly give up after five seconds, and a script may have to run more
	// than once, so the default is one second.
	Time time.Duration
	// SourceBytes is the length of a script. The default of 256 KiB is several times the longest of common libraries.
	SourceBytes int
	// MemoryBytes is the memory that a script may allocate, including what it has dropped again. The default and the
	// highest value is 128 MiB.
	MemoryBytes int
}

// DefaultLimits returns the limits of a member.
func DefaultLimits() Limits {
	return Limits{Time: time.Second, SourceBytes: 256 << 10, MemoryBytes: sandbox.MemoryBytesMax}
}

// smallBytes is the memory that a script gets however much other scripts have taken.
const smallBytes = 1 << 20

const errCrowded command.OwnRefusal = "ERR the script was stopped and has changed nothing: other scripts take too much memory"

func errLimit(limit string) command.OwnRefusal {
	return command.OwnRefusal("ERR the script was stopped and has changed nothing: it exceeded the limit of " + limit)
}

// ownErrors finds the errors that a script gets from ringd, and might not get from Redis. Some of them come from gopher-lua, and
// a script may catch each and raise it again, so only the text tells them apart.
var ownErrors = regexp.MustCompile(`stack overflow( script:|$)|registry overflow|ringd does not support|` +
	`nonexistent global variable '(cmsgpack|coroutine|load|loadstring)'|` +
	`chunk has too many (constants|functions)|table constructor too complex|pattern too complex`)

// asOwn returns a command.OwnRefusal if the error with which a script has ended is one of ownErrors, and otherwise nil.
func asOwn(text string) error {
	if ownErrors.MatchString(text[:min(len(text), 1<<10)]) {
		return command.OwnRefusal(text)
	}
	return nil
}

// A budget counts the memory of one script.
type budget struct {
	limit  int
	used   int
	shared *memory.Limit // counts the excess of all running scripts
}

func (b *budget) excess() int64 { return int64(max(0, b.used-smallBytes)) }

// Allocate implements [sandbox.Host].
func (b *budget) Allocate(bytes int) error {
	if bytes > b.limit-b.used {
		return errLimit(fmt.Sprintf("%d MiB of memory", b.limit>>20))
	}
	before := b.excess()
	b.used += bytes
	if b.excess() == 0 {
		return nil
	}
	if b.shared.Add(b.excess() - before); !b.shared.Admits(b.excess()) {
		return errCrowded
	}
	return nil
}

func (b *budget) release() { b.shared.Release(b.excess()) }
