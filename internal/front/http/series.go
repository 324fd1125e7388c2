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
	if gap := clock.Wall().Sub(id.Time()).Abs(); gap > incrementClockGapMax {
		return clockGapError("request_id", gap, incrementClockGapMax)
	}
	return nil
}

func clockGapError(field string, gap, limit time.Duration) error {
	return replica.Invalid(field,
		"the time in the Idempotency-Key is %v from the member's clock, above the limit of %v: use a random idempotency key",
		gap.Round(time.Millisecond), limit)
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
	switch gap := clock.Wall().Sub(id.Time()).Abs(); {
	case !o.isFirstAttempt:
		return nil
	case !ok:
		return replica.Invalid(paramFirstAttempt.name,
			"needs an Idempotency-Key of a series, which for an insert has 20 random hex digits after the time")
	case gap > insertClockGapMax:
		return clockGapError(paramFirstAttempt.name, gap, insertClockGapMax)
	}
	return nil
}
