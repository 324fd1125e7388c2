package joint_test

import (
	"iter"
	"math/bits"
)

// The bounds of all scenarios.
const (
	keys      = 2
	slotsMax  = 4
	jointsMax = 2
	plainsMax = 2
	offersMax = 3
)

// The slots have the names of their first owners. So these numbers are members too. D fills an
// added slot, and N gets the slots that move or are rebuilt.
const (
	slotA uint8 = iota
	slotB
	slotC
	slotD
	memberN
	nobody
)

var names = [...]string{"A", "B", "C", "D", "N", "nobody"}

// set is a set of keys, slots, sides, members or writes.
type set uint8

const (
	firstKey set = 1 << iota
	secondKey
	bothKeys   = firstKey | secondKey
	bothSides  = bothKeys
	threeSlots = set(1<<slotD - 1)
)

func of(all ...uint8) (s set) {
	for _, i := range all {
		s |= 1 << i
	}
	return s
}

func (s set) has(i uint8) bool      { return s&(1<<i) != 0 }
func (s set) covers(other set) bool { return other&^s == 0 }
func (s set) size() int             { return bits.OnesCount8(uint8(s)) }
func (s set) first() uint8          { return uint8(bits.TrailingZeros8(uint8(s))) }

// all yields the elements in ascending order.
func (s set) all() iter.Seq[uint8] {
	return func(yield func(uint8) bool) {
		for ; s != 0 && yield(s.first()); s &= s - 1 {
		}
	}
}

// state is a state of the model. All its fields are made of bytes, which makes it cheap to hash.
type state struct {
	partitions [keys]partition
	joints     [jointsMax]joint
	plains     [plainsMax]plain
	// late is a copy from anti-entropy that is in flight.
	late   transfer
	backup backup
	left   budget
	// down has the member that has stopped for good.
	down set
	// shown has the writes of each key that clients may have seen. Aborted has the transactions
	// that were reported as not applied. Only the checks read these.
	shown   [keys]set
	aborted set
}

// partition has the owners of one key. Each key has a partition of its own.
type partition struct {
	vnodes [slotsMax]vnode
	slots  set
	// closed is the ballot up to which all owners have closed the terms.
	closed ballot
	// unmerged has the owners with which the scenario's reaper needs a session before it has
	// merged the closed terms.
	unmerged set
}

func (p *partition) majority() int { return p.slots.size()/2 + 1 }

// budget says how often each thing may still happen.
type budget struct {
	crashes, copies, lateCopies, moves uint8
	// losses counts emptied disks, rebuilds and corrupt records.
	losses             uint8
	closings, newSlots uint8
}
