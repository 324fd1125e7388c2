package register

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/clientseries"
)

// This file implements the request ids that a key stores to deduplicate exactly-once writes.

// isSuperseded reports whether s holds the id of a later request from the same series of requests
// (see causal.NewSeries). If so, the given request has finished, and s may no longer record its
// outcome.
func isSuperseded(s *causal.State, request causal.RequestID) bool {
	return slices.ContainsFunc(s.Once, func(w causal.OnceWrite) bool { return w.Request.Supersedes(request) })
}

// wasRefused reports whether s records that an earlier attempt of request was rejected.
func wasRefused(s *causal.State, request causal.RequestID) bool {
	return slices.Contains(s.Once, causal.OnceWrite{Request: request})
}

// checkOnceCapacity returns an error if w is an exactly-once write, and s can't remember another
// request id.
func (p Proposer) checkOnceCapacity(s *causal.State, w *replica.Write) *replica.Error {
	if w.Once && !w.Repeated && clientseries.Has(w.Request) {
		return p.checkClientSeries(s, w.Request)
	}
	limit := p.OnceMax
	if w.Repeated {
		limit *= 2 // refusing a retry would leave the outcome of its earlier attempt unknown
	}
	if !w.Once || len(s.Once) < limit || len(p.stillNeeded(s.Once, w.Request)) < limit || wasRefused(s, w.Request) {
		return nil
	}
	e := replica.ReasonKeyFull.Errorf("can't accept another exactly-once write: the key already stores the maximum of %d request ids (once_ids_max), which expire after once_window. A compare-and-set write is exempt if it uses an idempotency key or at-least-once delivery", p.OnceMax)
	e.RetryAfter = time.Minute
	return e
}

// clientSeriesMax is how many series of clients a key admits. Every write sends all their ids to the
// owners, so with many more a receipt would be cheaper.
const clientSeriesMax = 16

// checkClientSeries returns an error if the key has no room for the client's series of request, which
// must be a first attempt. The client then uses a receipt, whose id comes from the few series of the members.
//
// A new series is also refused at a tenth of OnceMax ids of any kind. A known series is refused only at
// twice clientSeriesMax, which retries or an earlier release may have admitted. Its id stays until it expires.
func (p Proposer) checkClientSeries(s *causal.State, request causal.RequestID) *replica.Error {
	if slices.ContainsFunc(s.Once, func(w causal.OnceWrite) bool { return w.Request == request }) {
		return nil
	}
	others := p.stillNeeded(s.Once, request)
	series := 0
	for _, w := range others {
		if clientseries.Has(w.Request) {
			series++
		}
	}
	hasRoom := series < clientSeriesMax && len(others) < p.OnceMax/10
	isKnown := slices.ContainsFunc(s.Once, func(w causal.OnceWrite) bool { return request.Supersedes(w.Request) })
	if hasRoom || isKnown && series < 2*clientSeriesMax {
		return nil
	}
	return replica.Invalid("request_id",
		"belongs to a series, but the key stores too many request ids for that: use a random idempotency key")
}

// stillNeeded returns a copy of writes, a key's remembered exactly-once requests, without those
// that are safe to forget:
//   - requests that all owners now reject as too old (Proposer.OnceClosed); age alone is not enough
//   - requests that precede next in the same series; next may be zero
func (p Proposer) stillNeeded(writes []causal.OnceWrite, next causal.RequestID) []causal.OnceWrite {
	return slices.DeleteFunc(slices.Clone(writes), func(w causal.OnceWrite) bool {
		return !w.Request.Time().After(p.OnceClosed) || next.Supersedes(w.Request)
	})
}

// rememberOnce records the outcome of an exactly-once request in s: the version that it wrote, or 0
// if it was rejected.
func (p Proposer) rememberOnce(s *causal.State, request causal.RequestID, version causal.Ballot) {
	s.Once = append(p.stillNeeded(s.Once, request), causal.OnceWrite{Request: request, Version: version})
}

// keepRefusal makes the rejection of a retried write final, so that a delayed attempt can't succeed
// after the key's value changes. The caller must have checked that no attempt of w was applied.
// keepRefusal updates d, and reports whether it modified s.
func (p Proposer) keepRefusal(d *Decision, s *causal.State, w *replica.Write) (hasChanged bool) {
	switch {
	case d.Refusal != nil && !isDueToValue(d.Refusal):
		return false
	case wasRefused(s, w.Request):
		if d.Refusal == nil {
			d.Refusal = replica.Errorf(replica.KindPrecondition,
				"retrying write: an earlier attempt was refused because of the key's value at that time")
		}
	case d.Refusal == nil, !w.Once, !w.KeepsRefusal, !w.Repeated:
		return false
	case w.IfMatch && d.Refusal.Kind == replica.KindPrecondition:
		// Versions are never reused, so a failed if_match fails for every later attempt too. Nothing needs
		// to be stored.
	case p.checkOnceCapacity(s, w) != nil:
		return false
	default:
		p.rememberOnce(s, w.Request, 0)
		hasChanged = true
	}
	d.Refusal.Final = true
	return hasChanged
}

// isDueToValue reports whether a refusal comes from a condition or a patch, and not from a lock or
// from the limits on remembered request ids.
func isDueToValue(refusal *replica.Error) bool {
	return refusal.Kind == replica.KindPrecondition || refusal.Kind == replica.KindNotFound ||
		refusal.Kind == replica.KindInvalid
}
