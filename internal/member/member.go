package member

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/access/password"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/base/yield"
	"github.com/ringd/ringd/internal/feature/entity"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/feature/site"
	"github.com/ringd/ringd/internal/member/backups"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/member/crowded"
	"github.com/ringd/ringd/internal/member/data"
	"github.com/ringd/ringd/internal/member/elastic"
	"github.com/ringd/ringd/internal/member/maintenance"
	"github.com/ringd/ringd/internal/member/observe"
	"github.com/ringd/ringd/internal/member/pods"
	"github.com/ringd/ringd/internal/member/ports"
	"github.com/ringd/ringd/internal/member/quotas"
	"github.com/ringd/ringd/internal/member/services"
	"github.com/ringd/ringd/internal/member/stopcheck"
	"github.com/ringd/ringd/internal/member/topics"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/request"
)

// Member is a running member of a cluster. It wires its parts together, and passes the calls of
// packages request and admin on to them.
type Member struct {
	sharedState
	// ownServices lists the services that this member runs.
	ownServices []*entity.Definition
	// storeFiles is how many files the store may keep open.
	storeFiles int
	passwords  *password.Checker
	yielder    *yield.Yielder

	observer  *observe.Observer
	events    *event.Bus
	redisKeys *redisStore
	crowded   *crowded.Tracker
	groups    feed.GroupMonitor
	waits     *feed.ChangeWaiter
	sites     *site.Service
	admitter  *coordinator.Admitter
	handler   *peerHandler

	// The following components are opened at startup, in this order. At a gateway, m.data and m.large
	// stay nil.
	conns       ports.ConnLimiters
	access      *ports.AccessControl
	time        *coordinator.TimeOfDay
	services    *services.Router
	topics      *topics.Connector
	elastic     *elastic.Membership
	pods        *pods.Watcher
	terminator  *pods.Terminator
	stopChecker *stopcheck.Checker
	quotas      *quotas.Tracker
	core        *request.Core
	servers     *ports.Servers
	backups     *backups.Service
	data        *data.Store
	large       *data.LargeCollections
	coord       *coordinator.Coordinator
	maintenance *maintenance.Runner
	client      *client.Client

	// unreachable says why other hosts can't reach the member. It is empty unless checkLoopback has found a reason.
	unreachable string

	// unawaited is a semaphore with one element for each running write whose client does not wait for the answer.
	unawaited chan struct{}

	// joining is the context of the automatic join. It is cancelled when the member is about to leave or stop.
	joining    context.Context
	endJoining context.CancelFunc

	// stops has the stop functions of the features that were started.
	stops []func() error
	// gatewayLeft is set once a gateway has taken itself out of the cluster.
	gatewayLeft atomic.Bool
}

// newMember returns a member whose components are wired together, but have not opened any file or port yet.
func newMember(config Config, own []*entity.Definition) *Member {
	m := &Member{
		sharedState: sharedState{
			config: config, began: clock.Now(), memory: memory.Divide(config.Memory), metrics: metrics.NewSet(),
			running: gate.New(), inFlight: gate.New(), failed: make(chan error, 1),
		},
		ownServices: own, unawaited: make(chan struct{}, unawaitedMax), passwords: password.NewChecker(),
		yielder: yield.New(),
	}
	f := &m.sharedState
	f.limits = memory.NewLimits(f.memory)
	f.leave = f.inFlight.Leave
	f.ctx, f.cancel = context.WithCancel(context.Background())
	// All components report events through the logger, so replace it before creating them.
	m.events = event.NewBus(config.Logger)
	m.config.Logger = m.events.Logger()
	m.crowded = m.newCrowded()
	m.observer = m.newObserver()
	m.waits = feed.NewChangeWaiter(feedPeers{m}, f.limits[memory.FeedPositions])
	m.sites = m.newSites()
	m.joining, m.endJoining = context.WithCancel(f.ctx)
	pacer := pacing.New(runtime.GOMAXPROCS(0), m.observer.RecordWork)
	m.admitter = coordinator.NewAdmitter(admission.DefaultConfig(), pacer, f.metrics)
	m.redisKeys = newRedisStore(m)
	m.handler = &peerHandler{sharedState: f, admitter: m.admitter, waits: m.waits, redisKeys: m.redisKeys}
	return m
}

// Endpoints returns the addresses at which the member serves.
func (m *Member) Endpoints() Endpoints { return m.endpoints }

// Name returns the name of the member.
func (m *Member) Name() string { return m.config.Name }

// Client returns an in-process client of this member. The caller need not close it: the member does.
func (m *Member) Client() *client.Client { return m.client }

// Reaches returns the names of the other members that this one can reach, sorted.
func (m *Member) Reaches() []string {
	var names []string
	for id, other := range m.node.State().Members {
		if !other.Gone && m.peers.Reachable(id) {
			names = append(names, other.Name)
		}
	}
	slices.Sort(names)
	return names
}
