package replica

import "github.com/ringd/ringd/replica/causal"

// An *orphan* is a write that no seen vector covers, because its coordinator has lost it. A tombstone
// that names an orphan stays until the owners give that orphan up: see handoff/DESIGN.md.

// MarksOf returns the entries by which the vector seen says that the given orphans, and the earlier
// writes of their actors, are being given up. The vector may then cover such a write although no
// owner has ever had it. An actor's first mark comes with a floor: the writes up to it were really seen.
func (c Classes) MarksOf(orphans, seen causal.Vector) (marks causal.Vector) {
	for _, e := range orphans {
		mark, floor := c.markOf(e.Actor)
		marks = marks.With(causal.Dot{Actor: mark, Counter: e.Counter})
		if covered := seen.Get(e.Actor); covered > 0 && seen.Get(mark) == 0 {
			marks = marks.With(causal.Dot{Actor: floor, Counter: covered})
		}
	}
	return marks
}

// IsMarked reports whether the seen vector has a mark for the write d (see MarksOf).
func (c Classes) IsMarked(seen causal.Vector, d causal.Dot) bool {
	mark, floor := c.markOf(d.Actor)
	return seen.Get(floor) < d.Counter && d.Counter <= seen.Get(mark)
}

// markOf returns the actors that stand for a in marks and in floors. They have the class that all
// owners hold, so that any of them can tell a salvage.
func (c Classes) markOf(a causal.Actor) (mark, floor causal.Actor) {
	const offset = 0x5b_d1e9_959e_3779 // arbitrary
	return NewActor(uint64(a>>8)+offset, c.First), NewActor(uint64(a>>8)+2*offset, c.First)
}

// FindStrays asks any member whether it may have writes of the partition that anti-entropy among the
// owners would not find: hints, the data of a former slot, or a salvage.
type FindStrays struct {
	// Members is a hash of the members that the sender asks. A vnode that knows of others answers Any.
	Members uint64
}

// FindStraysAnswer answers FindStrays.
type FindStraysAnswer struct {
	Any bool
	// HasHints says that there are hints among them.
	HasHints bool
}

// Salvaging tells a vnode that its member is about to salvage a page of the partition. For an hour,
// the vnode then answers FindStrays with Any.
type Salvaging struct{}

// SalvagingAnswer says that the vnode has recorded the Salvaging.
type SalvagingAnswer struct{}

func (FindStrays) message()       {}
func (FindStraysAnswer) message() {}
func (Salvaging) message()        {}
func (SalvagingAnswer) message()  {}
