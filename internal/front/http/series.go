package http

import "github.com/ringd/ringd/internal/clientseries"

// This file offers exactly-once writes of strict keys without a receipt. The client takes its
// idempotency keys from a series, and the stored key remembers the latest one.

// A client begins no write of a series without this header. Otherwise it could lose an answer, and
// then find no member that takes the retry.
var headerSeries = &responseHeader{
	"Ringd-Series", "Present if the type is strict, and all members take idempotency keys of a series.",
}

// A member of release 0.6 would take a key of a series for an ordinary one, and apply a retry again.
// It refuses this header, so a client sends it with each attempt.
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
