package site

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// flowFailure is the error with which one direction of a link was failing when its connection
// closed. A new connection looks healthy until it retries the work that failed, so the status keeps
// showing the old error until that work succeeds.
//
// The new connection may be handled by a different member. So only the member that collects the
// status of all members can decide that a failure is over. It also distributes the failures to all
// members.
type flowFailure struct {
	Error    string
	Diverged bool `json:",omitempty"` // as in flowStatus
	// Cells is the number of cells (subsets of the keys) that were failing. It is 0 if the
	// connection itself broke before it had caught up.
	Cells  int
	At     time.Time
	IsOver bool
}

// flowFailures holds the last failure in each direction of a linked bucket type.
type flowFailures struct {
	Outgoing, Incoming flowFailure `json:",omitzero"`
}

func (f flowFailure) isOpen() bool { return f.Error != "" && !f.IsOver }

// join returns the more recent of f and g.
func (f flowFailure) join(g flowFailure) flowFailure {
	switch {
	case f.At.Equal(g.At):
		f.IsOver = f.IsOver || g.IsOver
	case latestPast(f.At, g.At).Equal(g.At):
		return g
	}
	return f
}

func (f flowFailures) join(g flowFailures) flowFailures {
	return flowFailures{f.Outgoing.join(g.Outgoing), f.Incoming.join(g.Incoming)}
}

// after returns f, updated with the failures of a connection that has closed.
func (f flowFailures) after(c *connection) flowFailures {
	last, broke := c.status(), c.failureReason()
	next := func(before flowFailure, flow flowStatus) flowFailure {
		switch {
		case flow.Failing > 0:
			return flowFailure{Error: flow.Error, Diverged: flow.Diverged, Cells: flow.Failing, At: wallTime()}
		case broke != "" && flow.Uncopied > 0 && !before.isOpen():
			return flowFailure{Error: broke, At: wallTime()}
		}
		return before
	}
	return flowFailures{next(f.Outgoing, last.Outgoing), next(f.Incoming, last.Incoming)}
}

// failureReason returns why a connection has closed, or "" if it was closed on purpose to be reopened.
// Only the dialling end can tell the two apart.
func (c *connection) failureReason() string {
	err := context.Cause(c.ctx)
	isDeliberate := errors.Is(err, errReopen) || errors.Is(err, errStopping) || errors.Is(err, context.Canceled)
	if !c.link.Dials() || isDeliberate || status.Code(err) == codes.Aborted {
		return ""
	}
	return printable("the connection ended: " + status.Convert(err).Message())
}

// showIn adds the past failure f to flow, the status of one direction of a link. Once the link has
// caught up, it marks f as over instead.
//
// As soon as keys get through again, the status keeps the error text but counts nothing as failing,
// because catching up may take a day and must not raise an alarm.
func (f *flowFailure) showIn(flow *flowStatus) {
	switch {
	case !f.isOpen() || flow.Failing > 0:
	case flow.Uncopied+flow.Comparing == 0:
		f.IsOver = true
	case f.Cells > 0 && flow.Unproven > 0:
		flow.Error = f.Error
		flow.Diverged = f.Diverged
		flow.Failing = min(f.Cells, flow.Unproven)
	default:
		flow.Error = "retrying after this error: " + f.Error
	}
}
