package upkeep

import (
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// fixedBudget is a throttle that allows so many bytes in all.
type fixedBudget struct{ left int }

func (b *fixedBudget) Take(_ time.Time, bytes int) time.Duration {
	if b.left < bytes {
		return time.Second
	}
	b.left -= bytes
	return 0
}

// Index builds, the clearing of types and the search for tombstones all stop when the member's budget is used up.
func TestPagesOfWorkShareTheThrottle(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.machine.config.Sending.Throttle = &fixedBudget{left: 20 * keptBytes}
	always[replica.BuildIndexes](h, 0, replica.WorkAnswer{Bytes: keptBytes})
	always[replica.ClearType](h, 0, replica.WorkAnswer{Bytes: keptBytes})
	always[replica.Reap](h, 0, replica.ReapAnswer{Kept: 1})
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeUnindexed}})
	h.change(func(s *state.State) {
		s.DeletedTypes = map[string]replica.DeletedType{"old": {Holders: []ring.MemberID{self}}}
	})
	h.hold = is[Pause]
	h.pass(time.Minute)
	h.want("jobs that pause", len(h.held), 3)
}

func TestIndexSweepFollowsTheBuildsAndIsRetried(t *testing.T) {
	h := newQuiet(t, selfOwns)
	always[replica.BuildIndexes](h, 1, replica.WorkAnswer{Done: true})
	sweeps := 0
	on(h, 0, func(ring.MemberID, replica.SweepIndexes) replica.Message {
		if sweeps++; sweeps == 1 {
			return replica.Failure{Err: replica.Errorf(replica.KindUnavailable, "the disk is full")}
		}
		return replica.WorkAnswer{Done: true}
	})
	h.hold = is[replica.BuildIndexes]
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeUnindexed, Partition: 1}})
	h.pass(time.Minute)
	h.want("sweeps during a build", sweeps, 0)
	h.release()
	h.pass(5 * time.Minute)
	h.want("sweeps", sweeps, 2)
}
