package request

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/replica"
)

// writeBytesMax is the default limit on the bytes of writes in flight. Core.LimitBytes overrides
// it.
const writeBytesMax = 256 << 20

// writeBytesPerSecond is the assumed disk throughput. It determines RetryAfter, so that a refused
// client waits until the writes in flight are done.
const writeBytesPerSecond = 256 << 20

var errCallBytes = &replica.Error{
	Kind: replica.KindOverloaded, RetryAfter: time.Second / 10,
	Message: "the member has no memory left for the arguments of calls in flight (--memory)",
}

// LimitBytes bounds the bytes of the writes and calls that c carries out at the same time. Further
// ones are refused as overloaded. Call it before c serves.
//
// The arguments of service calls have their own limit. A call waits for its service to write its
// state, so with a shared limit the calls could starve those writes.
func (c *Core) LimitBytes(limits memory.Limits) {
	c.writing = limits[memory.Writes]
	c.calling = limits[memory.Calls]
	most := c.writing.Most()
	c.errWriteBytes = &replica.Error{
		Kind:       replica.KindOverloaded,
		RetryAfter: max(time.Second/10, time.Duration(most*int64(time.Second)/writeBytesPerSecond)),
		Message:    fmt.Sprintf("the member has reached its limit of %d MiB of writes in flight", most>>20),
	}
}

// reserveWrite reserves the given number of bytes in the memory budget for writes, until
// releaseWrite is called. It returns an error if the budget is exhausted.
func (c *Core) reserveWrite(bytes int) error {
	if !c.writing.Take(int64(bytes)) {
		return c.errWriteBytes
	}
	return nil
}

func (c *Core) releaseWrite(bytes int) { c.writing.Release(int64(bytes)) }
