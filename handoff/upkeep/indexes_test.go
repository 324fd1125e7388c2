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
