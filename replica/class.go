package replica

import (
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// A class consists of the keys of all bucket types with the same n: the owners of the first n
// replica slots hold them.
//
// Two owners of a partition may hold different classes. So one owner's seen vector (the version
// vector of the writes it has merged) applies to the other only for the classes that both hold. To
// allow splitting the vector by class, each actor writes keys of only one class, which is stored in
// the lowest byte of its id.

// NewActor returns an actor id for writes to keys of the given class, which must be in [1, 255].
// The rest of the id is the low 56 bits of the argument random.
func NewActor(random uint64, class int) causal.Actor {
	return causal.Actor(random<<8 | uint64(uint8(class)))
}

// CopyClass returns the number of the replication class (group of keys with the same n) for n=all,
// in a cluster that began with the given number of replicas. It is replicas+1 because the numbers 1
// to replicas belong to the numeric values of n.
func CopyClass(replicas int) int { return replicas + 1 }

// ClassOf returns the replication class of the keys that the given actor writes.
func ClassOf(a causal.Actor) int { return int(uint8(a)) }

// Classes numbers the classes of a cluster (its groups of bucket types with the same n), from 1 to
// Replicas+1. The numbers are stored in actors, Merkle trees and ballots, so a class keeps its
// number when the cluster gets more replicas:
//
//	n below First                class n
//	n = Replicas                 class First, which grows with the cluster
//	n = all                      class First+1
//	n from First to Replicas-1   class n+2, for bucket types that were created after a raise
type Classes struct {
	// First is the number of replicas that the cluster began with, and Replicas is the current number.
	First, Replicas int
}

// ClassesOf returns the replication classes of a cluster with the ring r.
func ClassesOf(r *ring.Ring) Classes { return Classes{r.FirstReplicas(), r.Replicas()} }

// Count returns the number of replication classes: one for each n from 1 to c.Replicas, and one for
// n=all. That is also the highest class number.
func (c Classes) Count() int { return c.Replicas + 1 }

// Copies returns the replication class of the bucket types with n=all.
func (c Classes) Copies() int { return CopyClass(c.First) }

// Of returns the replication class of t. Both t and c must come from the same cluster state.
func (c Classes) Of(t BucketType) int {
	switch {
	case t.Everywhere:
		return c.Copies()
	case t.N == c.Replicas:
		return c.First
	case t.N < c.First:
		return t.N
	}
	return t.N + 2
}

// Slots returns how many of a partition's replica slots, counted from the first, store the keys of
// the given class: the n of their bucket types, or 0 if there is no such class. For n=all it
// returns c.Replicas+1, where the extra slot stands for the copies at all non-owners.
func (c Classes) Slots(class int) int {
	switch {
	case class < c.First:
		return class
	case class == c.First:
		return c.Replicas
	case class == c.Copies():
		return c.Replicas + 1
	case class <= c.Count():
		return class - 2
	}
	return 0
}

// Holds reports whether the given replica slot stores keys of the given replication class.
func (c Classes) Holds(slot, class int) bool { return slot < c.Slots(class) }

// SeenAt filters a vnode's version vector down to the actors whose keys the given replica slot
// stores.
func (c Classes) SeenAt(slot int, seen causal.Vector) causal.Vector {
	var out causal.Vector
	for _, d := range seen {
		if c.Holds(slot, ClassOf(d.Actor)) {
			out = append(out, d)
		}
	}
	return out
}
