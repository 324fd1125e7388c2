package member

import (
	"context"
	"encoding/json"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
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
		answer, _ := m.askAboutReceipts(address, oldReceiptsCall) // without an answer, the tracker stays cautious
		if left, err := time.ParseDuration(string(answer)); err == nil {
			m.handler.upgrade.Learn(left)
		}
	}
}

// askAboutWindowRaises asks the other members for the raises of once_window before this one's start.
// It asks again until one of them answers.
func (m *Member) askAboutWindowRaises() {
	for !m.learnWindowRaises() {
		if !clock.Sleep(m.ctx, askAboutReceiptsWithin) {
			return
		}
	}
}

// learnWindowRaises asks each other member once. It reports false if there are some, and none has answered.
func (m *Member) learnWindowRaises() bool {
	addresses := m.addressesOfOthers()
	isAnswered := len(addresses) == 0
	for _, address := range addresses {
		answer, err := m.askAboutReceipts(address, windowRaisesCall)
		if err == nil || replica.ReasonOf(err) == replica.ReasonUnknownCall {
			isAnswered = true
		}
		var raises []request.WindowRaise
		if json.Unmarshal(answer, &raises) == nil {
			m.handler.windows.Learn(raises)
		}
	}
	return isAnswered
}

// askAboutReceipts makes a control call. It fails if the member is down, or if its release lacks the call.
func (m *Member) askAboutReceipts(address, kind string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(m.ctx, askAboutReceiptsWithin)
	defer cancel()
	return m.peers.Call(ctx, address, kind, nil)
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
