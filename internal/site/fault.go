package site

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// fault is the error of a flow at the moment when one of its lines ended. The next line has no error until it comes to the same
// work, so the status shows the fault until that work has succeeded.
//
// Any member may get the next line. So only a survey can tell that a fault is over, and surveys pass faults on to all members.
type fault struct {
	Error string
	// Cells were failing. They are 0 if the line itself broke before it had caught up.
	Cells  int
	At     time.Time
	IsOver bool
}

// faults are the last ones of a linked type.
type faults struct {
	Outgoing, Incoming fault `json:",omitzero"`
}

func (f fault) isOpen() bool { return f.Error != "" && !f.IsOver }

// join returns the later of two faults.
func (f fault) join(g fault) fault {
	switch {
	case f.At.Equal(g.At):
		f.IsOver = f.IsOver || g.IsOver
	case latestPast(f.At, g.At).Equal(g.At):
		return g
	}
	return f
}

func (f faults) join(g faults) faults {
	return faults{f.Outgoing.join(g.Outgoing), f.Incoming.join(g.Incoming)}
}

// after returns the faults once a line has ended.
func (f faults) after(l *line) faults {
	last, broke := l.status(), l.breakage()
	next := func(before fault, flow flowStatus) fault {
		switch {
		case flow.Failing > 0:
			return fault{Error: flow.Error, Cells: flow.Failing, At: wallTime()}
		case broke != "" && flow.Uncopied > 0 && !before.isOpen():
			return fault{Error: broke, At: wallTime()}
		}
		return before
	}
	return faults{next(f.Outgoing, last.Outgoing), next(f.Incoming, last.Incoming)}
}

// breakage says why a line has ended, or is empty if one of its ends has made way for another line. Only the end that dials can
// tell the two apart.
func (l *line) breakage() string {
	err := context.Cause(l.ctx)
	if !l.link.Dials() || errors.Is(err, errReopen) || errors.Is(err, errStopping) || errors.Is(err, context.Canceled) || status.Code(err) == codes.Aborted {
		return ""
	}
	return printable("the connection ended: " + status.Convert(err).Message())
}

// showIn adds the fault to a flow over all cells, or notes that it is over. Its cells count as failing until keys get through
// again. The rest of the work may take a day, and must not raise an alarm.
func (f *fault) showIn(flow *flowStatus) {
	switch {
	case !f.isOpen() || flow.Failing > 0:
	case flow.Uncopied+flow.Comparing == 0:
		f.IsOver = true
	case f.Cells > 0 && flow.Unproven > 0:
		flow.Error, flow.Failing = f.Error, min(f.Cells, flow.Unproven)
	default:
		flow.Error = "retrying after this error: " + f.Error
	}
}
