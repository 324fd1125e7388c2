package request

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/access/admission"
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
	c.writing = &byteBudget{limit: limits[memory.Writes]}
	c.calling = &byteBudget{limit: limits[memory.Calls]}
	most := c.writing.limit.Most()
	c.errWriteBytes = &replica.Error{
		Kind:       replica.KindOverloaded,
		RetryAfter: max(time.Second/10, time.Duration(most*int64(time.Second)/writeBytesPerSecond)),
		Message:    fmt.Sprintf("the member has reached its limit of %d MiB of writes in flight", most>>20),
	}
}

// reserveWrite reserves the given number of bytes in the memory budget for writes, until
// releaseWrite is called. It returns an error if the budget is exhausted.
func (c *Core) reserveWrite(t admission.Tenant, bytes int) error {
	if !c.writing.take(t, bytes) {
		return c.errWriteBytes
	}
	return nil
}

func (c *Core) releaseWrite(t admission.Tenant, bytes int) { c.writing.release(t, bytes) }

// byteBudget is a memory limit with a share for each tenant. It counts its refusals.
type byteBudget struct {
	limit   *memory.Limit
	refused atomic.Uint64
}

func (b *byteBudget) shareOf(t admission.Tenant) memory.Share {
	return b.limit.ShareOf(memory.Tenant(t))
}

// take reserves bytes until release, and reports whether it could.
func (b *byteBudget) take(t admission.Tenant, bytes int) bool {
	ok := b.shareOf(t).Take(int64(bytes))
	if !ok {
		b.refused.Add(1)
	}
	return ok
}

// add reserves bytes until release, even above the limit.
func (b *byteBudget) add(t admission.Tenant, bytes int) { b.shareOf(t).Add(int64(bytes)) }

func (b *byteBudget) release(t admission.Tenant, bytes int) { b.shareOf(t).Release(int64(bytes)) }
