package script

import (
	"fmt"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// smallBytes is the memory guaranteed to each script, regardless of what other scripts use.
const smallBytes = 1 << 20

const errSharedMemoryFull command.OwnRefusal = resp.ScriptStopped + " and has changed nothing: other scripts take too much memory"

// memoryBudget counts the memory of one script. It adds up allocations, and now and then measures
// what the script still holds.
type memoryBudget struct {
	limit   int
	shared  *memory.Limit // shared by all running scripts; each is charged for its usage above smallBytes
	measure func() int    // returns the memory of the script's values

	// kept is the memory that the script holds outside Lua values: its buffered writes, the pub/sub
	// messages that it will publish, and its reply.
	kept int
	// The field used estimates current usage: the last measurement, plus b.kept, plus all later
	// allocations. When it exceeds measureAt, memory is measured again.
	used, measureAt int
	wasLarge        bool // usage has exceeded smallBytes at some point
}

func (b *memoryBudget) excess() int64 { return int64(max(0, b.used-smallBytes)) }

// Allocate implements [sandbox.Host].
func (b *memoryBudget) Allocate(bytes int) error {
	used := b.used + bytes
	if used > max(b.measureAt, smallBytes) {
		if used = b.measure() + b.kept + bytes; used > b.limit {
			b.wasLarge = true
			return errLimit(fmt.Sprintf("%d MiB of memory", b.limit>>20))
		}
		// The cost of a measurement grows with the memory in use, so measure less often as usage grows.
		b.measureAt = min(4*used, max(b.limit, used+b.limit/8))
	}
	before := b.excess()
	b.used = used
	if b.excess() < before {
		b.shared.Release(before - b.excess())
	} else if b.excess() > before {
		b.wasLarge = true
		b.shared.Add(b.excess() - before)
		if !b.shared.Admits(b.excess()) {
			return errSharedMemoryFull
		}
	}
	return nil
}

// keep is like Allocate for memory outside Lua values, which b.measure can't see. A negative
// argument frees such memory.
func (b *memoryBudget) keep(bytes int) error {
	err := b.Allocate(max(0, bytes))
	b.kept += bytes
	return err
}

func (b *memoryBudget) release() { b.shared.Release(b.excess()) }
