package quorum

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// resentLeadMax is how far the timestamp in a resent write's request id may be ahead of the
// cluster's time. The limit is needed because, with a fast client clock, writes made after the
// client's first attempt would seem to precede it.
const resentLeadMax = 50 * time.Millisecond

// checkResent guards a write that the client retries after an unknown outcome
// (replica.Write.Resent). It returns an error if the first attempt may have been applied and then
// overwritten. o is the key's object, read from a majority of the owners, and has no trace of w.
// now is in Unix milliseconds.
func checkResent(w *replica.Write, o causal.Object, now int64) *replica.Error {
	drawn := w.Request.Time()
	if lead := drawn.Sub(time.UnixMilli(now)); lead > resentLeadMax {
		return replica.Invalid("request_id",
			"its timestamp is %v in the future, so the write can't be resent: correct the client's clock", lead)
	}
	cameLater := func(s causal.Sibling) bool { return !w.Context.Covers(s.Dot) && s.Time.Time().After(drawn) }
	if slices.ContainsFunc(o.Siblings, cameLater) {
		return &replica.Error{
			Kind:    replica.KindAborted,
			Field:   "resent",
			Message: "can't resend the write: the key was written since the request began, so it is unknown whether the first attempt was applied",
		}
	}
	return nil
}
