package http

import (
	"strings"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/clientseries"
)

// This file offers exactly-once writes of strict keys, increments and inserts without a receipt. The
// client takes its idempotency keys from a series, and the stored key remembers the latest one.

// insertClockGapMax is how far the time in a generated key may be from the member's clock. It has to
// cover the request's way to the member.
const insertClockGapMax = 100 * time.Millisecond

// incrementClockGapMax is the same for an increment. A counter's increments are ordered by the time of
// their ids, and a read is cheap only if those in flight are among the latest.
const incrementClockGapMax = time.Second

// proxyDelayMax is how much later than the original a proxy's copy of a request is expected at most.
const proxyDelayMax = 30 * time.Second

// allSeriesWireVersion is the wire version of release 0.9. Earlier releases take series only for puts
// and deletions.
const allSeriesWireVersion = 12

// headerSeries tells a client library that it may use series for a bucket type.
var headerSeries = &responseHeader{
	"Ringd-Series", "Present if the type is strict, and so takes idempotency keys of a series.",
}

// headerAllSeries tells a client library that no member would refuse the retry of such a write.
var headerAllSeries = &responseHeader{
	"Ringd-All-Series", "Present if all members take series for patches, increments and inserts.",
}

var paramFirstAttempt = &param{
	name:     "Ringd-First-Attempt",
	isHeader: true,
	schema:   boolean,
	doc:      "For an Idempotency-Key of a series: whether it is certain that no earlier attempt has had an effect.",
	set:      func(o *requestOptions, v string) (err error) { o.isFirstAttempt, err = parseBool(v); return err },
}

// isRepeated reports whether the write belongs to a client's series, and an earlier attempt may have
// been applied.
func (o *requestOptions) isRepeated() bool {
	isInSeries := o.isSeriesInsert || len(o.requestID) == 16 && clientseries.Has([16]byte(o.requestID))
	return isInSeries && !o.isFirstAttempt
}

// idempotencyHeader returns the request's idempotency key, without the quotes that it may have.
func (x *requestState) idempotencyHeader() string {
	return strings.Trim(x.r.Header.Get(paramIdempotencyKey.name), `"`)
}

// checkIncrementTime refuses the first attempt of an increment of a series, if the client's clock is wrong.
func (x *requestState) checkIncrementTime() error {
	id, ok := clientseries.Parse(x.idempotencyHeader())
	if !ok || !x.options.isFirstAttempt {
		return nil
	}
	return checkFirstAttemptTime(id.Time(), incrementClockGapMax, "request_id")
}

// checkFirstAttemptTime refuses a first attempt whose time is more than gapMax from the member's clock.
// The error names field if the client can take another idempotency key. It can't if the request is only
// late: that may be a proxy's copy, whose original was applied.
func checkFirstAttemptTime(sent time.Time, gapMax time.Duration, field string) error {
	age := clock.Wall().Sub(sent).Round(time.Millisecond)
	switch {
	case age.Abs() <= gapMax:
		return nil
	case age > 0 && age <= proxyDelayMax:
		return replica.Invalid(paramIdempotencyKey.name,
			"is %v old, above the limit of %v for a first attempt: send it again with %s: false",
			age, gapMax, paramFirstAttempt.name)
	}
	return replica.Invalid(field,
		"the time in the Idempotency-Key is %v from the member's clock, above the limit of %v: use a random idempotency key",
		age.Abs(), gapMax)
}

// setInsertID sets the request id of an insert that belongs to a series. The generated key follows from
// that id, so a first attempt is refused unless the id is hard to guess, and has the member's time.
func (x *requestState) setInsertID() error {
	o := &x.options
	id, ok := clientseries.ParseInsert(x.idempotencyHeader())
	if ok {
		o.requestID = id[:]
		o.isSeriesInsert = true
	}
	switch {
	case !o.isFirstAttempt:
		return nil
	case !ok:
		return replica.Invalid(paramFirstAttempt.name,
			"needs an Idempotency-Key of a series, which for an insert has 20 random hex digits after the time")
	}
	return checkFirstAttemptTime(id.Time(), insertClockGapMax, paramFirstAttempt.name)
}
