package observe

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/member/crowded"
	"github.com/ringd/ringd/internal/monitor"
	"github.com/ringd/ringd/internal/monitor/hot"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/ring"
)

// Config holds the dependencies of an Observer.
type Config struct {
	// Began is when the member started.
	Began   time.Time
	Alarms  monitor.Config
	Events  *event.Bus
	Metrics *metrics.Set
	Crowded *crowded.Tracker
	// Registry is the registry of the program that embeds the member, or nil.
	Registry prometheus.Registerer
	// State returns the current cluster state.
	State func() *state.State
	// Read returns a snapshot of the member's state.
	Read func() *reading.Reading
	// Query sends a query to the monitor of another member.
	Query func(ctx context.Context, to ring.MemberID, query []byte) ([]byte, error)
	// Warnings returns the warnings of the member's status.
	Warnings func() []string
}

// Observer holds a member's metrics and alarms. Requests may be recorded concurrently.
type Observer struct {
	config   Config
	registry *prometheus.Registry
	hot      *hot.Sampler
	monitor  *monitor.Monitor
	// registered is the collector that was registered with Config.Registry, or nil.
	registered prometheus.Collector
}

// New returns an observer whose monitor is not started yet.
func New(c Config) *Observer {
	ob := &Observer{config: c, hot: hot.NewSampler(c.Began)}
	ob.monitor = monitor.New(c.Alarms, monitor.Member{
		Read: c.Read, Events: c.Events, Hot: ob.hot, Query: c.Query, Warnings: c.Warnings,
	})
	ob.registry = c.Metrics.Registry(ob.monitor)
	return ob
}

// Monitor returns the monitor, which raises the member's alarms.
func (ob *Observer) Monitor() *monitor.Monitor { return ob.monitor }

// Registry returns the metrics that the member serves at /metrics.
func (ob *Observer) Registry() *prometheus.Registry { return ob.registry }

// RegisterMetrics registers the metrics with the program that embeds the member, if it has asked for them.
func (ob *Observer) RegisterMetrics(context.Context) error {
	if ob.config.Registry == nil {
		return nil
	}
	all := ob.config.Metrics.Collector(ob.monitor)
	if err := ob.config.Registry.Register(all); err != nil {
		return fmt.Errorf("the member's metrics can't be registered; give each member of a process its own labels, with prometheus.WrapRegistererWith: %w", err)
	}
	ob.registered = all
	return nil
}

// UnregisterMetrics undoes RegisterMetrics. Further calls do nothing.
func (ob *Observer) UnregisterMetrics() error {
	if ob.registered != nil {
		ob.config.Registry.Unregister(ob.registered)
		ob.registered = nil
	}
	return nil
}
