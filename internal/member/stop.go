package member

import (
	"errors"
	"time"

	"github.com/ringd/ringd/internal/event"
)

// watchNode ends the member if its cluster node fails.
func (m *Member) watchNode() {
	select {
	case err := <-m.node.Failed():
		m.fail(err)
	case <-m.ctx.Done():
	}
}

// fail notes the error that ends the member. Only the first one counts.
func (m *Member) fail(err error) {
	select {
	case m.failed <- err:
	default:
	}
}

// Failed returns a channel that receives an error if the member can't go on. The caller then has to close the
// member.
func (m *Member) Failed() <-chan error { return m.failed }

// Close stops the member cleanly. It waits a short time for requests under way, and the vnodes note that they
// were stopped cleanly.
func (m *Member) Close() error {
	if m.serving.Swap(false) {
		event.Stopping.Report(m.config.Logger)
	}
	m.cancel()
	var errs []error
	if m.health != nil {
		m.health.Shutdown()
	}
	if m.dir != nil {
		errs = append(errs, RemoveEndpoints(m.config.DataDir))
	}
	if m.grpc != nil {
		m.stopServing()
	}
	if m.pool != nil {
		errs = append(errs, m.pool.Close())
	}
	if m.node != nil {
		errs = append(errs, m.node.Close())
	}
	if m.peers != nil {
		errs = append(errs, m.peers.Close())
	}
	if m.grpc != nil {
		m.grpc.Stop()
	}
	if m.http != nil {
		errs = append(errs, m.http.Close())
	}
	<-m.running.Close()
	if m.store != nil {
		errs = append(errs, m.store.Close())
	}
	if m.dir != nil {
		errs = append(errs, m.dir.Close())
	}
	if m.tracer != nil {
		m.tracer.Close()
	}
	m.events.Close()
	return errors.Join(errs...)
}

// stopWithin bounds waiting for requests that are under way at a clean stop.
const stopWithin = 2 * time.Second

// stopServing refuses new requests of clients, and waits up to stopWithin for those that are under way.
func (m *Member) stopServing() {
	select {
	case <-m.handler.inFlight.Close():
	case <-time.After(stopWithin):
	}
}
