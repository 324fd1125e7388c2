package store

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/base/workers"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/script"
	"github.com/ringd/ringd/internal/feature/txn/turns"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Member is the interface through which a Store uses the cluster member that hosts it. Its methods
// return errors of type *replica.Error.
type Member interface {
	ID() ring.MemberID
	State() *state.State
	Change(ctx context.Context, change func(*state.State) (state.Command, error)) error
	BucketType(ctx context.Context, name string) (replica.BucketType, error)
	TimeOfDay() clock.Span
	IsUp(ring.MemberID) bool
	// CheckQuota returns an error if a storage quota of the database is used up.
	CheckQuota(db int) error
	liveness.OwnerWatcher
	// OwnersHealth pings the owners of a key, and returns what is known of them so far. It does not block.
	OwnersHealth(now time.Time, owners []ring.MemberID) liveness.Health

	// The next three methods don't block. They invoke each completion callback exactly once, from any
	// goroutine. The callbacks must not block.

	// BeginReads starts quorum reads, which are not counted as client requests. It does not retain the
	// slice.
	BeginReads([]ReadRequest)
	// BeginPeek reads k from the local vnode only. The result may be stale, or a Paxos proposal that
	// was never chosen. If the disk hangs, the callback may run long after the deadline.
	BeginPeek(k replica.Key, deadline time.Time, done func(causal.Object, error))
	// BeginLead starts a write with this member as its coordinator. The local vnode makes no Paxos
	// proposal for it after the deadline.
	BeginLead(w replica.Write, deadline time.Time, done func(quorum.Result, error))

	// JointCoordinator returns the member that can commit a joint write of the keys now, if there is one. It
	// does not block.
	JointCoordinator([]replica.Key) (_ ring.MemberID, ok bool)
	// WriteJointly carries out t in a joint write that this member coordinates. t has one condition on each
	// of its keys. The answer is nil if t was left out, and an error means that the outcome is unknown.
	WriteJointly(t *replica.Transact, deadline time.Time) (*replica.TransactAnswer, error)

	Write(ctx context.Context, w replica.Write) (quorum.Result, error)
	// WriteUncounted is like Write, but does not count as a client's request.
	WriteUncounted(ctx context.Context, w replica.Write) (quorum.Result, error)
	ReadRanges(
		ctx context.Context, partitions []ring.PartitionID, ask replica.Range, o replica.Options,
	) ([]quorum.Parts, error)

	// Forward passes a batch to Store.Receive at another member. It does not block. It calls done once,
	// and done must not block either.
	Forward(to ring.MemberID, m replica.RedisBatch, deadline time.Time, done func(replica.RedisAnswer, error))
	// Observe records metrics for a finished client call.
	Observe(ctx context.Context, o CallStats)
	// ReportContention warns the operator that transactions over several hash tags keep contending for
	// the given keyset. It is called at most once.
	ReportContention(keyset.ID)
}

// A ReadRequest is one read in a batch passed to Member.BeginReads.
type ReadRequest struct {
	Key      replica.Key
	Deadline time.Time
	Done     func(quorum.Result, error)
	// R is the read quorum. It is set only when reading a page of a large value.
	R replica.Count
}

// Get converts r to a replica.Get request.
func (r *ReadRequest) Get() replica.Get {
	get := replica.Get{Key: r.Key, Options: until(r.Deadline)}
	get.Options.R = r.R
	return get
}

// A CallStats describes a call for metrics and for the list of hot keys.
type CallStats struct {
	Key     replica.Key // the ringd key that stores the call's first Redis key
	IsWrite bool
	Bytes   int // size of the arguments for a write, or of the replies for a read
	Began   time.Time
	Err     error
}

// Counters holds the counters that a store increments. Their metrics document each of them.
type Counters struct{ Writes, Repeats, Transactions, SharedCommits, Waits, Settled, Joint *atomic.Int64 }

// A Store executes Redis commands at one member. It is safe for concurrent use.
type Store struct {
	member      Member
	counters    Counters
	engine      *script.Engine
	scripts     scriptCache
	keyQueues   turns.Queues[command.Key, *queuedCall]
	ledgerReads ledgerReads
	keyCounter  keyCounter
	// givingWay counts the calls in transactIfFree.
	givingWay atomic.Int64
	// jointQueues orders the batches that this member commits in joint writes. yielded has the keyset.IDs
	// that it leaves to their runners.
	jointQueues turns.Queues[keyset.ID, *incomingBatch]
	yielded     sync.Map

	contention   contentionDetector
	largeCommits firstSeenTimes
	cache        pageCache
	fetches      sync.Map // page reads in flight: maps pageName to *pageFetch
	// pagesListedMax is roughly how many pages the garbage collector checks at a time. It defaults to
	// the constant of the same name. Tests override it.
	pagesListedMax int
	collector      gcQueue
	// collectingSince is the start of the time that GarbageLag reports, or nil.
	collectingSince atomic.Pointer[time.Time]

	// The field fitting caches the latest cluster state in which the Redis bucket type existed and
	// was usable. The field preparing is a semaphore, held while a bucket type is being created.
	fitting   atomic.Pointer[state.State]
	preparing chan struct{}

	loops     eventLoops
	reads     keysetQueues[*activeCall]
	outgoing  keysetQueues[*pendingStep]
	spanning  keysetQueues[*pendingStep] // calls for joint writes, by their first keyset
	incoming  keysetQueues[*incomingBatch]
	senderID  uint64
	serial    atomic.Int64
	silent    silentOwners
	waiters   localWaiters
	waitLists waitLists
	// slowAt is when owners were last found to be slow, or nil.
	slowAt atomic.Pointer[time.Time]
	// givenUpAt has, for each database, when a call in its grace period last found that its client had
	// hung up, or nil.
	givenUpAt [redisdb.Count]atomic.Pointer[time.Time]
	// Executing batches as an owner and serving clients' calls have separate memory limits. A call
	// can't finish until its batch is executed, so a shared limit could deadlock.
	runnersMemory, callsMemory *memory.Limit

	ctx    context.Context // canceled by Close, once calls have had time to finish
	cancel context.CancelFunc
	// closing is canceled as soon as Close is called.
	closing    context.Context
	beginClose context.CancelFunc
	calls      *gate.Gate
	workers    *workers.Pool[func()]
	working    sync.WaitGroup // counts spawned jobs and active keyset queues
}

// New returns the store of a member.
func New(m Member, counters Counters, limits memory.Limits) *Store {
	s := &Store{
		member:        m,
		counters:      counters,
		engine:        script.NewEngine(script.DefaultLimits(), limits[memory.RedisScripts]),
		preparing:     make(chan struct{}, 1),
		senderID:      rand.Uint64(),
		runnersMemory: limits[memory.RedisRunners],
		callsMemory:   limits[memory.RedisCalls],
		calls:         gate.New(),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.closing, s.beginClose = context.WithCancel(s.ctx)
	s.workers = workers.New(func(job func()) {
		defer s.working.Done()
		job()
	})
	s.cache.memory = limits[memory.RedisPages]
	s.pagesListedMax = pagesListedMax
	s.loops.init(m)
	s.reads.init(s, startReader)
	s.outgoing.init(s, startSender)
	s.spanning.init(s, startJointSender)
	s.incoming.init(s, startRunner)
	return s
}

// spawn runs job in a goroutine that Close waits for. To avoid racing with Close, the caller must
// itself be such a goroutine, be a queue worker, or have entered s.calls.
func (s *Store) spawn(job func()) {
	s.working.Add(1)
	s.workers.Do(job)
}

// closeWithin is how long Close lets calls continue, so that they leave no locks behind.
const closeWithin = 2 * time.Second

// Close refuses further calls and batches, and waits for those in progress. It may be called again.
func (s *Store) Close() {
	defer time.AfterFunc(closeWithin, s.cancel).Stop()
	s.beginClose()
	<-s.calls.Close()
	s.working.Wait()
	s.cancel()
	s.workers.Close()
	s.loops.workers.Close()
}

// world returns the current time and limits for executing commands.
func (s *Store) world() (keyset.Environment, error) {
	now := s.member.TimeOfDay()
	if !now.Known() {
		return keyset.Environment{}, replica.TimeUnknown("which keys have expired")
	}
	return keyset.Environment{
		Earliest: now.Earliest,
		Latest:   now.Latest,
		Seed:     rand.Uint64(),
		BytesMax: s.member.State().Settings.ValueBytesMax,
		Eval:     s.engine.Eval,
		IsTimeUp: timeLimit(tryFor),
	}, nil
}

// tryFor bounds the execution time of commands outside a transaction. If it were much longer, the
// members that forward commands would assume that the executing owner has hung.
const tryFor = 100 * time.Millisecond

// timeLimit returns a function that reports whether d has passed since this call.
func timeLimit(d time.Duration) func() bool {
	began := clock.Now()
	return func() bool { return time.Since(began) > d }
}

// parallelMax bounds how many keysets one call reads or writes at the same time. That many writes
// are enough to amortize disk syncs.
const parallelMax = 64

// each calls do(i) concurrently for each i in [0, n). After an error it starts no more calls, and
// returns the first error.
func (s *Store) each(n int, do func(i int) error) error { return s.eachUpTo(parallelMax, n, do) }

// eachUpTo is like each, with at most atOnce calls at the same time.
func (s *Store) eachUpTo(atOnce, n int, do func(i int) error) error {
	var (
		taken   atomic.Int64
		first   atomic.Pointer[error]
		running sync.WaitGroup
	)
	work := func() {
		defer running.Done()
		for i := int(taken.Add(1)); i <= n && first.Load() == nil; i = int(taken.Add(1)) {
			if err := do(i - 1); err != nil {
				first.CompareAndSwap(nil, new(err))
			}
		}
	}
	helpers := max(min(n, atOnce)-1, 0)
	running.Add(1 + helpers)
	for range helpers {
		s.spawn(work)
	}
	work()
	running.Wait()
	if first.Load() != nil {
		return *first.Load()
	}
	return nil
}
