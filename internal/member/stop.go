package member

import (
	"cmp"
	"errors"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/member/ports"
)

// Close stops the member cleanly. It drains its client connections, and waits briefly for requests
// in flight. The vnodes record the clean shutdown.
//
// Close also cleans up after a failed start, so each step has to cope with a part that was not opened.
func (m *Member) Close() error {
	if m.serving.Load() {
		event.Stopping.Report(m.config.Logger)
	}
	m.drainClients()
	errs := []error{m.stopFeatures()}

	// Stop serving.
	if m.serving.Swap(false) {
		m.topics.Finish()
	}
	m.cancel()
	if m.servers != nil {
		m.servers.StopHealth()
	}
	if m.dir != nil {
		errs = append(errs, RemoveEndpoints(m.config.DataDir))
	}
	isIdle := m.stopServing()

	// Close everything on which the member's goroutines may be blocked.
	if m.data != nil {
		errs = append(errs, m.data.Vnodes().Close())
	}
	if m.node != nil {
		errs = append(errs, m.node.Close())
	}
	if m.peers != nil {
		m.peers.Drain()
		errs = append(errs, m.peers.Close())
	}
	if m.servers != nil {
		if !isIdle {
			m.servers.AwaitLastAnswers()
		}
		errs = append(errs, m.servers.Close())
	}
	if m.client != nil {
		errs = append(errs, m.client.Close())
	}
	<-m.running.Close()

	// All goroutines have exited, so the files can be closed.
	if m.data != nil {
		errs = append(errs, m.data.Close())
	}
	if m.gatewayLeft.Load() {
		errs = append(errs, m.dir.Reset())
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

// drainClients asks the clients to disconnect, and waits a short time for them. Further calls do nothing.
func (m *Member) drainClients() {
	if m.serving.Load() && !m.stopping.Swap(true) {
		m.topics.AnnounceStop(m.ctx)
		m.servers.DrainClients(cmp.Or(m.config.goAwayWithin, ports.GoAwayWithin), m.broken.Load)
	}
}
