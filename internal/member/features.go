package member

import (
	"context"
	"errors"
	"sync"

	"github.com/ringd/ringd/client"
)

// lifecycleHooks holds the start, run and stop functions of one feature of a member. Features start
// once the member has joined its cluster, its store is open and the partitions have owners. Any of
// the functions may be nil.
type lifecycleHooks struct {
	// start prepares the feature. If it returns an error, the member fails to start.
	start func(context.Context) error
	// run is called after start, in a goroutine. It has to return when the member's context ends.
	run func()
	// stop is called when the member stops, while it still serves. It is called after a failed
	// start, too, and may be called twice.
	stop func() error
}

// features lists the member's features in the order in which they start. They stop in the same
// order.
func (m *Member) features() []lifecycleHooks {
	return []lifecycleHooks{
		{run: m.watchNode},
		{run: func() { m.core.Pauses().Run(m.ctx) }},
		{run: func() { m.crowded.Watch(m.ctx) }},
		{run: func() { m.time.Watch(m.ctx, m.setClock) }},
		{run: func() { m.services.Probe(m.ctx) }},
		{run: m.redisKeys.sweep, stop: m.redisKeys.stop},
		{run: m.redisKeys.collect},
		{start: m.topics.AnnounceStart, stop: m.topics.Stop},
		{run: func() { m.coord.AdoptStates(m.ctx) }},
		{run: func() { m.coord.RunJoints(m.ctx) }},
		{run: func() { m.admitter.Run(m.ctx, m.coord.ProbeQueues) }},
		{
			start: func(context.Context) error { m.quotas.Follow(); return nil },
			run:   func() { m.quotas.Exchange(m.ctx) },
		},
		{run: m.measureQuotas},

		{start: m.beginToServe}, // from here on the member serves, so the features below can send it requests

		{start: m.openLocalClient},
		{start: m.observer.RegisterMetrics, stop: m.observer.UnregisterMetrics},
		{start: m.startServices, stop: m.services.Stop},
		{start: m.startMonitor},
		{
			start: func(context.Context) error { m.servers.UpdateHealth(); return nil },
			run:   func() { m.servers.WatchHealth(m.ctx) },
		},
		{run: m.watchGroups},
		{run: m.sites.Run, stop: func() error { m.sites.Close(); return nil }},
		{run: m.watchCollections},
		{run: m.watchTypeSizes},
		{run: func() { m.servers.DisconnectRemovedUsers(m.ctx) }},
		{run: m.makeBackups},
		{run: func() { m.elastic.Join(m.joining) }},
		{run: func() { m.pods.Run(m.ctx) }},
	}
}

func (m *Member) startFeatures(ctx context.Context) error {
	for _, f := range m.features() {
		if f.stop != nil {
			m.stops = append(m.stops, f.stop)
		}
		if f.start != nil {
			if err := f.start(ctx); err != nil {
				return err
			}
		}
		if f.run != nil {
			m.running.Go(f.run)
		}
	}
	return nil
}

func (m *Member) beginToServe(context.Context) error {
	m.serving.Store(true)
	return nil
}

// openLocalClient creates the in-process client for the program that embeds the member.
func (m *Member) openLocalClient(ctx context.Context) (err error) {
	m.client, err = client.DialLocal(ctx, m.servers.Local())
	return err
}

// startServices gives the handlers the same client that the program has.
func (m *Member) startServices(ctx context.Context) (err error) {
	c := m.Client()
	if s := m.config.supervisor; s != nil && m.isGateway() {
		c, err = s.switchClientTo(ctx, m)
		if err != nil {
			return err
		}
	}
	m.services.Start(c, m.time)
	return nil
}

// startMonitor samples the member's state once, and then keeps sampling it until the member stops.
func (m *Member) startMonitor(context.Context) error {
	m.running.Go(m.observer.Monitor().Start(m.ctx))
	return nil
}

func (m *Member) watchCollections() {
	if !m.isGateway() {
		m.large.Watch(m.ctx)
	}
}

func (m *Member) watchTypeSizes() {
	if !m.isGateway() {
		m.data.WatchTypeSizes(m.ctx, m.config.Alarms.Patience)
	}
}

func (m *Member) measureQuotas() {
	if !m.isGateway() {
		m.quotas.Measure(m.ctx, m.data.Engine())
	}
}

// stopFeatures stops all features and closes the change feed readers. The member keeps serving
// meanwhile, because entities (stateful service instances) must save their state, and consumer
// groups their positions.
func (m *Member) stopFeatures() error {
	var feeds sync.WaitGroup
	defer feeds.Wait()
	if m.core != nil {
		feeds.Go(m.core.CloseFeeds)
	}
	var errs []error
	for _, stop := range m.stops {
		errs = append(errs, stop())
	}
	return errors.Join(errs...)
}
