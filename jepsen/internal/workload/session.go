package workload

import (
	"context"
	"math/rand/v2"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/history"
)

// Member is a member as clients reach it. It may be dead, cut off or paused.
type Member struct {
	Name string
	// Addr is the address of its gRPC services.
	Addr string
	KV   ringdv1.KVClient
	// DataTypes updates and reads counters, sets and maps.
	DataTypes ringdv1.DataTypesClient
	// Admin is used to set things up and to read the ring. Faults are made by nemeses only.
	Admin ringdv1.AdminClient
}

// Recorder records operations. Several clients may use it at the same time.
type Recorder interface {
	// Begin sets the operation's id and start time.
	Begin(op history.Op) history.Op
	// End records the operation with its end time.
	End(op history.Op) history.Op
}

// Session is what one client works with.
type Session struct {
	Client int
	Rand   *rand.Rand
	// Members returns the members that a client may ask now. They change during a run.
	Members func() []Member
	Record  Recorder
	// Timeout of one operation.
	Timeout time.Duration
	// Processes is only needed by workloads whose clients are processes.
	Processes Processes
}

// Processes is what a workload needs to run its clients as processes.
type Processes struct {
	// Count is the number of clients.
	Count int
	// AddHost adds a host. It returns the beginning of a command line that runs a program there.
	AddHost func() ([]string, error)
	// Dir is the directory of the run's logs.
	Dir string
	// Began is the moment from which the times of the history count.
	Began time.Time
	// Add records an operation with the times that it has.
	Add func(history.Op)
}

// Do makes and records one operation at the member. call fills in what the client saw, and its error
// decides the outcome.
func (s *Session) Do(ctx context.Context, m Member, op history.Op, call func(context.Context, *history.Op) error) history.Op {
	op.Client, op.Member = s.Client, m.Name
	op = s.Record.Begin(op)
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	err := call(ctx, &op)
	return s.end(op, err)
}

// end records an operation with the outcome that its error stands for.
func (s *Session) end(op history.Op, err error) history.Op {
	op.Outcome = outcome(op, err)
	if err != nil {
		op.Error = err.Error()
	}
	return s.Record.End(op)
}
