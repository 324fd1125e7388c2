package replica

import "github.com/ringd/ringd/causal"

// The class of a key is the n of its bucket type: the owners of the first n slots hold the key.
//
// Two owners of a partition may hold different classes. So one owner's seen is valid for the other only for the
// classes that both hold. To make it possible to split seen by class, every actor gives dots to keys of one class
// only. The lowest byte of the actor's id is that class.

// NewActor returns an actor that gives dots to keys of a class from 1 to 255. The low 56 bits of random are
// used.
func NewActor(random uint64, class int) causal.Actor {
	return causal.Actor(random<<8 | uint64(uint8(class)))
}

// CopyClass returns the class of keys with n=all in a cluster with the given number of replicas. All members hold
// these keys. It is the highest class, as if the members without a slot shared an extra slot after the last.
func CopyClass(replicas int) int { return replicas + 1 }

// ClassOf returns the class of the keys that an actor gives dots to.
func ClassOf(a causal.Actor) int { return int(uint8(a)) }

// SeenFrom returns the entries of seen for keys of the given class and of higher ones.
func SeenFrom(seen causal.Vector, class int) causal.Vector {
	var out causal.Vector
	for _, d := range seen {
		if ClassOf(d.Actor) >= class {
			out = append(out, d)
		}
	}
	return out
}
