package orphans_test

import "github.com/ringd/ringd/replica/causal"

// The actors. The mark of the lost actor is an entry of the seen vector, like theirs.
const (
	lostActor causal.Actor = iota + 1
	liveActor
	markActor
)

// The writes.
const (
	oldValue = iota
	newValue // replaces oldValue
	deletedValue
	tombstone // replaces deletedValue
)

var dots = [...]causal.Dot{
	oldValue:     {Actor: liveActor, Counter: 1},
	newValue:     {Actor: lostActor, Counter: 1},
	deletedValue: {Actor: lostActor, Counter: 2},
	tombstone:    {Actor: liveActor, Counter: 2},
}

// The keys.
const (
	keptKey = iota
	deletedKey
)

// vector is a causal.Vector that can be compared. It has the counters by actor.
type vector [markActor + 1]uint8

func vectorOf(v causal.Vector) (out vector) {
	for _, e := range v {
		out[e.Actor] = uint8(e.Counter)
	}
	return out
}

func (v vector) causal() (out causal.Vector) {
	for actor, counter := range v {
		if counter > 0 {
			out = append(out, causal.Entry{Actor: causal.Actor(actor), Counter: uint64(counter)})
		}
	}
	return out
}

func (v vector) join(other vector) vector { return vectorOf(v.causal().Join(other.causal())) }

func (v vector) covers(write int) bool { return v.causal().Covers(dots[write]) }

// record is a causal.Object that can be compared.
type record struct {
	context vector
	has     [len(dots)]bool
}

// written returns the record that has the first write, and has replaced the others.
func written(write int, replaced ...int) (r record) {
	r.has[write] = true
	for _, w := range append(replaced, write) {
		r.context = vectorOf(r.context.causal().With(dots[w]))
	}
	return r
}

func (r record) object() causal.Object {
	o := causal.Object{Context: r.context.causal()}
	for _, write := range [...]int{newValue, deletedValue, oldValue, tombstone} { // in the order of their dots
		if r.has[write] {
			o.Siblings = append(o.Siblings, causal.Sibling{Dot: dots[write], Tombstone: write == tombstone})
		}
	}
	return o
}

// disk is what a vnode stores.
type disk struct {
	keys [2]record
	seen vector
}

// lostDisk is the disk that was lost.
var lostDisk = disk{
	keys: [2]record{written(newValue, oldValue), written(deletedValue)},
	seen: vector{lostActor: 2, liveActor: 1},
}

func (d *disk) receive(key int, incoming causal.Object) {
	after, _ := causal.Receive(d.keys[key].object(), d.seen.causal(), incoming)
	d.keys[key] = record{}
	if len(after.Siblings) == 0 && after.Forgettable(d.seen.causal()) {
		return
	}
	d.keys[key].context = vectorOf(after.Context)
	for write, dot := range dots {
		d.keys[key].has[write] = after.HasDot(dot)
	}
}

// receiveLost merges both writes of the lost disk, as a hint or a message brings them.
func (d *disk) receiveLost() {
	for key, r := range lostDisk.keys {
		d.receive(key, r.object())
	}
}

// learn is one direction of an anti-entropy session.
func (d *disk) learn(from disk) {
	for key, r := range from.keys {
		d.receive(key, r.object().Vouch(from.seen.causal(), d.keys[key].object()))
	}
	d.seen = d.seen.join(from.seen)
}

const owners = 3

type owner struct {
	disk
	// lacks says which owners an incomplete owner has yet to be compared with.
	lacks [owners]bool
	// knows says which owners have reported a seen vector that covers the tombstone's context.
	knows [owners]bool
}

func (o *owner) isComplete() bool { return o.lacks == [owners]bool{} }

// place says where the writes of the lost disk are, besides on that disk.
type place uint8

const (
	nowhere place = iota
	atOwner
	inHint // or in the data that a former owner has yet to give back
	inMessage
	atSite
)

// stage is the next step of the first owner, which gives the writes up.
type stage uint8

const (
	idle stage = iota
	waiting
	marking
	spreadingTo1
	spreadingTo2
	searching
	gatheringFrom1
	gatheringFrom2
	covering
)

// salvageStage is the next step of a salvage.
type salvageStage uint8

const (
	notBegun salvageStage = iota
	checking
	sendingTo0
	sendingTo1
	sendingTo2
	ended
)

type state struct {
	owner [owners]owner
	stray place
	stage stage
	// hasLost says that the first owner has lost data since it began to give the writes up.
	hasLost bool
	salvage salvageStage
	// isReported says that the salvage has left newValue out, and said so.
	isReported bool
	// isOwed says that two members had newValue, and that at most one of them has lost it.
	isOwed      bool
	isForgotten bool // an owner has removed the tombstone
	hasFailed   bool // the further disk has failed
}

// compare is an anti-entropy session.
func (s *state) compare(i, j int) {
	before := s.owner
	for _, pair := range [...][2]int{{i, j}, {j, i}} {
		to, from := &s.owner[pair[0]], before[pair[1]]
		to.learn(from.disk)
		to.knows[pair[1]] = from.seen.covers(deletedValue) && from.seen.covers(tombstone)
		if from.isComplete() {
			to.lacks[pair[1]] = false
		}
	}
}

// putBack gives owner i another disk, and makes it incomplete.
func (s *state) putBack(i int, d disk) {
	s.owner[i] = owner{disk: d, lacks: [owners]bool{true, true, true}}
	s.owner[i].lacks[i] = false
}
