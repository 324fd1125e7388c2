package member

import (
	"context"

	"github.com/ringd/ringd/api"
	"github.com/ringd/ringd/internal/member/pods"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// withMaintenance calls do() as an in-flight request, with a context that is also cancelled when
// the member stops.
func (m *Member) withMaintenance(ctx context.Context, do func(context.Context) error) error {
	_, leave, err := m.enter()
	if err != nil {
		return err
	}
	defer leave()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()
	return do(ctx)
}

// Repair implements api.Backend.
func (m *Member) Repair(ctx context.Context, what api.RepairScope, report func(api.RepairProgress)) error {
	return m.withMaintenance(ctx, func(ctx context.Context) error { return m.maintenance.Repair(ctx, what, report) })
}

// Verify implements api.Backend.
func (m *Member) Verify(ctx context.Context, what api.RepairScope, list bool, report func(api.VerifyProgress)) error {
	return m.withMaintenance(ctx, func(ctx context.Context) error {
		return m.maintenance.Verify(ctx, what, list, report)
	})
}

// CheckTrees implements api.Backend.
func (m *Member) CheckTrees(ctx context.Context, p *ring.PartitionID, report func(api.TreeProgress)) error {
	return m.withMaintenance(ctx, func(ctx context.Context) error { return m.maintenance.CheckTrees(ctx, p, report) })
}

// RepairIncomplete implements api.Backend.
func (m *Member) RepairIncomplete(ctx context.Context, p *ring.PartitionID, report func(api.IncompleteProgress)) error {
	return m.withMaintenance(ctx, func(ctx context.Context) error {
		return m.maintenance.RepairIncomplete(ctx, p, report)
	})
}

// DropBucket implements request.Dropper.
func (m *Member) DropBucket(ctx context.Context, p ring.PartitionID, bucket replica.Key) error {
	return m.withMaintenance(ctx, func(ctx context.Context) error { return m.maintenance.DropBucket(ctx, p, bucket) })
}

// Salvage implements api.Backend.
func (m *Member) Salvage(ctx context.Context, directory string, report func(api.SalvageProgress)) error {
	return m.salvage(ctx, directory, false, report)
}

// SalvageWithStrictKeys implements api.Backend.
func (m *Member) SalvageWithStrictKeys(ctx context.Context, directory string, report func(api.SalvageProgress)) error {
	return m.salvage(ctx, directory, true, report)
}

func (m *Member) salvage(
	ctx context.Context, directory string, writesStrictKeys bool, report func(api.SalvageProgress),
) error {
	if m.isGateway() {
		return replica.Errorf(replica.KindPrecondition, "member %s is a gateway, and stores no data: run the salvage at a storage member",
			m.config.Name)
	}
	return m.withMaintenance(ctx, func(ctx context.Context) error {
		var last api.SalvageProgress
		record := func(p api.SalvageProgress) {
			last = p
			report(p)
		}
		if err := m.maintenance.Salvage(ctx, directory, writesStrictKeys, record); err != nil {
			return err
		}
		return pods.DeleteIfSalvaged(m.config.DataDir, directory, last)
	})
}

// Transfers implements api.Backend.
func (m *Member) Transfers() api.Transfers {
	if !m.serving.Load() {
		return api.Transfers{}
	}
	return m.maintenance.Transfers()
}

// AwaitHints waits briefly for hinted handoff, and returns how many hints the member still keeps.
func (m *Member) AwaitHints(ctx context.Context) (left int64, _ error) {
	if !m.serving.Load() {
		return 0, errNotServing
	}
	return m.maintenance.AwaitHints(ctx)
}

// Incomplete implements api.Backend.
func (m *Member) Incomplete() api.Incomplete {
	if !m.serving.Load() {
		return api.Incomplete{}
	}
	s := m.maintenance.Status()
	return api.Incomplete{Mending: len(s.Mending), Stuck: s.Lost}
}
