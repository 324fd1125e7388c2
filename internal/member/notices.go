package member

import (
	"fmt"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/vnode"
)

// notice counts and logs a notice of a vnode. It passes some kinds on to the keeper or the disk watcher.
func (m *Member) notice(n vnode.Notice) {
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
		m.data.disk.notice(n)
		m.keeper.notice(n)
	case vnode.NoticeVnodeServes:
		event.VnodeRetried.Report(m.config.Logger, "partition", n.Partition)
		m.data.disk.notice(n)
	case vnode.NoticeDamaged:
		m.metrics.ReadFailures.Inc()
		event.RecordCorrupt.Report(m.config.Logger, "partition", n.Partition, "bucket", n.Key.Bucket, "key", n.Key.Key, "error", n.Detail)
		m.keeper.notice(n)
	case vnode.NoticeWhole:
		event.PartitionComplete.Report(m.config.Logger, "partition", n.Partition)
	case vnode.NoticeLossAccepted:
		event.LossAccepted.Report(m.config.Logger, "partition", n.Partition)
	case vnode.NoticeDropped:
		m.config.Logger.Debug("data of a partition that other members own now were given up", "partition", n.Partition)
		m.keeper.notice(n)
	case vnode.NoticeScanned:
		m.metrics.TreeScans.Inc()
	case vnode.NoticeRepeated:
		m.metrics.OnceRepeated.Inc()
	case vnode.NoticeCampaign:
		m.metrics.Campaigns.Inc()
	case vnode.NoticeTwin:
		m.metrics.OnceMerged.Inc()
	case vnode.NoticeIncomplete, vnode.NoticeUnindexed, vnode.NoticeEmptied, vnode.NoticeHintStored, vnode.NoticeHintRefused, vnode.NoticeHintDropped:
		m.keeper.notice(n)
	}
}
