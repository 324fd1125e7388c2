package workload

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/liveness"
)

// The properties of all workloads.
const (
	neverFails    = "without a fault, no request fails"
	makesProgress = "without a fault, writes make progress"
)

const (
	// progressWithin is how long all clients together may go without an acknowledged write.
	progressWithin = 2 * patientAnswerWithin
	// defaultTimeoutMin is a little below the shortest default timeout, the "about four seconds" of the Redis port.
	defaultTimeoutMin = 3500 * time.Millisecond
)

// recordFailure records an attempt's error in op, unless a healthy cluster may return that error or
// op already has a failure.
func (s *Session) recordFailure(op *history.Op, err error) {
	if op.Failure != "" || isAnswer(err) {
		return
	}
	// These requests are meant to fail, or have very little time.
	if op.Kind == foreign || op.Kind == kindRecords || op.Level == hungUp || op.Level == racing {
		return
	}
	// Faults and their repair may overload a small machine.
	isOverload := status.Code(err) == codes.ResourceExhausted ||
		strings.HasPrefix(err.Error(), statusPrefix(http.StatusTooManyRequests))
	if s.isPatient || !isOverload {
		op.Failure = err.Error()
	}
}

// isAnswer reports whether a request has succeeded, or was refused because of what it asks or what is stored.
func isAnswer(err error) bool {
	return err == nil || final(err) || errors.Is(err, errMissed) || errors.Is(err, errNullArray)
}

// Conditions say under which conditions the clients of a run have worked.
type Conditions struct {
	// Time is when the clients were stopped, in the midst of their requests.
	Time time.Duration
	// IsPatient is set if the clients used the long timeouts of [Session.Patient].
	IsPatient bool
	// IsCongested is set if several clients have shared slow hardware. A request may then time out
	// while it waits for its turn.
	IsCongested bool
}

// hasRunOutOfTime reports whether an operation may have failed only because its client did not wait
// long enough. A member may give up a little before the time limit.
func (c Conditions) hasRunOutOfTime(op history.Op) bool {
	if !op.Final && op.End > c.Time-time.Second {
		return true
	}
	took := op.End - op.Begin
	if c.IsCongested {
		return took > defaultTimeoutMin
	}
	return !c.IsPatient && took > hastyAnswerWithin*9/10
}

// CheckLiveness returns the requests of any workload that have failed without a reason, and the
// first stall of its writes.
func CheckLiveness(h history.History, c Conditions) (found []history.Anomaly) {
	// The start counts as a fault: members have just met, and learn of new bucket types late.
	outages := append(liveness.Outages{{}}, h.Outages...)
	for _, op := range h.Ops {
		if op.Failure == "" || c.hasRunOutOfTime(op) || isResentTooLate(h.Ops, op) {
			continue
		}
		if !outages.Excuse(liveness.Request{Member: op.Member, NeedsAll: needsAll(op), Begin: op.Begin, End: op.End}) {
			found = append(found, breach(neverFails, op, "%s at %s, after %v: %s",
				op.Kind, op.Member, (op.End-op.Begin).Round(time.Millisecond), op.Failure))
		}
	}
	return append(found, judgeProgress(h.Ops, outages, c.Time)...)
}

// judgeProgress looks for a time without a fault in which no write was acknowledged.
func judgeProgress(ops []history.Op, outages liveness.Outages, total time.Duration) []history.Anomaly {
	var acknowledged []time.Duration
	for _, op := range ops {
		if op.Write && op.Outcome == history.OK {
			acknowledged = append(acknowledged, op.End)
		}
	}
	slices.Sort(acknowledged)
	for end := progressWithin; end <= total; end += time.Second {
		begin := end - progressWithin
		next, _ := slices.BinarySearch(acknowledged, begin)
		isStalled := next == len(acknowledged) || acknowledged[next] > end
		if isStalled && !outages.Excuse(liveness.Request{Begin: begin, End: end}) {
			return []history.Anomaly{{
				Property: makesProgress,
				Text:     fmt.Sprintf("no write was acknowledged from %v to %v", begin, end),
			}}
		}
	}
	return nil
}

// needsAll reports whether an operation asks all owners, or has gone to members that the history does not name.
func needsAll(op history.Op) bool {
	asksAll := slices.Contains([]string{kindInspect, kindLocks, kindVerify, kindRepair}, op.Kind)
	return asksAll || op.Attempts > 1 || strings.HasSuffix(op.Level, allWrite)
}
