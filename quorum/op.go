package quorum

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Op is the state machine of one request.
type Op interface {
	// Step handles one event, and returns what the caller must do next. The first event is
	// replica.Begin.
	Step(now time.Time, e replica.Event) Effects
}

// Result is the outcome of a request, as returned to the client. If Err is set, ignore the other
// fields.
type Result struct {
	Object  causal.Object // the object that was read; for a write, what its replica.Return asks for
	Context causal.Context
	// Siblings is how many siblings a read of the key would show after a write. It is set only if the write
	// returns no Object; 0 means unknown.
	Siblings int
	List     List
	Parts    Parts
	Changes  *Changes
	// Ranges holds one page for each partition read by [NewRangesRead], in the order of its views.
	Ranges []Parts
	// Written holds a result for each put of [NewPutOfNewKeys]. The result of a skipped put has an
	// empty Context.
	Written []replica.WriteResult
	// Unread is the total size of the key's values in bytes, if the read stopped because they exceed
	// View.ReadBytesMax. For a strict key, Object then holds the metadata without the value.
	Unread int
	// Merged is set by a read that finds no state for a strict key. Each owner reports the ballot up to
	// which it has merged every chosen state (register.Report.Merged), and Merged is the highest of
	// these.
	Merged causal.Ballot
	// Step is the result of a transaction step (replica.Write.Step).
	Step *replica.StepAnswer
	// Transactions has the outcomes of a joint write's transactions, or that of a forwarded one. An entry is
	// nil if its transaction has had no effect, and is still to be carried out. So are all if the slice is.
	Transactions []*replica.TransactAnswer
	Err          *replica.Error
}

// Effects is what the caller of Step has to do.
type Effects struct {
	Sends []replica.Send
	// Epoch, if not zero, is the ring epoch to send the messages with, instead of View.Epoch. See
	// ViewConfig.Latest.
	Epoch ring.Epoch
	// Deadline, if not zero, is the deadline to send the messages with, instead of View.Deadline.
	Deadline time.Time
	// Tick is when to call Step with a replica.Tick. Zero is never. It replaces the time that
	// earlier effects asked for.
	Tick time.Time
	// Result, if not nil, goes to the client. An op returns one Result.
	Result *Result
	// Finished says that the op needs no more events.
	Finished bool
	// Hedged says that the op asked one more owner than it needs, as replica.Tick.MayHedge permitted.
	Hedged bool
	// Overdue is a member that has left a probe unanswered for ReadAfter, or zero. The caller
	// should report a high latency for it, so that the next ops ask it last.
	Overdue ring.MemberID
	// failedView is set if an op that spans several partitions fails because one of them is changing
	// owners. It is the view of that partition.
	failedView *View
	// Repairs is how many owners this step began to repair after a read.
	Repairs int
}

// ended returns the effects of an op that ends with r.
func ended(r Result) Effects { return Effects{Result: &r, Finished: true} }

func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

func unknown(needed, got int, maybe bool) *replica.Error {
	return &replica.Error{
		Kind: replica.KindUnknown, Message: "the deadline passed before enough owners answered: the outcome is unknown",
		Needed: needed, Got: got, MaybeApplied: maybe,
	}
}

// unavailable returns the error for a request that can't reach its quorum. The argument last is the
// most recent error from an owner, or nil. If that owner was overloaded, the result tells the
// client when to retry.
func unavailable(needed, got int, maybe bool, last *replica.Error) *replica.Error {
	e := &replica.Error{
		Kind: replica.KindUnavailable, Message: "not enough owners",
		Needed: needed, Got: got, MaybeApplied: maybe,
	}
	if last != nil {
		e.Message += ": " + last.Error()
		e.RetryAfter = last.RetryAfter
		e.IsAdvised = last.IsAdvised
		if replica.ReasonOf(last) == replica.ReasonStarting {
			e.Field = last.Field // clients wait for a starting owner as for a starting coordinator
		}
		if last.Kind == replica.KindOverloaded && !maybe {
			e.Kind = replica.KindOverloaded
			if replica.ReasonOf(last) == replica.ReasonDiskFull {
				e.Field = last.Field
			}
		}
	}
	return e
}

// rangeFailure is unavailable for the read of a range. An owner's KindPrecondition is about a stored value
// that the index can't list, so it is passed on: a retry would not help.
func rangeFailure(needed, got int, last *replica.Error) *replica.Error {
	if last != nil && last.Kind == replica.KindPrecondition {
		return last
	}
	return unavailable(needed, got, false, last)
}
