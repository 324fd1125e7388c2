package coordinator

import (
	"fmt"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// withAdvice adds advice for the user to e, the error of a request that got answers from too few
// owners. The advice depends on whether the owners are slow or out of reach, which only the
// coordinator knows. The error of a forwarded write keeps the advice that it has.
func (c *Coordinator) withAdvice(e *replica.Error, v quorum.View) *replica.Error {
	isOutage := e.Kind == replica.KindUnknown || e.Kind == replica.KindUnavailable
	if e.Got >= e.Needed || e.Lasting || !isOutage || e.IsAdvised {
		return e
	}
	// A member counts as reached only if gossip also sees it alive. Gossip notices a network
	// partition before the connection breaks.
	alive := c.node.Alive()
	reached := func(all []quorum.Candidate) (n int) {
		for _, m := range all {
			if m.ID == c.self || (c.Up(m.ID) && alive[m.ID]) {
				n++
			}
		}
		return n
	}
	q := v.Quorums
	owners := reached(v.Owners)
	fallbacks := 0
	if q.Sloppy && q.PR == 0 && q.PW == 0 {
		fallbacks = reached(v.Fallbacks)
	}
	advised := *e
	advised.IsAdvised = true
	isolated := fmt.Sprintf("; this member reaches only %d of the %d owners, so waiting longer does not help",
		owners, len(v.Owners))
	switch {
	case owners+fallbacks >= e.Needed && e.Kind == replica.KindUnavailable:
		return e
	case owners+fallbacks >= e.Needed:
		advised.Message += "; if the owners are only slow, a longer timeout helps"
	case q.Linearizable:
		advised.Message += isolated + ": a strict key needs a majority of them"
	default:
		advised.Message += isolated + ": ask a member that reaches more, or lower r or w (with pr, pw and dw)"
	}
	return &advised
}
