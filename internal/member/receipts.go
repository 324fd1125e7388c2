package member

import (
	"context"
	"encoding/json"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request"
)

// oldReceiptsCall is the kind of a control call that asks a member how much longer receipts of
// earlier releases may exist. The answer is a duration, as text.
const oldReceiptsCall = "old-receipts"

// windowRaisesCall is the kind of a control call that asks a member for the raises of once_window. The
// answer is a list of request.WindowRaise, in JSON.
const windowRaisesCall = "window-raises"

// askAboutReceiptsWithin is the timeout of these two calls.
const askAboutReceiptsWithin = 2 * time.Second

// observeReleases shows the cluster state to the trackers of old receipts for the first time. Nothing
// else may use the trackers before.
func (m *Member) observeReleases(context.Context) error {
	m.handler.upgrade = m.core.UpgradeTracker()
	m.handler.windows = m.core.WindowHistory()
	m.updateReceiptTrackers()
	return nil
}

func (m *Member) updateReceiptTrackers() {
	clusterState := m.node.State()
	m.handler.upgrade.Observe(clusterState)
	m.handler.windows.Observe(clusterState.Settings.OnceWindow, m.TimeOfDay().Latest)
}

// watchReleases keeps those trackers current until the member stops.
func (m *Member) watchReleases() {
	clock.Every(m.ctx, time.Second, m.updateReceiptTrackers)
}

// askAboutOldReceipts asks the other members what they have seen while this one was not running.
func (m *Member) askAboutOldReceipts() {
	for _, address := range m.addressesOfOthers() {
		if m.handler.upgrade.OldReceiptsFor() == 0 {
			return
		}
		answer := m.askAboutReceipts(address, oldReceiptsCall) // without an answer, the tracker stays cautious
		if left, err := time.ParseDuration(string(answer)); err == nil {
			m.handler.upgrade.Learn(left)
		}
	}
}

// askAboutWindowRaises asks the other members for the raises of once_window before this one's start.
func (m *Member) askAboutWindowRaises() {
	for _, address := range m.addressesOfOthers() {
		var raises []request.WindowRaise
		if json.Unmarshal(m.askAboutReceipts(address, windowRaisesCall), &raises) == nil {
			m.handler.windows.Learn(raises)
		}
	}
}

// askAboutReceipts makes a control call, and returns nil if the member is down or its release lacks the call.
func (m *Member) askAboutReceipts(address, kind string) []byte {
	ctx, cancel := context.WithTimeout(m.ctx, askAboutReceiptsWithin)
	defer cancel()
	answer, _ := m.peers.Call(ctx, address, kind, nil)
	return answer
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
