package register

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica/causal"
)

// Two histories begin with the same snapshot. The second begins later, and has to get ahead of the first.
func TestRestoredOwnerGetsAheadOfALaterSnapshot(t *testing.T) {
	today := clockOrigin.AddDate(1, 0, 0)
	for name, c := range map[string]struct {
		owner    Proposer
		restarts int // in the first history, a minute apart
	}{
		"no restart":                {Proposer{Now: today}, 0},
		"a clock that is far ahead": {Proposer{Now: today.AddDate(500, 0, 0)}, 0},
		"three restarts":            {Proposer{Now: today}, 3},
		"restarts after a recovery": {Proposer{Now: today, Generation: 3}, 3},
		"a high floor":              {Proposer{Now: today, Floor: 1 << 56}, 0},
		"a clock that is behind":    {Proposer{Now: time.Unix(0, 0)}, 0},
	} {
		p := c.owner
		snapshot := p.LastForgotten(0)
		later := snapshot
		for range c.restarts + 1 {
			for range 30 {
				later = NextTerm(later, 2)
			}
			p.Now = p.Now.Add(time.Minute)
			if c.restarts > 0 {
				later = p.LastForgotten(p.LastForgotten(later)) // two members start within a second
			}
		}
		p.Now = p.Now.Add(time.Minute)
		if got := p.LastForgotten(snapshot); got <= later {
			t.Errorf("%s: the restored owner skips to %d, and the later snapshot has %d", name, got, later)
		}
	}
}

func TestWrongClockUsesUpNoGeneration(t *testing.T) {
	p := Proposer{Now: clockOrigin.AddDate(16, 0, 0)}
	closed := causal.Ballot(0)
	for range 2000 {
		closed = p.LastForgotten(closed)
	}
	if closed >= GenerationEnd(1)/2 {
		t.Errorf("the closed ballot is %d", closed)
	}
}
