package script

import (
	"fmt"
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

const errCrowded command.Refusal = "ERR the script was stopped and has changed nothing: other scripts take too much memory"

func errLimit(limit string) command.Refusal {
	return command.Refusal("ERR the script was stopped and has changed nothing: it exceeded the limit of " + limit)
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
