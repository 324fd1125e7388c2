// Package wake decides when the reader of a change feed has to ask for a page. Its two state
// machines do no I/O, and are not safe for concurrent use. Package feed drives them in a member,
// and the simulation drives them too.
//
// A change reaches a reader this way:
//
//  1. The [Hub] of the reader's member keeps one replica.AwaitChanges in flight to each member that
//     is the source of one of its readers, itself included. The request names the subjects of these
//     readers.
//  2. The source's [Board] holds the request. When a vnode changes a key of one of the subjects,
//     the board makes a mark, and answers.
//  3. The hub makes the marked partition due for each [Follower] that has this subject and this source.
//  4. The reader takes its due partitions, asks for their pages, and reports them to its Follower.
//
// Invariant: if a partition is neither waiting to be read nor being read, then either the owner
// that serves it has no change for the reader, or the hub's next request to that owner returns a
// change notification or an error. ../DESIGN.md lists the cases.
package wake
