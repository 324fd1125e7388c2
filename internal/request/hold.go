package request

import (
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/txn/hold"
	"github.com/ringd/ringd/internal/request/checks"
)

// heldShare limits how long a backup may delay a request: by 1/heldShare of its remaining time.
const heldShare = 4

// Hold returns the gate at which a backup delays transactions.
func (c *Core) Hold() *hold.Gate { return &c.hold }

// waitsForBackup delays the call if it is a transaction that a running backup has paused, and
// reports whether it did. It does not block: the call asks for admission when the delay ends, and
// holds no permit until then. The delay counts toward the timeout only for a Redis call.
func (c *call) waitsForBackup() bool {
	atMost := hold.For
	switch r := c.request.(type) {
	case *ringdv1.TransactRequest:
		if !c.core.hold.IsHeld() || checks.OnlyReads(r) || !hasSeveralKeys(r) {
			return false
		}
		if timeout := c.op.timeout(r).AsDuration(); timeout > 0 {
			atMost = timeout / heldShare // the client won't wait much longer than its timeout
		}
	case *RedisCall:
		if !r.WritesAcrossKeysets() {
			r.Hold = &c.core.hold
			r.HeldFor = c.heldFor()
			return false
		}
	default:
		return false
	}
	began := clock.Now()
	return c.core.hold.Delay(c.reserved, min(atMost, c.heldFor()), func() {
		if r, ok := c.request.(*RedisCall); ok {
			r.Delayed += time.Since(began)
		}
		c.arrivedAt = time.Time{}
		c.askAdmission()
	})
}

// heldFor returns how long a backup may delay the call, given the caller's deadline.
func (c *call) heldFor() time.Duration {
	if deadline, ok := c.ctx.Deadline(); ok {
		return time.Until(deadline) / heldShare
	}
	return hold.For
}

func hasSeveralKeys(r *ringdv1.TransactRequest) bool {
	var keys []*ringdv1.Key
	for _, condition := range r.Conditions {
		keys = append(keys, condition.GetKey())
	}
	for _, op := range r.Operations {
		k, _ := checks.KeyOfOperation(op)
		keys = append(keys, k)
	}
	return slices.ContainsFunc(keys, func(k *ringdv1.Key) bool {
		return checks.UncheckedKey(k) != checks.UncheckedKey(keys[0])
	})
}
