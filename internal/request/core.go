package request

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/base/pause"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/internal/feature/topic"
	"github.com/ringd/ringd/internal/feature/txn/hold"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/feeds"
	"github.com/ringd/ringd/internal/request/idempotency"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/internal/request/listing"
	"github.com/ringd/ringd/internal/request/records"
	"github.com/ringd/ringd/internal/request/workpool"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// Member is what the core needs of the member that it runs in. Its errors are *replica.Error.
type Member interface {
	records.Member
	listing.Member
	feeds.Member
	idempotency.Member

	// BeginGet and BeginWrite are the asynchronous forms of Get and Write. They call done() exactly
	// once with the outcome, from any goroutine, possibly before they return. The callback must not
	// block. The methods block only if the cluster state lacks the bucket type or the partitions'
	// owners.
	BeginGet(ctx context.Context, g replica.Get, done func(quorum.Result, error))
	BeginWrite(ctx context.Context, w replica.Write, done func(quorum.Result, error))
	// SendThen begins a write and does not wait for its outcome. The write continues when ctx ends.
	// Unless SendThen returns an error, it calls ended() once, when the write is over.
	SendThen(ctx context.Context, w replica.Write, ended func()) error
	// Call forwards a call to a member that runs the service. The context has a deadline.
	Call(ctx context.Context, call replica.Call) (replica.CallAnswer, error)
}

// Core carries out the requests of one member's clients. Methods such as WithFeeds return a copy
// with an additional feature. All copies share their limits.
type Core struct {
	member    Member
	admission Admission
	*sharedState

	feeds   *feeds.Service // nil without WithFeeds
	records *records.Service
	admin   adminBackend // zero without WithAdministrator
	hub     func() (*topic.Hub, error)
	redis   func() (*store.Store, error)
}

// sharedState is what the copies of a Core have in common.
type sharedState struct {
	// These limit the bytes of writes in flight and of service call arguments in flight, respectively.
	writing, calling *byteBudget
	errWriteBytes    error

	pacer       *pacing.Pacer
	workers     *workpool.Pool
	check       *checks.Checker
	keys        *keyio.KeyAccessor
	listing     *listing.Service
	idempotency *idempotency.Service
	hold        hold.Gate
	pauses      pause.Detector
	sentAfter   func(context.Context) time.Time // may be nil
	quotas      Quotas                          // nil without EnforceQuotas
	inParts     chan struct{}                   // semaphore with an element for each running GetInParts
	// inPartsWaiting counts the GetInParts requests that wait for the semaphore inParts.
	inPartsWaiting atomic.Int32
	// streamsFull counts the requests refused because their stream had too many in flight. slowReaders
	// counts those refused because their client read its responses too slowly.
	streamsFull, slowReaders atomic.Uint64
}

// New returns the Core for the member m. Each request must pass the given admission control before
// it reaches m.
func New(m Member, a Admission) *Core {
	c := &Core{member: m, admission: a, hub: noHub, redis: noRedis}
	c.sharedState = &sharedState{
		pacer:   pacing.New(runtime.GOMAXPROCS(0), pacing.Discard),
		workers: workpool.New(),
		check:   checks.New(m),
		keys:    keyio.New(m),
		inParts: make(chan struct{}, inPartsMax),
	}
	// restoreExecutor and requestTranslator point to this original Core. So they must not use fields
	// that WithFeeds and similar methods set only in a copy.
	c.records = records.New(m, c.workers, restoreExecutor{c}, noRedis)
	c.idempotency = idempotency.New(m, c.workers, requestTranslator{c})
	c.listing = listing.New(m, c.workers, checkReveals)
	c.LimitBytes(memory.Unpooled(writeBytesMax))
	return c
}

// Close ends the core's idle goroutines. Requests that are in flight continue.
func (c *Core) Close() { c.workers.Close() }
