package member

import (
	"context"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/internal/member/backups"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/member/data"
	"github.com/ringd/ringd/internal/member/maintenance"
	"github.com/ringd/ringd/internal/member/observe"
	"github.com/ringd/ringd/internal/member/ports"
	"github.com/ringd/ringd/internal/member/quotas"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/ring"
)

// Internals are the components of a started member. Package membertest uses them to inject faults, and
// to look at what no client sees. The product must not use them.
type Internals struct {
	ID     ring.MemberID
	Config Config
	// Context ends with Member.Close.
	Context context.Context
	// InFlight counts the requests in flight, and Unawaited the writes whose clients don't wait.
	InFlight  *gate.Gate
	Unawaited chan struct{}

	Admitter    *coordinator.Admitter
	Backups     *backups.Service
	Conns       ports.ConnLimiters
	Coordinator *coordinator.Coordinator
	Core        *request.Core
	Handler     peer.Handler
	Maintenance *maintenance.Runner
	Metrics     *metrics.Set
	Node        *cluster.Node
	Observer    *observe.Observer
	Peers       *peer.Transport
	Quotas      *quotas.Tracker
	Servers     *ports.Servers
	Store       *data.Store // nil at a gateway
}

// InternalsOf returns the components of a member whose start has succeeded.
func InternalsOf(m *Member) Internals {
	return Internals{
		ID:          m.dir.ID(),
		Config:      m.config,
		Context:     m.ctx,
		InFlight:    m.inFlight,
		Unawaited:   m.unawaited,
		Admitter:    m.admitter,
		Backups:     m.backups,
		Conns:       m.conns,
		Coordinator: m.coord,
		Core:        m.core,
		Handler:     m.handler,
		Maintenance: m.maintenance,
		Metrics:     m.metrics,
		Node:        m.node,
		Observer:    m.observer,
		Peers:       m.peers,
		Quotas:      m.quotas,
		Servers:     m.servers,
		Store:       m.data,
	}
}
