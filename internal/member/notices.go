package member

import (
	"fmt"

	"github.com/ringd/ringd/vnode"
)

// notice counts and logs a notice of a vnode. It passes some kinds on to the keeper or the disk watcher.
func (m *Member) notice(n vnode.Notice) {
	switch n.Kind {
	case vnode.NoticeNewActor:
		m.stats.newActors.Inc()
	case vnode.NoticeOwnDots:
		m.stats.ownDots.Inc()
		m.config.Logger.Error("this member received writes of its own that it does not remember: its data went back in time", "partition", n.Partition)
	case vnode.NoticeReadFailed:
		m.stats.readFails.Inc()
		m.config.Logger.Error("the disk could not be read", "partition", n.Partition, "error", n.Detail)
	case vnode.NoticeCommitFailed:
		m.fail(fmt.Errorf("the disk could not be written: %s", n.Detail))
	case vnode.NoticeSkew:
		m.config.Logger.Warn("a clock is off", "partition", n.Partition, "detail", n.Detail)
	case vnode.NoticeVnodeFailed:
		m.config.Logger.Error("a vnode refuses requests for a while: its disk returned an error", "partition", n.Partition, "error", n.Detail)
		m.disk.notice(n)
	case vnode.NoticeVnodeServes:
		m.config.Logger.Info("a vnode's disk is tried again", "partition", n.Partition)
		m.disk.notice(n)
	case vnode.NoticeDamaged:
		m.stats.readFails.Inc()
		m.config.Logger.Error("a record is corrupt", "partition", n.Partition, "bucket", n.Key.Bucket, "key", n.Key.Key, "error", n.Detail)
		m.keeper.notice(n)
	case vnode.NoticeWhole:
		m.config.Logger.Info("a partition that had lost data has all of it again", "partition", n.Partition)
	case vnode.NoticeLossAccepted:
		m.config.Logger.Warn("a partition that had lost data answers reads without some of it: a person accepted that", "partition", n.Partition)
	case vnode.NoticeDropped:
		m.config.Logger.Debug("data of a partition that other members own now were given up", "partition", n.Partition)
		m.keeper.notice(n)
	case vnode.NoticeRepeated:
		m.stats.repeated.Inc()
	case vnode.NoticeTwin:
		m.stats.twins.Inc()
	case vnode.NoticeHintStored, vnode.NoticeHintRefused, vnode.NoticeHintDropped:
		m.keeper.notice(n)
	}
}
