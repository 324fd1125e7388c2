package pass

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/replica"
)

// Totals count what a session has done.
type Totals struct {
	SentKeys, SentBytes, ReceivedKeys int64
	// Comparisons counts the cells' completed comparing passes.
	Comparisons int64
}

// Status says how far the other end has got this end's objects. Only Totals and Counts are set if the session does not send.
type Status struct {
	Totals
	Counts
	// Of all Cells, Unsettled have not caught up once in this session, and Behind have changes that are not acknowledged.
	// Copying can't follow the log before a comparing pass has ended, and Comparing have any such pass under way or waiting.
	// Failing have failed and not caught up since.
	Cells, Unsettled, Behind, Copying, Comparing, Failing int
	// KeysUnderWay are sent and not acknowledged.
	KeysUnderWay int
	// BehindSince is when the oldest change was reported that is not acknowledged, or zero. The changes of unsettled cells
	// may be older.
	BehindSince time.Time
	// ComparedAt is the oldest of the cells' last comparing passes. It is zero if a cell has had none, or is not probed yet.
	ComparedAt time.Time
	// Err is that of a failing cell.
	Err *replica.Error
}

// Status looks at every cell.
func (s *Session) Status() Status {
	out := Status{Totals: s.totals, Counts: s.counts()}
	if !s.config.Sends {
		return out
	}
	out.Cells, out.KeysUnderWay = len(s.cells), s.windowKeys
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
		out.BehindSince, out.Err = earliest(out.BehindSince, since), cmp.Or(out.Err, c.err)
		if i == 0 || c.comparedAt.Before(out.ComparedAt) {
			out.ComparedAt = c.comparedAt
		}
	}
	return out
}
