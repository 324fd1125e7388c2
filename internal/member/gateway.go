package member

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/member/elastic"
	"github.com/ringd/ringd/replica"
)

// leaveAsGateway removes this gateway (a member that stores no data) from the cluster. No data
// moves, so the cluster setting "elastic" is not required. The gateway stops its work first,
// because the other members refuse its messages once it has left. The caller must then close the
// member, even after an error.
func (m *Member) leaveAsGateway(ctx context.Context) error {
	m.drainClients()
	_ = m.stopFeatures() // leave even if a service handler ignores cancellation and fails to stop
	m.stopServing()
	ctx, cancel := context.WithTimeout(ctx, agreeWithin)
	defer cancel()
	for {
		err := m.node.Apply(ctx, state.Command{RemoveMember: &state.RemoveMember{ID: m.dir.ID()}})
		switch {
		case err == nil, replica.ReasonOf(err) == replica.ReasonRemoved: // ReasonRemoved: an earlier try succeeded
			m.gatewayLeft.Store(true)
			m.fail(cluster.ErrLeft)
			return nil
		case replica.KindOf(err) != replica.KindUnknown || !clock.Sleep(ctx, elastic.RetryEvery):
			return fmt.Errorf("this gateway has not left the cluster; remove it with \"ringctl remove %s\": %w", m.config.Name, err)
		}
	}
}

// mustRejoin reports whether a gateway has ended with an error after which it joins again by itself.
func mustRejoin(err error) bool {
	return errors.Is(err, cluster.ErrRemovedWhileAway) || errors.Is(err, cluster.ErrGatewayOutdated)
}

// resetGateway prepares the directory of this closed gateway for a new member of the same
// name. If it knows no address to join at, it returns the error with which the gateway has ended.
func (m *Member) resetGateway(removal error) error {
	witness := m.node.RemovalWitness()
	if witness == "" && len(m.config.Join) == 0 {
		return removal
	}
	dir, err := datadir.Open(m.config.DataDir, m.config.Name)
	if err != nil {
		return err
	}
	event.GatewayRejoining.Report(m.config.Logger, "name", dir.Name(), "former id", dir.ID())
	return errors.Join(dir.ResetToJoin(witness), dir.Close())
}
