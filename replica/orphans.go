package replica

import "github.com/ringd/ringd/replica/causal"

// An *orphan* is a write that no seen vector covers, because its coordinator has lost it. A tombstone
// that names an orphan stays until the owners give that orphan up: see handoff/DESIGN.md.

// MarksOf returns the entries by which a seen vector says that the given orphans, and the earlier
// writes of their actors, are being given up. The vector may then cover such a write although no
// owner has ever had it.
func (c Classes) MarksOf(orphans causal.Vector) (marks causal.Vector) {
	for _, e := range orphans {
		marks = marks.With(causal.Dot{Actor: c.markOf(e.Actor), Counter: e.Counter})
	}
	return marks
}

// IsMarked reports whether the seen vector has a mark for the write d (see MarksOf).
func (c Classes) IsMarked(seen causal.Vector, d causal.Dot) bool {
	return seen.Get(c.markOf(d.Actor)) >= d.Counter
}

// markOf returns the actor that stands for a in marks. It has the class that all owners hold, so
// that any of them can tell a salvage.
func (c Classes) markOf(a causal.Actor) causal.Actor {
	const offset = 0x5b_d1e9_959e_3779 // arbitrary
	return NewActor(uint64(a>>8)+offset, c.First)
}

// FindStrays asks any member whether it may have writes of the partition that anti-entropy among the
// owners would not find: hints, the data of a former slot, or a salvage.
type FindStrays struct {
	// Members is a hash of the members that the sender asks. A vnode that knows of others answers Any.
	Members uint64
}

// FindStraysAnswer answers FindStrays.
type FindStraysAnswer struct{ Any bool }

// Salvaging tells a vnode that its member is about to salvage a page of the partition. For an hour,
// the vnode then answers FindStrays with Any.
type Salvaging struct{}

// SalvagingAnswer says that the vnode has recorded the Salvaging.
type SalvagingAnswer struct{}

func (FindStrays) message()       {}
func (FindStraysAnswer) message() {}
func (Salvaging) message()        {}
func (SalvagingAnswer) message()  {}
