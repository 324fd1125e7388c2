package upkeep

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

func TestBacklogLastsUntilTheComparison(t *testing.T) {
	h := newQuiet(t, selfOwns)
	expect := func(changes uint64, want ...Backlog) {
		t.Helper()
		always[replica.Status](h, 6, replica.StatusAnswer{Changes: changes})
		h.pass(3 * time.Second)
		h.want("backlogs", h.machine.Backlogs(), want)
	}
	always[replica.LastCompared](h, 6, replica.LastComparedAnswer{At: h.now})
	expect(10)
	h.down[memberA] = true
	expect(20)
	expect(120, Backlog{memberA, 6, 100})
	h.down[memberA] = false
	expect(125, Backlog{memberA, 6, 105})
	expect(500, Backlog{memberA, 6, 105})
	always[replica.LastCompared](h, 6, replica.LastComparedAnswer{At: h.now})
	expect(600)
}
