// Package orphans explores exhaustively how the owners give up the writes of a lost disk, so that the
// tombstones which name these writes can be removed (see handoff/DESIGN.md). The package has only tests.
//
// A disk has taken two writes, and was lost with the only seen vector that covered them. The later
// write has reached an owner, and is deleted. The earlier one has replaced the value of another key.
// To cover the later write, a seen vector has to cover the earlier one too, wherever that is: at
// an owner, in a hint, in a message, at another site, or on the old disk, which may be salvaged or
// try to return. The same place also has a copy of the deleted value. Meanwhile a further disk may
// be emptied or rolled back.
//
// The deleted value must never return. The other key must always have a value, and the later one
// if two members had it. A salvage must store that value or report it. And the tombstone must be
// able to go, unless another site shares the keys.
//
// The product's causal.Receive and Object.Vouch compute the objects. A session is a single step
// here: package model explores its parts.
package orphans
