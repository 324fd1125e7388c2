package upkeep

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

func TestVnodesVerifyOneAfterTheOther(t *testing.T) {
	h := newQuiet(t, selfOwns)
	pages := 0
	on(h, 0, func(ring.MemberID, replica.VerifyRecords) replica.Message {
		h.want("the scans", h.machine.Verifications(), []Verification{{0, h.now, int64(pages * replica.VerifiedBytes)}, {Partition: 1}})
		pages++
		if pages < 3 {
			return replica.Failure{Err: &replica.Error{RetryAfter: replica.AskAgain}}
		}
		return replica.CheckAnswer{Done: true}
	})
	always[replica.VerifyRecords](h, 1, replica.CheckAnswer{Done: true})
	var actions []Action
	for _, p := range []ring.PartitionID{0, 1, 0} {
		actions = append(actions, h.take(Noticed{vnode.Notice{Kind: vnode.NoticeUnverified, Partition: p}})...)
	}
	h.carryOut(actions)
	h.want("scans at the end", len(h.machine.Verifications()), 0)
	h.want("partitions that scan", askedOf[replica.VerifyRecords](h), []ring.PartitionID{0, 0, 0, 1})
}
