package sim

import (
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/vnode"
)

// limits are the bounds that all members of a run share. A run has too little data to reach the
// defaults, so its seed may choose tiny ones.
type limits struct {
	pages    upkeep.Pages
	sending  handoff.Sending
	vnode    vnode.Config
	settings state.Settings
}

// pickLimits chooses the limits of the run.
func (w *world) pickLimits() {
	l := limits{
		upkeep.DefaultConfig().Pages,
		handoff.Sending{Throttle: noThrottle{}},
		vnode.DefaultConfig(), state.DefaultSettings(),
	}
	few := func() int { return 1 + w.rng.IntN(3) }
	if w.chance(75) {
		l.pages = upkeep.Pages{Reap: few(), Check: leaves / 4, Sweep: few(), SweepFailures: few()}
		l.sending.BatchMax = few()
	}
	if w.chance(50) {
		l.vnode.AnswerEntries = 4 + w.rng.IntN(8)
		l.vnode.AnswerBytes = 500 + w.rng.IntN(2000)
		l.vnode.FoldedPerStep = 1 + w.rng.IntN(8)
	}
	if w.chance(25) {
		// The clients' values count as large: a few siblings fill a key.
		l.settings.ValueBytesMax = 32
		l.settings.ObjectBytesMax = 100 + 50*few()
		l.settings.SiblingsMax = 6 * few()
	}
	if w.chance(15) {
		l.settings.HintBytesMax = int64(500 * w.rng.IntN(4))
	}
	if w.chance(15) {
		l.vnode.HeldMax = few()
	}
	l.sending.TableMax = 2 + int(w.config.Seed%5)
	if w.config.Seed%4 < 3 {
		l.vnode.TableBytes = 1
		l.vnode.TableKeys = 2
	}
	w.limits = l
}
