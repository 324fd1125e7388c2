package member

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

// oldReceiptsCall is the kind of a control call that asks a member how much longer receipts of
// earlier releases may exist. The answer is a duration, as text.
const oldReceiptsCall = "old-receipts"

// askAboutReceiptsWithin is the timeout of that call.
const askAboutReceiptsWithin = 2 * time.Second

// observeReleases shows the cluster state to the tracker of old receipts for the first time. Nothing
// else may use the tracker before.
func (m *Member) observeReleases(context.Context) error {
	m.handler.upgrade = m.core.UpgradeTracker()
	m.handler.upgrade.Observe(m.node.State())
	return nil
}

// watchReleases keeps that tracker current until the member stops.
func (m *Member) watchReleases() {
	clock.Every(m.ctx, time.Second, func() { m.handler.upgrade.Observe(m.node.State()) })
}

// askAboutOldReceipts asks the other members what they have seen while this one was not running.
func (m *Member) askAboutOldReceipts() {
	for _, address := range m.addressesOfOthers() {
		if m.handler.upgrade.OldReceiptsFor() == 0 {
			return
		}
		answer, _ := m.askAboutReceipts(address) // without an answer, the tracker stays cautious
		if left, err := time.ParseDuration(string(answer)); err == nil {
			m.handler.upgrade.Learn(left)
		}
	}
}

// askAboutReceipts makes the control call. It fails if the member is down, or if its release lacks the call.
func (m *Member) askAboutReceipts(address string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(m.ctx, askAboutReceiptsWithin)
	defer cancel()
	return m.peers.Call(ctx, address, oldReceiptsCall, nil)
}

// addressesOfOthers returns the gRPC addresses of the other members, without those that are gone.
func (m *Member) addressesOfOthers() []string {
	var addresses []string
	for id, other := range m.node.State().Members {
		if id != m.dir.ID() && !other.Gone {
			addresses = append(addresses, other.GRPC)
		}
	}
	return addresses
}
