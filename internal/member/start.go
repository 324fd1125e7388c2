package member

import (
	"cmp"
	"context"
	"errors"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/version"
	"github.com/ringd/ringd/internal/entity"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/ring"
)

// Start starts a member that runs the given services, and returns when it serves. If the member must not take part in
// the cluster, the error says what to do.
func Start(ctx context.Context, config Config, services ...*entity.Definition) (*Member, error) {
	if err := cmp.Or(config.Validate(), checkServices(services)); err != nil {
		return nil, err
	}
	m := newMember(config, services)
	if err := m.start(ctx); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

// start opens the parts that the features need, each after those that it needs itself. Then it starts the features.
func (m *Member) start(ctx context.Context) error {
	if err := m.openHost(ctx); err != nil {
		return err
	}
	if err := m.openPorts(ctx); err != nil {
		return err
	}
	proven, err := m.enterCluster(ctx)
	if err != nil {
		return err
	}
	m.time.learn(ctx)
	if err := m.openToRequests(ctx, proven); err != nil {
		return err
	}
	if err := m.node.AwaitOwners(ctx); err != nil {
		return err
	}
	m.follow()
	m.node.OnChange(m.follow)
	if err := m.startFeatures(ctx); err != nil {
		return err
	}
	if err := m.endpoints.write(m.config.DataDir); err != nil {
		return err
	}
	at := m.endpoints
	event.Serving.Report(m.config.Logger, "name", m.config.Name, "grpc", at.GRPC, "gossip", at.Gossip, "http", at.HTTP, "redis", cmp.Or(at.Redis, "off"),
		"memory", bytesize.Format(m.config.Memory), "version", version.String())
	return nil
}

// openHost takes what the member needs of its host: its share of the files that may be open, its certificates, its data
// directory and its audit log.
func (m *Member) openHost(ctx context.Context) error {
	mayOpen, err := openFiles(m.config.Logger)
	if err != nil {
		return err
	}
	m.files = shareFiles(mayOpen, m.config.ClientsMax)
	if m.config.Redis != "" {
		m.files.shareWithRedis(m.config.ClientsMax, m.config.RedisSentinel != "")
	}
	m.servers.conns = newConns(m.files, m.config.ClientsPerAddress, m.config.Logger)
	if err := m.access.openTLS(); err != nil {
		return err
	}
	if err := waitForRoom(ctx, m.config.DataDir, m.config.Logger); err != nil {
		return err
	}
	if m.dir, err = cluster.OpenDir(m.config.DataDir, m.config.Name); err != nil {
		return err
	}
	m.config.Name = m.dir.Name()
	if err := RemoveEndpoints(m.config.DataDir); err != nil {
		return err
	}
	nameOf := func(id ring.MemberID) string { return m.node.NameOf(id) }
	if m.tracer, err = tracing.New(ctx, m.config.Traces, m.config.Name, nameOf, m.config.Logger); err != nil {
		return err
	}
	return m.access.openGuard()
}

// openPorts begins to accept connections.
func (m *Member) openPorts(ctx context.Context) error {
	l, err := m.config.openListeners(ctx)
	if err != nil {
		return err
	}
	m.endpoints, err = m.config.reachable(l.endpoints())
	if err == nil {
		err = m.connect(ctx)
	}
	if err != nil {
		return errors.Join(err, l.close())
	}
	m.servers.serve(l)
	return nil
}

// enterCluster has the member begin a cluster, join one or return to its own. It reports whether the agreed state has
// counted this start.
func (m *Member) enterCluster(ctx context.Context) (proven bool, _ error) {
	if err := m.node.Start(ctx); err != nil {
		return false, err
	}
	m.dirChecked.Store(true)
	m.access.warnOfIgnoredSettings()
	m.endpoints.Gossip = m.node.GossipAddress()
	agreed, cancel := context.WithTimeout(ctx, m.config.StartWithin)
	proven = m.node.WaitStarted(agreed)
	cancel()
	select {
	case err := <-m.node.Failed():
		return false, err
	default:
	}
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	if !proven {
		event.StartUnagreed.Report(m.config.Logger, "waited", m.config.StartWithin)
	}
	return proven, nil
}

// openToRequests makes the coordinator and the keeper. A storage member first opens its store, and starts the vnodes on it.
// Proven says that the agreed state has counted this start.
//
// A gateway has no store and no vnodes, and begins no repairs by itself. It has a keeper only so that a person can compare
// other members through it (ringctl verify).
func (m *Member) openToRequests(ctx context.Context, proven bool) error {
	m.followMembers() // before the keeper asks who is up
	if m.isGateway() {
		m.coord = m.newCoordinator()
		m.keeper = m.newKeeper(nil)
	} else {
		if err := m.data.open(ctx, m.files.store, proven, m.time, m.notice); err != nil {
			return err
		}
		m.coord = m.newCoordinator()
		m.keeper = m.newKeeper(m.data.store)
		m.running.Go(func() { m.keeper.run(m.ctx) })
		m.data.watchDisk()
	}
	m.coordinating.Store(m.coord)
	return nil
}

func (m *Member) newCoordinator() *coordinator {
	return &coordinator{
		self: m.dir.ID(), node: m.node, peers: m.peers, pool: m.data.pool, latency: newLatencies(), silence: &m.services.silence, time: m.time,
		hedges: &allowance{share: hedgeShare, most: hedgeBurst}, metrics: m.metrics, tracer: m.tracer, log: m.config.Logger,
		largeReads: newLargeReads(), catchUp: m.catchUp, newer: make(chan newerState, 1), full: m.admitter.full.Load,
	}
}
