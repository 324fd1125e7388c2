package pass

import (
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

// marks are the actors under which a site keeps notes about one link in the reader's replica.Imported.Compared. There they
// outlast lines and restarts.
type marks struct {
	// answered has the Config.CompareAsked that the last comparison began with.
	answered causal.Actor
	// counted has a tally.mark.
	counted causal.Actor
}

func marksOf(c Config) marks {
	actor := func(name string) causal.Actor {
		return causal.Actor(max(1, xxhash.Sum64String(c.ClusterID+" "+c.LinkID+" "+name)))
	}
	return marks{actor("answered"), actor("counted")}
}

// isAsked reports whether an operator at this site has asked for a comparison that a cell has not had.
func (s *Session) isAsked(compared causal.Vector) bool {
	return compared.Get(s.marks.answered) < s.config.CompareAsked
}

// withAnswer adds to the notes of a comparison that it is the one which was asked for.
func (s *Session) withAnswer(compared causal.Vector) causal.Vector {
	if !s.isAsked(compared) {
		return compared
	}
	return compared.With(causal.Dot{Actor: s.marks.answered, Counter: s.config.CompareAsked})
}

// tally is the receiver's count of the keys that the last comparison of a cell has left different.
type tally struct {
	// mark is 0 before the first comparison. Its high bits grow with each new mark. Its low countBits are the count plus one,
	// or 0 between a comparison and its count.
	mark uint64
	// differing is the last count that was completed.
	differing int
	// life is that of the anchor.
	life uint64
	// isAwaited says that a comparison is under way, or has been asked for.
	isAwaited, isCounting bool
}

const (
	countBits = 22
	countMask = 1<<countBits - 1
)

// nextMark returns the dot of a mark with the given low bits. The time orders the marks of sessions that have not seen each other's.
// It is in milliseconds, because an operator's next request begins a new session within the same second.
func (c *cell) nextMark(low int) causal.Dot {
	serial := max(c.tally.mark>>countBits+1, uint64(max(0, c.s.now.UnixMilli())))
	return causal.Dot{Actor: c.s.marks.counted, Counter: serial<<countBits | uint64(min(low, countMask))}
}

func (t *tally) note(mark uint64) {
	if t.mark = max(t.mark, mark); t.mark&countMask != 0 {
		t.differing = int(t.mark&countMask) - 1
	}
}

// adopt passes a goal of the other end to the anchor. The goal that ends a comparison gets this site's marks.
func (c *cell) adopt(m replica.AdoptGoal, reply func(replica.Message)) {
	s, t, endsComparison := c.s, &c.tally, len(m.Compared) > 0
	if endsComparison {
		if m.Compared = s.withAnswer(m.Compared); s.config.Counts {
			m.Compared = m.Compared.With(c.nextMark(0))
		}
	}
	c.p.askAnchor(m, func(answer replica.Message) {
		a, ok := answer.(replica.AdoptGoalAnswer)
		if !ok {
			reply(answer)
			return
		}
		if t.life, t.isAwaited = a.Life, t.isAwaited && !endsComparison; s.config.Counts {
			t.note(a.Compared.Get(s.marks.counted))
		}
		if s.isAsked(a.Compared) {
			a.Compared, t.isAwaited = nil, true // a sender of any release compares a cell that seems to have had no comparison
		} else if t.mark != 0 && t.mark&countMask == 0 && !t.isCounting {
			c.count(retryMin)
		}
		reply(a)
	})
}

// count audits the cell, and stores the result. After a failure, it begins again after the pause.
func (c *cell) count(pause time.Duration) {
	t, found, began := &c.tally, new(Findings), c.tally.mark
	t.isCounting = true
	c.audit(true, found, func(err *replica.Error) {
		if err != nil && err != errOldSender {
			c.s.after(pause, func() { c.count(min(2*pause, c.s.config.ProbeEvery)) })
			return
		}
		if t.mark != began { // a further comparison has ended meanwhile
			c.count(retryMin)
			return
		}
		differing := found.keys()
		if !c.s.config.CountsForeign {
			differing -= found.Foreign
		}
		mark := c.nextMark(differing + 1)
		t.note(mark.Counter)
		t.isCounting = false
		// If the mark is not stored, the next line counts again.
		c.p.askAnchor(replica.AdoptGoal{Cell: c.id, Life: t.life, Compared: causal.Vector(nil).With(mark)}, func(replica.Message) {})
	})
}

// Counts is what the receiving end knows of its comparisons.
type Counts struct {
	// KeysDiffering were left different by the last ones. CellsCounting wait for a comparison, or for its count.
	KeysDiffering, CellsCounting int
}

func (s *Session) counts() (out Counts) {
	for _, c := range s.cells {
		if out.KeysDiffering += c.tally.differing; c.tally.isAwaited || c.tally.isCounting {
			out.CellsCounting++
		}
	}
	return out
}
