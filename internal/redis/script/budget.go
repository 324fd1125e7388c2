package script

import (
	"fmt"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/redis/command"
)

// smallBytes is the memory that a script gets however much other scripts have taken.
const smallBytes = 1 << 20

const errCrowded command.OwnRefusal = "ERR the script was stopped and has changed nothing: other scripts take too much memory"

// A budget counts the memory of one script. It adds up allocations, and now and then measures what the script still holds.
type budget struct {
	limit   int
	shared  *memory.Limit // counts the excess of all running scripts
	measure func() int    // returns the memory of the script's values

	// kept is the memory outside those values: changes, messages and the reply.
	kept int
	// used is the last measurement, plus kept, plus the allocations since. The next measurement is due above measureAt.
	used, measureAt int
	wasLarge        bool // used has been above smallBytes
}

func (b *budget) excess() int64 { return int64(max(0, b.used-smallBytes)) }

// Allocate implements [sandbox.Host].
func (b *budget) Allocate(bytes int) error {
	used := b.used + bytes
	if used > max(b.measureAt, smallBytes) {
		if used = b.measure() + b.kept + bytes; used > b.limit {
			b.wasLarge = true
			return errLimit(fmt.Sprintf("%d MiB of memory", b.limit>>20))
		}
		// A measurement costs in proportion to its result, and so do the allocations before the next one.
		b.measureAt = min(4*used, max(b.limit, used+b.limit/8))
	}
	before := b.excess()
	if b.used = used; b.excess() < before {
		b.shared.Release(before - b.excess())
	} else if b.excess() > before {
		b.wasLarge = true
		if b.shared.Add(b.excess() - before); !b.shared.Admits(b.excess()) {
			return errCrowded
		}
	}
	return nil
}

// keep is Allocate for memory that a measurement does not find. Bytes may be negative.
func (b *budget) keep(bytes int) error {
	err := b.Allocate(max(0, bytes))
	b.kept += bytes
	return err
}

func (b *budget) release() { b.shared.Release(b.excess()) }
