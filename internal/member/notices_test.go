package member

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode"
)

// Each notice of a vnode reaches its metric, and the maintenance runner if that acts on it.
func TestNotices(t *testing.T) {
	forKeeper := []vnode.NoticeKind{
		vnode.NoticeDamaged, vnode.NoticeDropped, vnode.NoticeIncomplete, vnode.NoticeVnodeFailed,
		vnode.NoticeHintStored, vnode.NoticeHintRefused, vnode.NoticeHintDropped,
	}
	for kind := range vnode.NoticeIncomplete + 1 {
		s := metrics.NewSet()
		counters := map[vnode.NoticeKind]*metrics.Counter{
			vnode.NoticeNewActor: &s.NewActors, vnode.NoticeOwnDots: &s.OwnDots, vnode.NoticeScanned: &s.TreeScans,
			vnode.NoticeReadFailed: &s.ReadFailures, vnode.NoticeDamaged: &s.ReadFailures,
			vnode.NoticeRepeated: &s.OnceRepeated, vnode.NoticeTwin: &s.OnceMerged,
		}
		m := &Member{sharedState: sharedState{config: Config{Logger: slog.New(slog.DiscardHandler)}, metrics: s, failed: make(chan error, 1)}}
		for range 2 {
			isForMaintenance := wait.Receive(t, "a notice", wait.Async(func() bool {
				return m.recordNotice(vnode.Notice{Kind: kind, Partition: 3, Key: replica.Key{Type: replica.DefaultBucketType, Bucket: "b", Key: "k"}})
			}))
			expect.Equal(t, fmt.Sprint("the keeper gets notice ", kind), isForMaintenance, slices.Contains(forKeeper, kind))
		}
		if c, ok := counters[kind]; ok {
			expect.Equal(t, fmt.Sprint("count of notice ", kind), c.Load(), 2)
		}
		expect.Equal(t, fmt.Sprint("the member ends after notice ", kind), len(m.Failed()) == 1, kind == vnode.NoticeCommitFailed)
	}
}
