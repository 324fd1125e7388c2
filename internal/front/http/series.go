package http

import "github.com/ringd/ringd/replica/clientseries"

// This file offers exactly-once writes of strict keys without a receipt. The client takes its
// idempotency keys from a series, and the stored key remembers the latest one.

// headerSeries tells a client library that it may use series for a bucket type.
var headerSeries = &responseHeader{
	"Ringd-Series", "Present if the type is strict, and so takes idempotency keys of a series.",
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
	return !o.isFirstAttempt && len(o.requestID) == 16 && clientseries.Has([16]byte(o.requestID))
}
