package member

import (
	"fmt"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/vnode"
)

// notice handles an event that a vnode reports.
func (m *Member) notice(n vnode.Notice) {
	if isForMaintenance := m.recordNotice(n); isForMaintenance {
		m.maintenance.Notice(n)
	}
}

// recordNotice counts and logs the vnode event n. It reports whether n must also be passed to the
// maintenance runner.
func (m *Member) recordNotice(n vnode.Notice) (isForMaintenance bool) {
	switch n.Kind {
	case vnode.NoticeNewActor:
		m.metrics.NewActors.Inc()
	case vnode.NoticeOwnDots:
		m.metrics.OwnDots.Inc()
		event.DataWentBack.Report(m.config.Logger, "partition", n.Partition)
	case vnode.NoticeReadFailed:
		m.metrics.ReadFailures.Inc()
		event.DiskReadFailed.Report(m.config.Logger, "partition", n.Partition, "error", n.Detail)
	case vnode.NoticeCommitFailed:
		m.fail(fmt.Errorf("the disk could not be written: %s", n.Detail))
	case vnode.NoticeSkew:
		event.WriteFromTheFuture.Report(m.config.Logger, "partition", n.Partition, "detail", n.Detail)
	case vnode.NoticeVnodeFailed:
		event.VnodeFailed.Report(m.config.Logger, "partition", n.Partition, "error", n.Detail)
		return true
	case vnode.NoticeVnodeServes:
		event.VnodeRetried.Report(m.config.Logger, "partition", n.Partition)
	case vnode.NoticeDamaged:
		m.metrics.ReadFailures.Inc()
		event.RecordCorrupt.Report(m.config.Logger, "partition", n.Partition, "bucket",
			n.Key.Bucket, "key", n.Key.Key, "error", n.Detail)
		return true
	case vnode.NoticeWhole:
		event.PartitionComplete.Report(m.config.Logger, "partition", n.Partition)
	case vnode.NoticeLossAccepted:
		event.LossAccepted.Report(m.config.Logger, "partition", n.Partition, "corrupt_keys", n.Detail)
	case vnode.NoticeDropped:
		m.config.Logger.Debug("data of a partition that other members own now were given up", "partition", n.Partition)
		return true
	case vnode.NoticeScanned:
		m.metrics.TreeScans.Inc()
	case vnode.NoticeRepeated:
		m.metrics.OnceRepeated.Inc()
	case vnode.NoticeCampaign:
		m.metrics.Campaigns.Inc()
	case vnode.NoticeTwin:
		m.metrics.OnceMerged.Inc()
	case vnode.NoticeIncomplete, vnode.NoticeUnindexed, vnode.NoticeEmptied, vnode.NoticeUnsettled,
		vnode.NoticeHintStored, vnode.NoticeHintRefused, vnode.NoticeHintDropped, vnode.NoticeUnverified,
		vnode.NoticeRebuildSource:
		return true
	}
	return false
}
