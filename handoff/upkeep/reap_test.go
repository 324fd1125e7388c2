package upkeep

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Each partition that the member owns, or has a copy of, is searched once in Pace.Reap.
func TestReapingVisitsEachPartition(t *testing.T) {
	h := newQuiet(t, othersOwn)
	h.arrive(0, 0, self, 1)
	h.arrive(7, 2, self, 2)
	h.pass(2 * time.Minute)
	h.want("as an owner", askedOf[replica.Reap](h), "[0 7 0 7]")
	h.addType(replica.NewBucketTypeEverywhere("all", 3))
	h.now = h.now.Add(time.Hour)
	h.pass(time.Minute)
	h.want("with copies, after a long pause", askedOf[replica.Reap](h), "[0 1 2 3 4 5 6 7]")
	h.machine.config.Pace.Reap = 2 * tick
	h.pass(3 * tick)
	h.want("with several partitions due at each Look", askedOf[replica.Reap](h), "[0 1 2 3 4 5 6 7 0]")
}

// The status counts the tombstones on all pages of the last search, as long as the member has the partition.
func TestReapingCountsAllPages(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.machine.config.Pages.Reap = 7
	always[replica.Reap](h, 2, replica.ReapAnswer{Kept: 100, Stuck: 10, Done: true})
	on(h, 5, func(_ ring.MemberID, m replica.Reap) replica.Message {
		h.want("the page", m, replica.Reap{Limit: 7, Started: m.After.Key != "", After: m.After})
		return replica.ReapAnswer{Reaped: 4, Kept: 3, Stuck: 1, Last: keyOf(m.After.Key + "x"), Done: m.After.Key == "xx"}
	})
	h.pass(2 * time.Minute)
	h.want("kept, stuck, reaped", []any{h.status().Tombstones, h.status().Stuck, h.machine.Totals().Reaped}, "[109 13 24]")
	h.arrive(5, 0, memberC, 1)
	h.pass(time.Minute)
	h.want("kept and stuck after a slot has gone", []any{h.status().Tombstones, h.status().Stuck}, "[100 10]")
}
