// Package vnode decides what the vnodes of one member do: what is stored, which
// dot a write gets, and when a request is answered.
//
// An [Executor] runs the vnodes of a share of the member's partitions, as a state
// machine. Step takes events, reads from the storage engine, and returns a batch of
// writes and the answers that need not wait for it. It does no other I/O, starts no
// goroutine, and gets time and randomness as arguments.
//
// After each Step, the caller passes the batch to Apply before the next Step, and delivers the
// answers. For each batch, in order, the caller later sends one [Synced] event that says whether
// the batch became durable. Package vnode/executor does this with goroutines, and
// internal/testing/sim in a single thread.
//
// A vnode is what one member runs for one partition. The type partition implements it. A request
// for a vnode takes these steps:
//
//  1. serve.go checks its deadline and its ring, and slot_admit.go decides whether the vnode may
//     handle it.
//  2. Its handler reads. If a record is not in memory, the request is parked, and begins again once
//     the record has been fetched (waiter.go).
//  3. The handler writes to the open batch, which all requests of the step share.
//  4. The handler answers, either at once or when the writes that the answer reports are durable
//     (answer.go).
//
// The file coordinate.go handles a client's write, which gets its dot in write_planner.go. The file
// store.go merges objects that arrive from other vnodes.
// The comment of package [github.com/ringd/ringd/quorum] follows a write through both, and lists
// its invariants. A fallback's work is in hint.go, anti-entropy is in anti_entropy.go, and changes
// of ownership are in move.go.
//
// The type partition keeps its state in components, which partition.go lists in two layers. Those of
// the lower layer each own one kind of state, and most are packages under vnode/internal. Those of
// the upper layer do the work that needs several of them, such as saving an object (objectStore) or
// removing tombstones (tombstoneGC). The file reset.go resets the components when records are lost.
//
// storage/keys.go lists the keys under which a vnode stores its records. The layout of each record
// stands beside its encoder. DESIGN.md says why vnodes are built this way.
package vnode
