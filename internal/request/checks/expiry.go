package checks

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

// expiryMax is the end of the year 9999, which many programs use for "never". A larger value
// suggests that the client used a unit other than milliseconds.
var expiryMax = time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() - 1

// Expiry returns when the value of a put expires, in Unix milliseconds. 0 is never. The ttl of the
// request, or of the bucket type, counts from now.
func (c *Checker) Expiry(ctx context.Context, r *ringdv1.PutRequest, bucketType string) (int64, error) {
	if r.ExpiryUnixMs != nil {
		at := r.GetExpiryUnixMs()
		switch {
		case r.Ttl != nil:
			return 0, replica.Invalid("expiry_unix_ms", "can't be given together with ttl")
		case at < 0 || at > expiryMax:
			return 0, replica.Invalid("expiry_unix_ms",
				"is %d: use Unix milliseconds up to the year 9999, or 0 for no expiry", at)
		}
		return at, nil
	}
	ttl, err := TTLFrom("ttl", r.Ttl)
	if err != nil {
		return 0, err
	}
	if ttl == 0 {
		t, err := c.member.BucketType(ctx, bucketType)
		if err != nil {
			return 0, err
		}
		ttl = t.DefaultTTL
	}
	if ttl == 0 {
		return 0, nil
	}
	return c.ExpiryAfter(ttl)
}

// ExpiredBy returns the expiry cutoff in Unix milliseconds. A value whose expiry time is at or
// before it has certainly expired.
func (c *Checker) ExpiredBy() int64 { return c.member.TimeOfDay().Earliest.UnixMilli() }

// ExpiredByAfterRead returns the cutoff for hiding expired values in the result of a read. Normally
// that is the argument: the value of ExpiredBy before the read.
//
// If the member did not know the time yet, that value is unusable, and the current cutoff is
// returned. The member may have learned the time during the read, which then returns expired values
// instead of failing.
func (c *Checker) ExpiredByAfterRead(before int64) int64 {
	if clock.Exactly(time.UnixMilli(before)).Known() {
		return before
	}
	return c.ExpiredBy()
}

// HasExpired reports whether the given expiry time, in Unix milliseconds, has passed. It returns an
// error if that time has passed on the local clock but no other member has confirmed that clock.
func (c *Checker) HasExpired(at int64) (bool, error) {
	now := c.member.TimeOfDay()
	if !now.Known() && at != 0 && at <= now.Latest.UnixMilli() {
		return false, replica.TimeUnknown("whether the value has expired")
	}
	return at != 0 && at <= now.Earliest.UnixMilli(), nil
}

// ExpiryAfter returns the expiry time, in Unix milliseconds, for a TTL that starts now. It uses the
// upper bound on the current time, so that the value never expires early.
func (c *Checker) ExpiryAfter(ttl time.Duration) (int64, error) {
	now := c.member.TimeOfDay()
	if !now.Known() {
		return 0, replica.TimeUnknown("when the ttl ends")
	}
	return now.Latest.Add(ttl + time.Millisecond - 1).UnixMilli(), nil
}
