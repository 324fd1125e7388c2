package member

import (
	"context"
	"slices"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member/stopcheck"
	"github.com/ringd/ringd/internal/member/stoppolicy"
	"github.com/ringd/ringd/ring"
)

func (m *Member) newStopChecker() *stopcheck.Checker {
	return stopcheck.New(stopcheck.Config{
		Self:   m.dir.ID(),
		Node:   m.node,
		Report: m.stopReport,
		CheckServing: func() error {
			if !m.serving.Load() {
				return errNotServing
			}
			return nil
		},
	})
}

// RebuildSources implements admin.Backend. It is also cluster.Config.RebuildSources.
func (m *Member) RebuildSources(ctx context.Context, lost ring.MemberID) map[ring.MemberID]bool {
	return m.stopChecker.RebuildSources(ctx, lost)
}

// IncompleteOwners implements admin.Backend.
func (m *Member) IncompleteOwners(ctx context.Context) map[ring.PartitionID][]ring.MemberID {
	return m.stopChecker.IncompleteOwners(ctx)
}

// stopReport returns this member's status, from which a member decides whether another may stop.
func (m *Member) stopReport() stoppolicy.MemberStatus {
	r := stoppolicy.MemberStatus{Terminating: m.terminator.HasBegun()}
	if !m.serving.Load() {
		r.Unchecked = true
		return r
	}
	_, unready := m.ready()
	r.Serves = unready == nil && m.node.Committed()
	r.TLSFilesProblem = m.access.Read().TLSFilesProblem
	for id, other := range m.node.State().Members {
		if other.Role == state.RoleStorage && !other.Gone && !m.coord.Reaches(id) {
			r.Unreachable = append(r.Unreachable, other.Name)
		}
	}
	if !m.isGateway() {
		s := m.maintenance.Status()
		r.Hinted = slices.Concat(s.Hinted, s.Uncounted)
		r.Incomplete = slices.Concat(s.Mending, s.Lost)
		r.Unchecked = s.Unchecked
		disk := m.data.Read().Disk
		r.DiskFull = disk.Full
		r.HasFailedVnodes = disk.FailedVnodes > 0
	}
	return r
}
