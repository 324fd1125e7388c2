package sites_test

const (
	vnodesMax = 4
	keysMax   = 2
	writesMax = 3
	flowsMax  = 2
	pagesMax  = 2
)

// dots is a set of dots, and stands for a version vector too. Its low bits are the writes, in the order in which they were made.
// The others are the last entry that each vnode's log has for each key. Earlier entries don't matter, since a log only names keys.
type dots uint16

const (
	allWrites  dots = 1<<writesMax - 1
	allEntries      = ^allWrites
)

func entryOf(v, key uint8) dots { return 1 << (writesMax + v*keysMax + key) }

func (d dots) covers(other dots) bool { return other&^d == 0 }

// vectors has a vector for each key, as replica.CellVectors does.
type vectors [keysMax]dots

func (v *vectors) join(other vectors) {
	for key := range v {
		v[key] |= other[key]
	}
}

// keySet has a bit for each key.
type keySet uint8

func (s keySet) has(key uint8) bool { return s&(1<<key) != 0 }

func (s keySet) all(yield func(uint8) bool) {
	for key := range uint8(keysMax) {
		if s.has(key) && !yield(key) {
			return
		}
	}
}

// object is zero if a vnode has no record of the key.
type object struct{ siblings, context dots }

type vnode struct {
	objects [keysMax]object
	// actor has the writes of the vnode's present actor, which serves all keys.
	actor, seen dots
	imported    vectors
	// echo is the last object that has come from another site.
	echo echo
}

func (v *vnode) known(key uint8) dots { return v.seen | v.imported[key] }

type echo struct {
	from, key uint8
	object    object
}

// flow sends one cell over one link. The zero value is no flow.
type flow struct {
	link  uint8
	cell  keySet
	stage stage
	// These say that an incarnation has ended since the flow began.
	readerHasEnded, sourceHasEnded bool
	// told is the position in the log. reached is the goal that the reader may adopt, in a comparing pass only at its end.
	told, reached vectors
	// pages are in progress, in the order in which they were read.
	pages [pagesMax]page
	// left has the keys that a comparing pass has not gone by. digest is of the first of them, at the end that was asked last.
	left   keySet
	digest dots
}

type stage uint8

const (
	following stage = iota + 1
	listingSource
	listingReader
	exporting
)

// page has one key at most.
type page struct {
	isUnderWay, isStored, hasItem, endsLog bool
	// isOfEndedIncarnation says that the source has lost its data since.
	isOfEndedIncarnation bool
	key                  uint8
	object               object
	known                vectors
}

// stray is a copy of a page that may reach any owner of a site, at any time.
type stray struct {
	site byte
	page page
}

type state struct {
	vnodes [vnodesMax]vnode
	flows  [flowsMax]flow
	stray  stray

	// The further fields are what only the checks know.
	writes uint8
	// writesOf has the writes of each key. Among all writes, values are no deletions, and replaced were seen by a later write.
	writesOf         vectors
	values, replaced dots
	// counts is what each write of a counter has stored.
	counts              [writesMax]count
	hasLost, hasRevived bool
}

// count is the increments that a counter has, and those of them that a deletion has removed.
type count struct{ added, removed dots }

func (s *state) countOf(siblings dots) (sum count) {
	for i, c := range s.counts {
		if siblings.covers(1 << i) {
			sum = count{sum.added | c.added, sum.removed | c.removed}
		}
	}
	return sum
}

// gone returns the values that a vnode takes for replaced.
func (s *state) gone(v uint8, keys keySet) (gone dots) {
	for key := range keys.all {
		o := s.vnodes[v].objects[key]
		gone |= (s.vnodes[v].known(key) | o.context) &^ o.siblings & s.writesOf[key] & s.values
	}
	return gone
}

// logChange gives a key a new last entry in the log of v. Only the seen of v covers it.
func (s *state) logChange(v, key uint8) {
	entry := entryOf(v, key)
	uncover := func(all ...*vectors) {
		for _, each := range all {
			for key := range each {
				each[key] &^= entry
			}
		}
	}
	for i := range s.vnodes {
		s.vnodes[i].seen &^= entry
		uncover(&s.vnodes[i].imported)
	}
	for i := range s.flows {
		f := &s.flows[i]
		uncover(&f.told, &f.reached, &f.pages[0].known, &f.pages[1].known)
	}
	s.vnodes[v].seen |= entry
}
