package workload

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/history"
)

// Member is a member as clients reach it. It may be dead, cut off or paused.
type Member struct {
	Name string
	// Addr is the address of its gRPC services, and HTTPAddr that of its HTTP API. RedisAddr is
	// served if Args asks for it.
	Addr, HTTPAddr, RedisAddr string
	KV                        ringdv1.KVClient
	Ranges                    ringdv1.RangesClient
	Indexes                   ringdv1.IndexesClient
	Topics                    ringdv1.TopicsClient
	Transactions              ringdv1.TransactionsClient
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

// Session is one client's access to the cluster and to the history.
type Session struct {
	Client int
	Rand   *rand.Rand
	// Members returns the members that a client may ask now. They change during a run.
	Members func() []Member
	Record  Recorder
	// History returns the operations that have ended so far.
	History func() history.History
	// Timeout of one operation.
	Timeout time.Duration
	// Processes is only needed by workloads whose clients are processes.
	Processes Processes

	isPatient bool
}

const (
	// hastyAnswerWithin is the time limit of a request under faults. With a longer one, clients
	// would do little else than wait for members that are cut off.
	hastyAnswerWithin = time.Second
	// patientAnswerWithin is twice the default of members, so that a busy machine does not explain a timeout.
	patientAnswerWithin = 10 * time.Second
)

// Patient returns a session with time limits for a cluster without faults.
func (s *Session) Patient() *Session {
	patient := *s
	patient.isPatient = true
	patient.Timeout = attemptsMax * patientAnswerWithin
	return &patient
}

// answerWithin returns the time limit that a request names.
func (s *Session) answerWithin() *durationpb.Duration {
	if s.isPatient {
		return durationpb.New(patientAnswerWithin)
	}
	return durationpb.New(hastyAnswerWithin)
}

// Processes is what a workload needs to run its clients as processes.
type Processes struct {
	// Count is the number of clients.
	Count int
	// AddHost adds a host. It returns the beginning of a command line that runs a program there.
	AddHost func() ([]string, error)
	// Ringctl is the path of ringctl, if NeedsRingctl asks for it.
	Ringctl string
	// Dir is the directory of the run's logs.
	Dir string
	// Began is the moment from which the times of the history count.
	Began time.Time
	// Add records an operation with the times that it has.
	Add func(history.Op)
}

// Do makes and records one operation at the member. call fills in what the client saw, and its error
// decides the outcome.
func (s *Session) Do(
	ctx context.Context, m Member, op history.Op, call func(context.Context, *history.Op) error,
) history.Op {
	op.Client = s.Client
	op.Member = m.Name
	op = s.Record.Begin(op)
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	err := call(ctx, &op)
	return s.end(op, err)
}

// fork returns a session for another goroutine of the same client.
func (s *Session) fork() *Session {
	forked := *s
	forked.Rand = rand.New(rand.NewPCG(s.Rand.Uint64(), 0))
	return &forked
}

// finalReaders is how many keys forEach works on at a time. One after the other, thousands of keys would take too long.
const finalReaders = 16

// forEach calls do for each key, from several goroutines. A goroutine stops at its first error, and
// forEach returns one of these errors.
func (s *Session) forEach(keys []string, do func(s *Session, key string) error) error {
	var all sync.WaitGroup
	errs := make([]error, finalReaders)
	for n := range errs {
		s := s.fork()
		all.Go(func() {
			for i := n; i < len(keys) && errs[n] == nil; i += finalReaders {
				errs[n] = do(s, keys[i])
			}
		})
	}
	all.Wait()
	return cmp.Or(errs...)
}

// end records an operation with the outcome that its error stands for.
func (s *Session) end(op history.Op, err error) history.Op {
	op.Outcome = outcome(op, err)
	s.recordFailure(&op, err)
	if err != nil {
		op.Error = err.Error()
	}
	return s.Record.End(op)
}
