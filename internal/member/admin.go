package member

import (
	"cmp"
	"context"
	"os"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/ring"
)

// Self implements admin.Backend.
func (m *Member) Self() admin.Self {
	resident, _ := memory.Resident(os.Getpid()) // 0 without /proc
	return admin.Self{
		ID: m.dir.ID(), Uptime: time.Since(m.began), StartCommitted: m.node.Committed(), Serving: m.serving.Load(),
		Waiting:        m.node.Waiting(),
		LogLost:        m.node.LogLost(),
		Memory:         admin.Memory{UsedBytes: int64(resident), LimitBytes: m.memory.Total},
		IO:             m.ioModes(),
		PodWarning:     m.pods.Read().Mismatch,
		ClockWarning:   m.time.Warning(),
		AddressWarning: cmp.Or(m.unreachable, m.node.AddressConflict()),
	}
}

// Disk implements admin.Backend.
func (m *Member) Disk() reports.Disk {
	if !m.serving.Load() || m.isGateway() {
		return reports.Disk{}
	}
	return m.data.Disk()
}

// Alive implements admin.Backend.
func (m *Member) Alive() map[ring.MemberID]bool { return m.node.Alive() }

// Roles implements admin.Backend.
func (m *Member) Roles() map[ring.MemberID]string { return m.node.Roles() }

// Behind implements admin.Backend.
func (m *Member) Behind() map[ring.MemberID]time.Duration { return m.node.Behind() }

// Plan implements admin.Backend.
func (m *Member) Plan() (*state.State, ring.Placement, error) { return m.node.Plan() }

// Commit implements admin.Backend.
func (m *Member) Commit(ctx context.Context, epoch ring.Epoch, revision uint64, acceptDataLoss bool) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, agreeWithin)
	defer cancel()
	return m.node.Commit(ctx, epoch, revision, acceptDataLoss)
}

// Apply implements admin.Backend.
func (m *Member) Apply(ctx context.Context, c state.Command) error {
	ctx, cancel := context.WithTimeout(ctx, agreeWithin)
	defer cancel()
	return m.node.Apply(ctx, c)
}

// Change implements admin.Backend.
func (m *Member) Change(ctx context.Context, change func(*state.State) (state.Command, error)) error {
	ctx, cancel := context.WithTimeout(ctx, agreeWithin)
	defer cancel()
	return m.node.Change(ctx, change)
}

// Spread implements admin.Backend.
func (m *Member) Spread() { m.node.SpreadToAlive() }

// agreeWithin is the timeout for a change of the cluster state. It is long enough for a few
// elections. If there is still no leader, the caller gets an error.
const agreeWithin = 10 * time.Second

// recoverWithin is the timeout for "ringctl recover", which listens for a leader, queries all
// members, and holds an election in the new raft log.
const recoverWithin = 40 * time.Second

// Recover implements admin.Backend.
func (m *Member) Recover(ctx context.Context, acceptDataLoss bool) (cluster.Recovered, error) {
	if !m.serving.Load() {
		return cluster.Recovered{}, errNotServing
	}
	ctx, cancel := context.WithTimeout(ctx, recoverWithin)
	defer cancel()
	return m.node.Recover(ctx, acceptDataLoss)
}
