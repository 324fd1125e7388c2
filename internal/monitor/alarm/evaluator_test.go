package alarm_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/alarm"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// The tests in tests/alarms raise each alarm by its real cause. These are about the timing.

var a, b, c = ring.MemberID{1}, ring.MemberID{2}, ring.MemberID{3}

// watched is the member a of a healthy cluster, whose readings a test changes.
type watched struct {
	machine *alarm.Evaluator
	agreed  *state.State
	second  int
	window  []*reading.Reading
	log     []string
}

func alarmState(t *testing.T, delayFactor float64) *watched {
	t.Helper()
	member := func(id ring.MemberID, name string) state.Member {
		return state.Member{ID: id, Name: name, GRPC: name + ":1", Weight: 1, Role: state.RoleStorage}
	}
	s, err := state.New("cluster", make([]byte, state.SecretBytes), 1, 8, 3, member(a, "a"))
	if err != nil {
		t.Fatal(err)
	}
	s.Members[b], s.Members[c] = member(b, "b"), member(c, "c")
	if s.Ring, err = s.Ring.WithSlots(ring.Epoch{Generation: 1, Number: 2}, slices.Repeat([][]ring.MemberID{{a, b, c}}, 8)); err != nil {
		t.Fatal(err)
	}
	return &watched{machine: alarm.NewEvaluator(delayFactor), agreed: s}
}

func healthy(*reading.Reading) {}

func bAway(r *reading.Reading) { r.Peers[0].Link.Connected = 0 }

func free(mib int64) func(*reading.Reading) {
	return func(r *reading.Reading) { r.Storage.Disk.FreeBytes = mib << 20 }
}

func (w *watched) run(seconds int, change func(*reading.Reading)) {
	for range seconds {
		w.second++
		up := peer.Stats{Connected: 2}
		r := &reading.Reading{
			Time: time.Unix(int64(w.second), 0), Self: a, State: w.agreed, Cluster: cluster.Status{HasLeader: true},
			Peers:   []reading.Peer{{ID: b, Name: "b", Alive: true, Link: up}, {ID: c, Name: "c", Alive: true, Link: up}},
			Clocks:  clock.Verdict{Clocks: 3, Agree: 3},
			Storage: &reading.Storage{Disk: reports.Disk{FreeBytes: 1 << 40, ReserveBytes: 100 << 20}},
		}
		change(r)
		w.window = append(w.window[max(0, len(w.window)-10):], r)
		raised, cleared := w.machine.Step(r, w.window[0])
		for _, x := range raised {
			w.log = append(w.log, fmt.Sprintf("%d raised %s %s", w.second, x.Rule.Name, x.Member))
		}
		for _, x := range cleared {
			w.log = append(w.log, fmt.Sprintf("%d cleared %s %s", w.second, x.Rule.Name, x.Member))
		}
	}
}

func (w *watched) want(t *testing.T, log ...string) {
	t.Helper()
	if !slices.Equal(w.log, log) {
		t.Errorf("got %q, want %q", w.log, log)
	}
}

func TestRestartsRaiseNothing(t *testing.T) {
	w := alarmState(t, 1)
	for range 10 {
		w.run(25, bAway)
		w.run(60, healthy)
	}
	w.want(t)
}

func TestShortReturnDoesNotClear(t *testing.T) {
	for delayFactor, want := range map[float64][]string{
		1: {"40 raised member_unreachable b", "189 cleared member_unreachable b"},
		2: {"70 raised member_unreachable b", "199 cleared member_unreachable b"},
	} {
		w := alarmState(t, delayFactor)
		w.run(10, healthy)
		for range 2 {
			w.run(80, bAway)
			w.run(9, healthy)
		}
		if raised := w.machine.Raised(); len(raised) != 1 || !raised[0].Clearing {
			t.Errorf("raised: %+v", raised)
		}
		w.run(100, healthy)
		w.want(t, want...)
	}
}

func TestMemberThatIsMostlyAwayIsReported(t *testing.T) {
	w := alarmState(t, 1)
	for range 4 {
		w.run(5, healthy)
		w.run(15, bAway)
	}
	w.want(t, "55 raised member_unreachable b")
}

func TestValueNearTheThresholdDoesNotFlap(t *testing.T) {
	w := alarmState(t, 1)
	w.run(100, free(201))
	for range 3 {
		w.run(100, free(199))
		w.run(100, free(220))
	}
	w.run(100, free(230))
	w.want(t, "130 raised disk_low a", "730 cleared disk_low a")
}

func TestTimeOfSuspensionDoesNotCount(t *testing.T) {
	w := alarmState(t, 1)
	w.run(1, healthy)
	w.second += 3600
	w.run(5, bAway) // its connections have timed out
	w.run(60, healthy)
	w.want(t)
}

func TestSlowMoveIsNotStalled(t *testing.T) {
	w := alarmState(t, 1)
	w.agreed.Moves = []replica.Move{{Number: 1, From: a, To: b}}
	w.run(1000, func(r *reading.Reading) { r.Transfers.MovedBytes = int64(w.second / 100) })
	w.run(200, func(r *reading.Reading) { r.Transfers.MovedBytes = 10 })
	w.want(t, "1129 raised move_stalled ")
}

func TestGossipIsToldFromAMemberThatHangs(t *testing.T) {
	for want, change := range map[string]func(*reading.Reading){
		"31 raised gossip_broken b":      func(r *reading.Reading) { r.Peers[0].Alive = false },
		"31 raised gossip_broken a":      func(r *reading.Reading) { r.Peers[0].Alive, r.Peers[1].Alive = false, false },
		"31 raised member_unreachable b": func(r *reading.Reading) { r.Peers[0].Alive, r.Peers[0].Silent = false, true },
	} {
		w := alarmState(t, 1)
		w.run(60, change)
		w.want(t, want)
	}
}

func TestGatewayRaisesNothingAboutDisks(t *testing.T) {
	w := alarmState(t, 0.001)
	w.run(20, func(r *reading.Reading) { r.Storage = nil })
	w.want(t)
}

func TestAlarmStaysWhileNobodyCanLook(t *testing.T) {
	type change = func(*reading.Reading)
	bDead := func(r *reading.Reading) { r.Peers[0].Link.Connected, r.Peers[0].Alive = 0, false }
	overdue := func(r *reading.Reading) { r.Upkeep.OldestCompare = time.Hour }
	for name, test := range map[string]struct{ cause, hidden change }{
		"gossip_broken": {func(r *reading.Reading) { r.Peers[0].Alive = false }, bDead},
		"log_behind":    {func(r *reading.Reading) { r.Behind = map[ring.MemberID]time.Duration{b: time.Hour} }, bDead},
		"repair_behind": {overdue, func(r *reading.Reading) { overdue(r); bDead(r) }},
		"mixed_versions": {
			func(r *reading.Reading) { r.Cluster.Releases = map[ring.MemberID]string{a: "2", b: "1"} }, bDead,
		},
		"clock_skew": {
			func(r *reading.Reading) { r.Clocks.Agree = 1 },
			func(r *reading.Reading) { r.Peers[0].Alive, r.Peers[1].Alive = false, false },
		},
		"disk_failing": {
			func(r *reading.Reading) { r.Storage.Disk.FailedVnodes = 1 }, func(r *reading.Reading) { r.Upkeep.Corrupt = 1 },
		},
		"disk_low":  {free(150), func(r *reading.Reading) { free(50)(r); r.Storage.Disk.Full = true }},
		"disk_slow": {func(r *reading.Reading) { r.Storage.Executors.Unsynced = time.Minute }, healthy},
	} {
		w := alarmState(t, 0.01)
		isRaised := func() bool {
			return slices.ContainsFunc(w.machine.Raised(), func(x alarm.Alarm) bool { return x.Rule.Name == name && !x.Clearing })
		}
		w.run(30, test.cause)
		w.run(30, test.hidden)
		if !isRaised() {
			t.Errorf("%s is not raised: %q", name, w.log)
		}
		w.run(30, func(r *reading.Reading) { r.Storage.Commits.Count = uint64(w.second) })
		if len(w.machine.Raised()) > 0 {
			t.Errorf("%s has not cleared: %q", name, w.log)
		}
	}
}

func TestScrubHasToBeRecentAndClean(t *testing.T) {
	w := alarmState(t, 1)
	w.run(100, func(r *reading.Reading) { r.Upkeep.Scrub.Age = 13 * 24 * time.Hour })
	w.run(100, func(r *reading.Reading) { r.Upkeep.Scrub.Age = 15 * 24 * time.Hour })
	w.run(100, func(r *reading.Reading) { r.Upkeep.Scrub.LastFindings = 1 })
	w.run(100, healthy)
	w.want(t, "160 raised scrub_failing a", "310 cleared scrub_failing a")
}

func TestActorsAlarmLastsWhileLongVectorsGrow(t *testing.T) {
	seen := func(entries int, growths uint64) func(*reading.Reading) {
		return func(r *reading.Reading) {
			r.Storage.Executors.Seen.EntriesMax, r.Storage.Executors.Seen.Growths = entries, growths
		}
	}
	w := alarmState(t, 0.1)
	w.run(20, healthy)
	w.run(20, seen(199, 1))
	w.run(20, seen(300, 1)) // another vnode is loaded
	w.run(500, seen(301, 2))
	w.want(t, "61 raised actors_growing a", "250 cleared actors_growing a")
}

func TestCleanupIsBehindOnlyIfNoPassEnds(t *testing.T) {
	for _, setLag := range []func(*reading.Reading, time.Duration){
		func(r *reading.Reading, lag time.Duration) { r.Upkeep.ExpiryLag = lag },
		func(r *reading.Reading, lag time.Duration) { r.RedisGarbageLag = lag },
	} {
		w := alarmState(t, 0.1)
		w.run(1000, func(r *reading.Reading) { setLag(r, time.Duration(w.second%100)*time.Second) })
		w.run(200, func(r *reading.Reading) { setLag(r, time.Hour) })
		w.run(10, healthy)
		w.want(t, "1180 raised cleanup_behind a", "1201 cleared cleanup_behind a")
	}
}

func TestPurgeHasToBeRecent(t *testing.T) {
	w := alarmState(t, 1)
	w.run(100, func(r *reading.Reading) { r.Storage.Disk.Purge.Age = 10 * 24 * time.Hour })
	w.run(100, func(r *reading.Reading) { r.Storage.Disk.Purge.Age = 11 * 24 * time.Hour })
	w.run(100, healthy)
	w.want(t, "160 raised purge_late a", "210 cleared purge_late a")
}
