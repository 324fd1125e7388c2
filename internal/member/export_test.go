package member

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/yield"
	"github.com/ringd/ringd/internal/member/maintenance"
	"github.com/ringd/ringd/internal/member/stoppolicy"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// This file serves the tests in package member_test. They can't be in package member, because they
// import membertest, which imports member.

const (
	StopWithin   = stopWithin
	UnawaitedMax = unawaitedMax
)

var (
	ErrNotServing = errNotServing
	NewMember     = newMember
)

func (c *Config) SetFormerClusterWait(d time.Duration)  { c.formerClusterWait = d }
func (c *Config) SetGiveUpAfter(d time.Duration)        { c.giveUpAfter = d }
func (c *Config) SetGoAwayWithin(d time.Duration)       { c.goAwayWithin = d }
func (c *Config) SetPodsEvery(d time.Duration)          { c.podsEvery = d }
func (c *Config) SetRemoveGatewayAfter(d time.Duration) { c.removeGatewayAfter = d }
func (c *Config) SetStopTimes(d stoppolicy.StopDelays)  { c.stopTimes = d }

func (e Endpoints) Write(dir string) error { return e.write(dir) }

func (m *Member) Cancel()                       { m.cancel() }
func (m *Member) DirChecked() *atomic.Bool      { return &m.dirChecked }
func (m *Member) Joining() context.Context      { return m.joining }
func (m *Member) MaintenanceInput() upkeep.Look { return m.maintenanceInput() }
func (m *Member) Read() *reading.Reading        { return m.read() }
func (m *Member) Ready() (string, error)        { return m.ready() }
func (m *Member) Serving() *atomic.Bool         { return &m.serving }
func (m *Member) Yielder() *yield.Yielder       { return m.yielder }

func (m *Member) NewMaintenance(store maintenance.Storage) *maintenance.Runner {
	return m.newMaintenance(store)
}

func (m *Member) OpenHost(ctx context.Context) error             { return m.openHost(ctx) }
func (m *Member) OpenPorts(ctx context.Context) error            { return m.openPorts(ctx) }
func (m *Member) EnterCluster(ctx context.Context) (bool, error) { return m.enterCluster(ctx) }
func (m *Member) LearnTime(ctx context.Context, isRecorded bool) { m.learnTime(ctx, isRecorded) }

func (m *Member) OpenToRequests(ctx context.Context, isRecorded bool) error {
	return m.openToRequests(ctx, isRecorded)
}

func (s *Supervisor) Config() Config       { return s.config }
func (s *Supervisor) Token() chan struct{} { return s.token }

func NewClusterTransport(peers *peer.Transport) cluster.Transport { return clusterTransport{peers} }

func (m *Member) BeginRedisLead(w replica.Write, deadline time.Time, done func(quorum.Result, error)) {
	redisAdapter{m}.BeginLead(w, deadline, done)
}

// AttachState is attachState of a handler that has only a node.
func AttachState(node *cluster.Node, env replica.Envelope) replica.Envelope {
	h := &peerHandler{sharedState: &sharedState{node: node}}
	return h.attachState(env)
}
