package upkeep

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// A member asks a vnode only between its notice and the answer that nothing is left. The owners before it get their turns first.
func TestSettlingAsksOnlyAfterANotice(t *testing.T) {
	h := newQuiet(t, func(ring.PartitionID) []ring.MemberID { return []ring.MemberID{memberA, memberB, self} })
	h.down[memberA] = true
	always[replica.Unsettled](h, 1, replica.UnsettledAnswer{IsClear: true})
	h.pass(5 * time.Second)
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeUnsettled, Partition: 1}})
	h.pass(5 * time.Second)
	h.want("questions", taken[replica.Unsettled](h), []replica.Unsettled{{For: 2 * settleAfter, Limit: settlePageMin}})
}

// Keys that can't be settled cost one page in each round, and don't hold up those behind them.
func TestSettlingGoesOnPastFailures(t *testing.T) {
	h := newQuiet(t, selfOwns)
	first, second := []replica.Key{keyOf("a")}, []replica.Key{keyOf("b")}
	on(h, 1, func(_ ring.MemberID, m replica.Unsettled) replica.Message {
		if m.After == first[0] {
			return replica.UnsettledAnswer{Keys: second}
		}
		return replica.UnsettledAnswer{Keys: first, Next: first[0]}
	})
	h.err = errFailed
	h.step(Noticed{vnode.Notice{Kind: vnode.NoticeUnsettled, Partition: 1}})
	h.pass(3 * settleEvery)
	h.want("settled", taken[Settle](h), []Settle{{first}, {second}, {first}})
	h.want("confirmed", taken[Confirm](h), []Confirm{})
}
