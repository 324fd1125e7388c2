package pass

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/replica"
)

// Totals count what a session has done.
type Totals struct {
	SentKeys, SentBytes, ReceivedKeys int64
	// Comparisons counts the completed full comparisons, each of one cell (a subset of the keys).
	Comparisons int64
}

// Status describes the progress of replication to the other end. Only Totals and Counts are set if
// the session does not send.
type Status struct {
	Totals
	Counts
	// Cells is the number of cells (subsets of the keys) in the session. The other fields count the cells that:
	//   - Unsettled: have never caught up in this session
	//   - Behind: have unacknowledged changes
	//   - Copying: can't follow the log until a comparing pass has ended
	//   - Comparing: have a comparing pass running or queued
	//   - Failing: have failed, and not caught up since
	Cells, Unsettled, Behind, Copying, Comparing, Failing int
	// KeysUnderWay counts the keys that were sent and not yet acknowledged.
	KeysUnderWay int
	// BehindSince is when the oldest unacknowledged change was reported, or zero. If Unsettled is
	// not 0, older changes may be pending too.
	BehindSince time.Time
	// ComparedAt is when the least recently compared cell (subset of the keys) was last compared. It
	// is zero if any cell was never compared, or if the receiver has not yet reported that time.
	ComparedAt time.Time
	// Err is one of the errors counted in Failing.
	Err *replica.Error
}

// Status returns the session's status. It takes time proportional to the number of cells.
func (s *Session) Status() Status {
	out := Status{Totals: s.totals, Counts: s.counts()}
	if !s.config.Sends {
		return out
	}
	out.Cells = len(s.cells)
	out.KeysUnderWay = s.windowKeys
	count := func(n *int, is bool) {
		if is {
			*n++
		}
	}
	for i, c := range s.cells {
		since := c.behindSince()
		count(&out.Unsettled, !c.hasCaughtUp)
		count(&out.Behind, !since.IsZero())
		count(&out.Copying, c.flow != nil && c.flow.lacksLog)
		count(&out.Comparing, c.flow != nil && c.flow.isComparing)
		count(&out.Failing, c.err != nil)
		out.BehindSince = earliest(out.BehindSince, since)
		out.Err = cmp.Or(out.Err, c.err)
		if i == 0 || c.comparedAt.Before(out.ComparedAt) {
			out.ComparedAt = c.comparedAt
		}
	}
	return out
}
