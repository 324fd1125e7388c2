package model_test

import (
	"slices"

	"github.com/ringd/ringd/replica/causal"
)

const owners = 3

// rules are the protections that can be taken out one at a time.
type rules struct {
	filterAbsent     bool // an owner without a record ignores incoming writes that it has seen
	filterPresent    bool // an owner with a record ignores them too
	seenInReads      bool // read answers count as if their context included seen
	allOwners        bool // a deletion is forgotten when all owners have seen it, not some
	captureFirst     bool // a comparison reads the seen vectors before the objects
	durableOnly      bool // an owner passes on only the durable part of its seen vector
	emptied          bool // an owner that lost its data forgets its seen vector
	compareAndDelete bool // a fallback drops a hint only if it has not changed since it was sent
	dataFirst        bool // a received seen vector becomes durable no earlier than the data
	shedSeen         bool // an entry leaves a context only once all owners have merged it
	shedKnown        bool // all owners must also have merged the siblings that were live before the write
	shedReplaced     bool // an entry stays if it covers a sibling that the write replaces
}

var allRules = rules{true, true, true, true, true, true, true, true, true, true, true, true}

// disk is the stored state of an owner.
type disk struct {
	rec     causal.Object
	seen    causal.Vector
	actor   causal.Actor
	counter uint64
}

func (d disk) allSeen() causal.Vector {
	if d.counter == 0 {
		return d.seen
	}
	return d.seen.With(causal.Dot{Actor: d.actor, Counter: d.counter})
}

// replica is the state of one owner.
type replica struct {
	mem, dur     disk // the current state, and the state at the last sync
	incarnations int
	lost         bool // the owner lost its data, and has not got it back yet
	sources      [owners]bool
	// peers has the seen vector of each other owner, as of the last comparison with it.
	peers [owners]causal.Vector
	// past is an earlier state of the key; nil if the owner remembers none.
	past *causal.Past
}

// session is a comparison in progress between two owners.
type session struct {
	on           bool
	a, b         int
	incarnations [2]int
	seen         [2]causal.Vector // as of the beginning
	complete     [2]bool
	exchanged    bool
	adopted      [2]bool
}

// message is an object on its way to an owner.
type message struct {
	to  int
	obj causal.Object
}

// hint is what a fallback keeps for owner 2.
type hint struct {
	obj  causal.Object
	sent uint64 // the digest of the object that is being delivered, or 0
	acks bool   // the owner has it: the acknowledgement is on its way
}

// write is a client's write, with the owners that have acknowledged it.
type write struct {
	dot    causal.Dot
	by     [owners]bool
	hinted bool
}

func (w write) acks() int {
	n := 0
	for _, by := range w.by {
		if by {
			n++
		}
	}
	return n
}

// strict reports whether two owners have acknowledged the write.
func (w write) strict() bool { return w.dot.Counter > 0 && w.acks() >= 2 }

// sloppy is like strict, but counts the fallback as an owner.
func (w write) sloppy() bool { return w.strict() || (w.hinted && w.acks() >= 1) }

// pendingRead is a client's read of two owners, between its two answers.
type pendingRead struct {
	on         bool
	from       int
	obj        causal.Object
	seen       causal.Vector
	gone, must bool // the deletion, or the second value, was acknowledged before the read began
	last       bool // the third value was acknowledged before the read began
}

type state struct {
	owner   [owners]replica
	flight  []message // in no order
	hint    hint
	session session
	read    pendingRead
	// first is the value at the start, and deleted is its deletion. Second is written without a context, unless
	// scenario.replaced is set.
	first, deleted, second write
	// third replaces the second, in some scenarios.
	third    write
	failures int // crashes and wipes left
	// forgotten says that an owner has reaped the deletion.
	forgotten bool
}

func (s *state) clone() *state {
	c := *s
	c.flight = slices.Clone(s.flight)
	return &c
}

// key returns a string that is equal for equal states.
func (s *state) key() string {
	b := make([]byte, 0, 1024)
	num := func(n int) { b = append(b, byte(n)) }
	is := func(v bool) {
		if v {
			b = append(b, 1)
		} else {
			b = append(b, 0)
		}
	}
	for i := range s.owner {
		r := &s.owner[i]
		for _, d := range []*disk{&r.mem, &r.dur} {
			b = causal.AppendObject(b, d.rec)
			b = causal.AppendVector(b, d.allSeen())
			num(int(d.counter))
		}
		num(r.incarnations)
		is(r.lost)
		for j := range r.peers {
			is(r.sources[j])
			b = causal.AppendVector(b, r.peers[j])
		}
	}
	flight := make([]string, len(s.flight))
	for i, m := range s.flight {
		flight[i] = string(causal.AppendObject([]byte{byte(m.to)}, m.obj))
	}
	slices.Sort(flight)
	for _, m := range flight {
		b = append(b, m...)
	}
	b = causal.AppendObject(b, s.hint.obj)
	num(int(s.hint.sent))
	is(s.hint.acks)
	x := &s.session
	is(x.on)
	is(x.exchanged)
	num(x.a)
	num(x.b)
	for n := range x.seen {
		b = causal.AppendVector(b, x.seen[n])
		is(x.complete[n])
		is(x.adopted[n])
	}
	is(s.read.on)
	num(s.read.from + 1)
	is(s.read.gone)
	is(s.read.must)
	b = causal.AppendVector(causal.AppendObject(b, s.read.obj), s.read.seen)
	for i := range s.owner {
		if past := s.owner[i].past; past != nil {
			num(i)
			b = causal.AppendVector(b, past.Merged)
			for _, d := range past.Siblings {
				num(int(d.Actor))
			}
		}
	}
	is(s.read.last)
	for _, w := range []write{s.deleted, s.second, s.third} {
		num(int(w.dot.Actor))
		num(int(w.dot.Counter))
		is(w.hinted)
		for _, by := range w.by {
			is(by)
		}
	}
	num(s.failures)
	is(s.forgotten)
	return string(b)
}
