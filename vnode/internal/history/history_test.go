package history_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/parttest"
	"github.com/ringd/ringd/vnode/internal/records"
)

const class = parttest.Class

func TestActorOutlastsOnlyACleanStop(t *testing.T) {
	v := parttest.New(t)
	first := v.History.NextDot(history.Owner, class)
	v.Commit()
	v.History.MarkCleanStop()
	v.Commit()
	v.Restart()
	second := v.History.NextDot(history.Owner, class)
	v.Equal("after a clean stop", second, causal.Dot{Actor: first.Actor, Counter: 2})

	v.Commit()
	v.Restart()
	v.Equal("same actor after a crash", v.History.NextDot(history.Owner, class).Actor == first.Actor, false)
	v.Equal("seen covers the former actor", v.History.Seen().Covers(second), true)
}

func TestUnknownOwnDotRetiresTheActor(t *testing.T) {
	v := parttest.New(t)
	d := v.History.NextDot(history.Owner, class)
	v.History.CheckDots(causal.Vector{}.With(d))
	v.Equal("actor after a known dot", v.History.Actor(class), d.Actor)
	v.History.CheckDots(causal.Vector{{Actor: d.Actor, Counter: 2}})
	v.Equal("same actor after an unknown dot", v.History.NextDot(history.Owner, class).Actor == d.Actor, false)
}

func TestForgetEmptiesOneSideForGood(t *testing.T) {
	v := parttest.New(t)
	v.History.NextDot(history.Owner, class)
	v.History.AddSeen(causal.Vector{{Actor: 77, Counter: 5}})
	lent := v.History.NextDot(history.Fallback, class)
	v.Commit()
	v.History.Forget(history.Owner)
	v.Commit()
	v.Restart()
	v.Equal("entries of seen", len(v.History.Seen()), 0)
	v.Equal("seen as a fallback", v.History.SeenAsFallback(), causal.Vector{}.With(lent))
}

func TestCorruptRecordIsReturnedAsALoss(t *testing.T) {
	for _, name := range []string{"seen", "lent", "actor.3"} {
		v := parttest.New(t)
		v.Batch.Set(records.PartitionKey(v.Batch.ID, name), []byte("garbage"))
		v.Commit()
		v.Equal("loss of "+name, v.Restart(), true)
		v.Equal("reports", v.Events[records.ReadFailed], 1)
	}
}

func TestOnlyWhatAllOwnersReportCounts(t *testing.T) {
	v := parttest.New(t)
	v.History.MarkDrop(class)
	v.History.CloseUpTo(v.View.Now)
	report := history.PeerReport{Seen: v.History.Seen(), ClosedUpTo: v.View.Now.Add(-time.Hour)}
	v.History.RecordPeer(parttest.Owners[1], report)
	v.Equal("unsettled with one report", v.History.HasUnsettledDrops(), true)
	v.Equal("closed with one report", v.History.ClosedByAll(class), time.Time{})
	v.History.RecordPeer(parttest.Owners[2], report)
	v.Equal("unsettled with all reports", v.History.HasUnsettledDrops(), false)
	v.Equal("closed with all reports", v.History.ClosedByAll(class), report.ClosedUpTo)
}
