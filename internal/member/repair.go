package member

import (
	"context"

	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/admin/reports"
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

// Repair implements admin.Backend.
func (m *Member) Repair(ctx context.Context, what reports.RepairScope, report func(reports.RepairProgress)) error {
	return m.withMaintenance(ctx, func(ctx context.Context) error { return m.maintenance.Repair(ctx, what, report) })
}

// Verify implements admin.Backend.
func (m *Member) Verify(
	ctx context.Context, what reports.RepairScope, list bool, report func(reports.VerifyProgress),
) error {
	return m.withMaintenance(ctx, func(ctx context.Context) error {
		return m.maintenance.Verify(ctx, what, list, report)
	})
}

// CheckTrees implements admin.Backend.
func (m *Member) CheckTrees(ctx context.Context, p *ring.PartitionID, report func(reports.TreeProgress)) error {
	return m.withMaintenance(ctx, func(ctx context.Context) error { return m.maintenance.CheckTrees(ctx, p, report) })
}

// RepairIncomplete implements admin.Backend.
func (m *Member) RepairIncomplete(
	ctx context.Context, p *ring.PartitionID, report func(reports.IncompleteProgress),
) error {
	return m.withMaintenance(ctx, func(ctx context.Context) error {
		return m.maintenance.RepairIncomplete(ctx, p, report)
	})
}

// DropBucket implements request.Dropper.
func (m *Member) DropBucket(ctx context.Context, p ring.PartitionID, bucket replica.Key) error {
	return m.withMaintenance(ctx, func(ctx context.Context) error { return m.maintenance.DropBucket(ctx, p, bucket) })
}

// Salvage implements admin.Backend.
func (m *Member) Salvage(ctx context.Context, scope reports.SalvageScope, report func(reports.SalvageProgress)) error {
	if m.isGateway() {
		return replica.Errorf(replica.KindPrecondition, "member %s is a gateway, and stores no data: run the salvage at a storage member",
			m.config.Name)
	}
	return m.withMaintenance(ctx, func(ctx context.Context) error {
		var last reports.SalvageProgress
		record := func(p reports.SalvageProgress) {
			last = p
			report(p)
		}
		if err := m.maintenance.Salvage(ctx, scope, record); err != nil {
			return err
		}
		return pods.DeleteIfSalvaged(m.config.DataDir, scope.Directory, last)
	})
}

// Transfers implements admin.Backend.
func (m *Member) Transfers() reports.Transfers {
	if !m.serving.Load() {
		return reports.Transfers{}
	}
	return m.maintenance.Transfers()
}

// AwaitHints implements admin.Backend.
func (m *Member) AwaitHints(ctx context.Context) (left int64, _ error) {
	if !m.serving.Load() {
		return 0, errNotServing
	}
	return m.maintenance.AwaitHints(ctx)
}

// Incomplete implements admin.Backend.
func (m *Member) Incomplete() admin.Incomplete {
	if !m.serving.Load() {
		return admin.Incomplete{}
	}
	s := m.maintenance.Status()
	return admin.Incomplete{Mending: len(s.Mending), Stuck: s.Lost}
}
