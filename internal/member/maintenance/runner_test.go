package maintenance

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/member/data"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// newLoneKeeper returns the maintenance runner of a cluster's only member, with real vnodes. It does not run yet. The function change
// may alter each Look.
func newLoneKeeper(t *testing.T, change func(*upkeep.Look)) *Runner {
	node, dir := nodetest.Idle(t)
	set := metrics.NewSet()
	d, err := data.Open(t.Context(), data.Config{
		Dir: dir, Node: node, Memory: memory.Divide(1 << 30), FilesMax: salvageFiles, Notice: func(vnode.Notice) {}, Metrics: set, Logger: discard,
	})
	must(t, err)
	k := New(Config{
		Node: node, Coordinator: coordinator.New(coordinator.Config{Node: node, Vnodes: d.Vnodes(), Metrics: set}), Storage: d.Engine(),
		SweepEvery: time.Hour, Metrics: set, Logger: discard,
		QueueDelay: noRequests, Look: func() upkeep.Look {
			input := upkeep.Look{
				State: node.State(), Up: func(ring.MemberID) bool { return false },
				ExpiredBy: func() (time.Time, bool) { return time.Time{}, false },
			}
			change(&input)
			return input
		},
	})
	t.Cleanup(func() {
		k.running.Wait()
		must(t, errors.Join(d.Vnodes().Close(), d.Close()))
	})
	return k
}

func unchanged(*upkeep.Look) {}

func TestRateFollowsTheSettingAndTheLoad(t *testing.T) {
	var isFull bool
	k := newLoneKeeper(t, func(input *upkeep.Look) {
		clusterState := *input.State
		clusterState.Settings.TransferRate = 8 << 20
		input.State, input.Overloaded = &clusterState, isFull
	})
	for _, isFull = range []bool{false, true, false} {
		k.checkDueWork(t.Context())
		equal(t, "rate", int(k.throttle.mu.limiter.Limit()), upkeep.Share(isFull, 8<<20))
	}
}

func TestRequestBeforeTheFirstTick(t *testing.T) {
	k, checked := newLoneKeeper(t, unchanged), make(chan error, 1)
	k.enqueue(upkeep.CheckTree{Partition: 0, Then: func(_ upkeep.TreeReport, err error) { checked <- err }})
	var running sync.WaitGroup
	running.Go(func() { k.Run(t.Context()) })
	t.Cleanup(running.Wait)
	must(t, receive(t, "the check", checked))
}

func TestAbandonedCheckIsLogged(t *testing.T) {
	k := newLoneKeeper(t, unchanged)
	var log strings.Builder
	k.log = slog.New(slog.NewTextHandler(&log, nil))
	k.config.OnCheckAbandoned(6, errDisk)
	if want := `run ringctl repair verify" partition=6 error="input/output error"`; !strings.Contains(log.String(), want) {
		t.Errorf("the log has %q, want %q", &log, want)
	}
}

func TestCancelledRequestsDontWaitForTheMachine(t *testing.T) {
	k := newLoneKeeper(t, unchanged)
	failsWith(t, "comparison", k.compare(cancelled(), handoff.Pair{}, "").err, replica.KindUnavailable)
	failsWith(t, "tree", errOf(k.checkTree(cancelled(), 0)), replica.KindUnavailable)
}

func TestSalvageReportsADiskError(t *testing.T) {
	old := &faultyStore{Engine: openStoreIn(t, t.TempDir()), err: errDisk}
	s := &salvageJob{runner: newLoneKeeper(t, unchanged), store: old, report: func(reports.SalvageProgress) {}}
	s.partition(t.Context(), 3)
	equal(t, "partitions left", s.mu.progress.PartitionsLeft, []ring.PartitionID{3})
}

// The keeper counts the notices about hints. Its machine gets all notices but those of refused and dropped hints.
func TestNoticesReachTheMachine(t *testing.T) {
	s := metrics.NewSet()
	counters := map[vnode.NoticeKind]*metrics.Counter{
		vnode.NoticeHintStored: &s.HintsStored, vnode.NoticeHintRefused: &s.HintsRefused, vnode.NoticeHintDropped: &s.HintsDropped,
	}
	for kind := range vnode.NoticeIncomplete + 1 {
		k, n := &Runner{metrics: s}, vnode.Notice{Kind: kind, Partition: 3, Key: key("k")}
		k.Notice(n)
		k.Notice(n)
		if c, ok := counters[kind]; ok {
			equal(t, fmt.Sprint("count of notice ", kind), c.Load(), 2)
		}
		events := []upkeep.Event{upkeep.Noticed{Notice: n}, upkeep.Noticed{Notice: n}}
		if kind == vnode.NoticeHintRefused || kind == vnode.NoticeHintDropped {
			events = nil
		}
		equal(t, fmt.Sprint("events after notice ", kind), k.mu.events, events)
	}
}
