package pass

import (
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// linkVectorEntries holds the keys under which a site stores two numbers about a link, so that the
// numbers survive reconnects and restarts. Each key is a made-up actor in a version vector that the
// receiving site persists (replica.Imported.Compared). The number is that actor's counter.
type linkVectorEntries struct {
	// answered is the vector entry that records which operator request the last comparison has
	// fulfilled: the value of Config.CompareAsked when that comparison began.
	answered causal.Actor
	// counted is the vector entry that stores how many keys differ between the sites, encoded as in
	// divergenceCount.mark.
	counted causal.Actor
}

func linkVectorEntriesOf(c Config) linkVectorEntries {
	actor := func(name string) causal.Actor {
		return causal.Actor(max(1, xxhash.Sum64String(c.ClusterID+" "+c.LinkID+" "+name)))
	}
	return linkVectorEntries{actor("answered"), actor("counted")}
}

// isAsked reports whether an operator at this site has requested a comparison that the given vector
// does not yet record as completed.
func (s *Session) isAsked(compared causal.Vector) bool {
	return compared.Get(s.marks.answered) < s.config.CompareAsked
}

// withAnswer returns the given vector, plus an entry that marks the operator's pending request for
// a comparison as fulfilled.
func (s *Session) withAnswer(compared causal.Vector) causal.Vector {
	if !s.isAsked(compared) {
		return compared
	}
	return compared.With(causal.Dot{Actor: s.marks.answered, Counter: s.config.CompareAsked})
}

// divergenceCount is the receiver's count of the keys in a cell (a subset of the keys) that still
// differed between the sites after the last comparison.
type divergenceCount struct {
	// mark is the count as it is stored, or 0 before the first comparison. It packs two numbers:
	//   - The high bits are a serial number, so that a newer mark is always larger.
	//   - The low countBits bits are the count plus one, because 0 means "compared, but not yet
	//     counted".
	mark uint64
	// differing is the number of differing keys found by the last completed count.
	differing int
	// incarnation identifies the current run of the local vnode that stores the count. It changes when
	// that vnode restarts or loses data.
	incarnation uint64
	// isAwaited is true if a comparison is in progress, or has been asked for.
	isAwaited, isCounting bool
}

const (
	countBits = 22
	countMask = 1<<countBits - 1
)

// nextMark returns the version vector entry that stores a count of differing keys: a new serial
// number, followed by the bits in low (see divergenceCount.mark). The serial number is based on the
// time, so that a later session's count wins. It uses milliseconds, because an operator's next
// request can start a new session within the same second.
func (c *cell) nextMark(low int) causal.Dot {
	serial := max(c.divergence.mark>>countBits+1, uint64(max(0, c.s.now.UnixMilli())))
	return causal.Dot{Actor: c.s.marks.counted, Counter: serial<<countBits | uint64(min(low, countMask))}
}

func (t *divergenceCount) record(mark uint64) {
	t.mark = max(t.mark, mark)
	if t.mark&countMask != 0 {
		t.differing = int(t.mark&countMask) - 1
	}
}

// adopt forwards m, the sender's progress checkpoint, to the local owner that stores it. If m
// completes a comparison, adopt first adds this site's entries (see linkVectorEntries) to m.Compared.
func (c *cell) adopt(m replica.AdoptGoal, reply func(replica.Message)) {
	s, t := c.s, &c.divergence
	endsComparison := len(m.Compared) > 0
	if endsComparison {
		m.Compared = s.withAnswer(m.Compared)
		if s.config.Counts {
			m.Compared = m.Compared.With(c.nextMark(0))
		}
	}
	c.p.askAnchor(m, func(answer replica.Message) {
		a, ok := answer.(replica.AdoptGoalAnswer)
		if !ok {
			reply(answer)
			return
		}
		t.incarnation = a.Incarnation
		t.isAwaited = t.isAwaited && !endsComparison
		if s.config.Counts {
			t.record(a.Compared.Get(s.marks.counted))
		}
		if s.isAsked(a.Compared) {
			// An operator has requested a comparison. Tell the sending site that these keys were never
			// compared. That makes it compare them, even if it runs an older release.
			a.Compared, t.isAwaited = nil, true
		} else if t.mark != 0 && t.mark&countMask == 0 && !t.isCounting {
			c.count(retryMin)
		}
		reply(a)
	})
}

// count counts the keys in c that have writes known only to the receiving site, and stores the
// result. If counting fails, it retries after the given pause.
func (c *cell) count(pause time.Duration) {
	t := &c.divergence
	found := new(Findings)
	began := c.divergence.mark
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
		t.record(mark.Counter)
		t.isCounting = false
		// Ignore errors: if the count is not stored, the next connection counts again.
		c.p.askAnchor(replica.AdoptGoal{Cell: c.id, Incarnation: t.incarnation, Compared: causal.Vector(nil).With(mark)},
			func(replica.Message) {})
	})
}

// Counts summarises the results of comparisons at the receiving end.
type Counts struct {
	// KeysDiffering counts the keys that still differed after the last comparisons. CellsCounting
	// counts the cells (subsets of the keys) that have yet to be compared or counted.
	KeysDiffering, CellsCounting int
}

func (s *Session) counts() (out Counts) {
	for _, c := range s.cells {
		out.KeysDiffering += c.divergence.differing
		if c.divergence.isAwaited || c.divergence.isCounting {
			out.CellsCounting++
		}
	}
	return out
}
