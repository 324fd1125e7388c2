package upkeep

import (
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const day = 24 * time.Hour

// restart replaces the machine by one that has the record of the last SaveScrub.
func (h *harness) restart() {
	c := h.machine.config
	c.Scrub = new(ScrubRecord)
	for _, do := range h.did {
		if save, ok := do.(SaveScrub); ok {
			*c.Scrub = save.Record
		}
	}
	h.machine, h.held, h.begun = New(c), nil, nil
}

func newScrubbing(t *testing.T) *harness {
	h := newQuiet(t, selfOwns)
	h.restart()
	h.pass(time.Second)
	return h
}

// wantScrubsAfter moves the clock, and checks how many scrubs are complete a second later.
func (h *harness) wantScrubsAfter(d time.Duration, want int) {
	h.t.Helper()
	h.now = h.now.Add(d)
	h.pass(time.Second)
	h.want("complete scrubs", h.status().Scrub.Completed, want)
}

func TestScrubSchedule(t *testing.T) {
	h := newScrubbing(t)
	h.wantScrubsAfter(6*day, 0)
	h.want("actions of an idle member", len(h.did), 1)
	h.restart()
	h.wantScrubsAfter(day, 1)
	h.want("partitions", askedOf[replica.CheckTree](h), partitions(h.look.State.Ring))
	h.wantScrubsAfter(1000*day, 2)
	h.wantScrubsAfter(-1000*day, 2)
	h.wantScrubsAfter(7*day, 3)
	h.change(func(s *state.State) { s.Settings.ScrubEvery = 0 })
	h.wantScrubsAfter(100*day, 3)
	h.step(StartScrub{Then: func(int) {}})
	h.wantScrubsAfter(0, 4)
}

func TestScrubWaitsForOtherOwners(t *testing.T) {
	h := newScrubbing(t)
	h.down[memberA] = true
	h.wantScrubsAfter(7*day, 0)
	h.down[memberA] = false
	on(h, 6, func(to ring.MemberID, _ replica.Status) replica.Message {
		return replica.StatusAnswer{Incomplete: to == memberB}
	})
	h.wantScrubsAfter(time.Minute, 0)
	h.want("reads of tables", len(taken[ScrubTables](h)), 0)
	h.answer = healthy
	h.wantScrubsAfter(time.Minute, 1)
}

func TestOwnDiskErrorsDontBlockTheScrub(t *testing.T) {
	h := newScrubbing(t)
	failing := map[ring.MemberID]bool{memberB: true}
	on(h, 6, func(to ring.MemberID, _ replica.Status) replica.Message {
		if failing[to] {
			return replica.Failure{Err: replica.Errorf(replica.KindStorage, "input/output error")}
		}
		return replica.StatusAnswer{}
	})
	h.wantScrubsAfter(7*day, 0)
	failing[h.machine.config.Self] = true
	h.wantScrubsAfter(time.Minute, 1)
}

func TestScrubResumes(t *testing.T) {
	h := newScrubbing(t)
	on(h, 6, func(_ ring.MemberID, m replica.CheckTree) replica.Message {
		if m.Started {
			return nil
		}
		return replica.CheckAnswer{Last: keyOf("k"), Corrupt: 2}
	})
	h.wantScrubsAfter(7*day, 0)
	h.wantScrubsAfter(time.Minute, 0)
	h.restart()
	h.answer = healthy
	h.wantScrubsAfter(0, 1)
	pages := taken[replica.CheckTree](h)
	h.want("pages, cursor, findings", []any{len(pages), pages[0].After, h.status().Scrub.LastFindings}, []any{2, keyOf("k"), 2})
}

// hesitant is a throttle that refuses every other request.
type hesitant struct{ asked, taken int }

func (t *hesitant) Take(_ time.Time, bytes int) time.Duration {
	t.asked++
	if t.asked%2 == 1 {
		return time.Second
	}
	t.taken += bytes
	return 0
}

func TestChecksDrawFromTheThrottle(t *testing.T) {
	h, throttle := newScrubbing(t), new(hesitant)
	h.machine.config.Sending.Throttle, h.machine.config.Leaves = throttle, 2
	always[replica.CheckTree](h, 6, replica.CheckAnswer{Done: true, Bytes: 100})
	on(h, 6, func(_ ring.MemberID, m replica.CheckHashes) replica.Message {
		return replica.CheckAnswer{Bytes: 1, LeavesLeft: m.Range.To - m.Range.From - 1}
	})
	h.wantScrubsAfter(7*day, 1)
	h.step(CheckTree{Partition: 6, Then: func(TreeReport, error) {}})
	const leaves = 2 * 4 // of four classes
	h.want("bytes, pauses", []int{throttle.taken, len(taken[Pause](h))}, []int{200 + leaves, 2 + leaves})
}
