package member

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

// oldReceiptsCall is the kind of a control call that asks a member how much longer receipts of
// earlier releases may exist. The answer is a duration, as text.
const oldReceiptsCall = "old-receipts"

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
	const askWithin = 2 * time.Second
	for _, other := range m.node.State().Members {
		if other.Gone || m.handler.upgrade.OldReceiptsFor() == 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(m.ctx, askWithin)
		answer, _ := m.peers.Call(ctx, other.GRPC, oldReceiptsCall, nil) // without an answer, the tracker stays cautious
		cancel()
		if left, err := time.ParseDuration(string(answer)); err == nil {
			m.handler.upgrade.Learn(left)
		}
	}
}
