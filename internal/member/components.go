package member

import (
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/feature/topic"
	"github.com/ringd/ringd/internal/member/crowded"
	"github.com/ringd/ringd/internal/member/elastic"
	"github.com/ringd/ringd/internal/member/observe"
	"github.com/ringd/ringd/internal/member/quotas"
	"github.com/ringd/ringd/internal/member/services"
	"github.com/ringd/ringd/internal/member/topics"
	"github.com/ringd/ringd/ring"
)

// This file connects the smaller subpackages to the rest of the member.

// nodeState returns the current cluster state. Unlike m.node.State, it can be passed as a callback
// before m.node is set.
func (m *Member) nodeState() *state.State { return m.node.State() }

func (m *Member) newCrowded() *crowded.Tracker {
	return crowded.New(crowded.Config{
		State:         m.nodeState,
		Get:           m.getUncounted,
		IntervalScale: m.config.Alarms.Patience,
		Logger:        m.config.Logger,
	})
}

func (m *Member) newObserver() *observe.Observer {
	return observe.New(observe.Config{
		Began:    m.began,
		Alarms:   m.config.Alarms,
		Events:   m.events,
		Metrics:  m.metrics,
		Crowded:  m.crowded,
		Registry: m.config.Registry,
		State:    m.nodeState,
		Read:     m.read,
		Query:    siteAdapter{m}.Query,
		Warnings: admin.NewAdmin(m).Warnings,
	})
}

func (m *Member) newServices() *services.Router {
	return services.New(services.Config{
		Own:            m.ownServices,
		Quotas:         m.quotas,
		Self:           m.dir.ID(),
		Node:           m.node,
		Peers:          m.peers,
		Coordinator:    m.coordinating.Load,
		Enter:          m.enter,
		ActiveCallsMax: m.admitter.JobLimit,
		AwaitTurn:      m.admitter.Pacer().AwaitTurn,
		Metrics:        m.metrics,
		Tracer:         m.tracer,
		Logger:         m.config.Logger,
	})
}

func (m *Member) newTopics() *topics.Connector {
	return topics.New(topics.Config{
		Self:          m.dir.ID(),
		Node:          m.node,
		Peers:         m.peers,
		Memory:        m.limits,
		TimeOfDay:     m.TimeOfDay,
		LossyChannels: m.config.RedisLossyChannels,
		HasFailed:     m.broken.Load,
		Logger:        m.config.Logger,
	})
}

// hubForClients returns the publish/subscribe hub, or an error if clients can't use it.
func (m *Member) hubForClients() (*topic.Hub, error) {
	if !m.serving.Load() || m.broken.Load() {
		return nil, errNotServing
	}
	return m.topics.Hub(), nil
}

func (m *Member) newElastic() *elastic.Membership {
	return elastic.New(elastic.Config{
		Self:       m.dir.ID(),
		Name:       m.config.Name,
		Node:       m.node,
		AutoCommit: m.config.AutoCommit,
		Kubernetes: m.config.Kubernetes,
		Logger:     m.config.Logger,
	})
}

func (m *Member) newQuotas() *quotas.Tracker {
	return quotas.New(quotas.Config{
		Self:      m.dir.ID(),
		State:     m.nodeState,
		Reaches:   func(id ring.MemberID) bool { return m.coord.Reaches(id) },
		Query:     siteAdapter{m}.Query,
		ExpiredBy: func() time.Time { return m.time.Now().Earliest },
		Yielder:   m.yielder,
		Logger:    m.config.Logger,
	})
}
