package entity

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/exempt"
)

// limitRate allows three timers or deliveries in each second.
func (w *world) limitRate() { w.pacer.SetRates(nil, map[string]int{StrictType: 9}) }

// countNoted returns how many of the entities "k0" to "k<n-1>" have stored a note.
func (w *world) countNoted(n int) (noted int) {
	for i := range n {
		noted += len(notesIn(w.stored(at(fmt.Sprint("k", i))).value))
	}
	return noted
}

func TestABacklogOfTimersDelaysNoOtherService(t *testing.T) {
	inWorld(t, func(w *world) {
		w.services = append(w.services, w.strictService("light"))
		w.start(0)
		for i := range 200 {
			w.do(fmt.Sprint("k", i), "in 5s t", "")
		}
		call := w.newCall("k", "in 10s t")
		call.Service = "light"
		w.is(w.send(0, call), "")
		w.limitRate()
		w.pass(11 * time.Second)
		if len(notesIn(w.stored(place{StrictType, "light", "k"}).value)) == 0 {
			w.t.Error("the timer of the other service is late")
		}
		if n := w.countNoted(200); n < 18 || n > 22 {
			w.t.Errorf("%d timers have fired in 6 s, want 3 for each second, and the burst", n)
		}
	})
}

func TestABacklogOfMessagesUsesTheWholeRateAndWaitsForFree(t *testing.T) {
	withMessages(t, func(w *world) {
		const messages = 120
		w.limitRate()
		for i := range messages {
			w.do(fmt.Sprint("from", i/20), fmt.Sprintf("send k%d x", i), "")
		}
		w.pass(20 * time.Second)
		if n := w.countNoted(messages); n < 45 || n > 64 {
			w.t.Errorf("%d messages have arrived in 20 s, want nearly 3 for each second", n)
		}
		for i := range messages / 20 {
			for _, m := range w.recordOf(fmt.Sprint("from", i)).Outbox {
				if m.Error != "" {
					w.t.Fatalf("a sender has stored that a message waits: %s", m.Error)
				}
			}
		}
		w.pass(time.Minute)
		if n := w.countNoted(messages); n != messages {
			w.t.Errorf("%d messages have taken effect, want %d", n, messages)
		}
	})
}

// Each poll of the index repeats the wake-up of a timer whose handler still runs.
func TestRunningTimersUseNoFurtherTurns(t *testing.T) {
	inWorld(t, func(w *world) {
		w.services[0].Limits.Timeout = time.Minute
		w.start(0)
		for i := range 50 {
			w.do(fmt.Sprint("slow", i), "in 1s t:sleep_50s", "")
		}
		w.pass(2 * time.Second)
		w.limitRate()
		for i := range 10 {
			w.do(fmt.Sprint("k", i), "in 1s t", "")
			w.pass(1100 * time.Millisecond)
			w.hasNotes(fmt.Sprint("k", i), "t")
		}
	})
}

func TestAHandlersOwnRequestsCountAsBackgroundWork(t *testing.T) {
	inWorld(t, func(w *world) {
		got := make(chan exempt.Limits, 1)
		w.services[0].OnTimer = func(ctx context.Context, _ any, _ string) error {
			got <- exempt.Of(ctx)
			return nil
		}
		w.start(0)
		w.do("k", "in 1s t", "")
		if limits := <-got; limits != exempt.SharedRate {
			w.t.Errorf("the handler has the exemptions %v, want %v", limits, exempt.SharedRate)
		}
	})
}
