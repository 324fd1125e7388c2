// Package ordered lists keys in the order of their bytes, although hashing has spread them over
// partitions. It does no I/O, so members and the simulation run the same code.
//
// A page of keys is read in these steps:
//
//  1. [Partitions] tells where the keys of the range may be: in one partition for a collection, and otherwise in all.
//  2. A [Listing] says how many names it needs.
//  3. quorum.NewScan gives each partition to R owners, and sends one message to each member.
//  4. At such a member, a [Fanout] passes the message to the executors. Each reads one sorted page
//     for all its partitions (package vnode/internal/scan).
//  5. The pages are merged up to the nearest of their ends: first those of the executors, and then
//     those of the members.
//  6. The Listing hands out the keys. The caller reads those on which the owners differ, and begins
//     another round if it wants more.
//
// A query of a secondary index follows the same steps, with index entries in place of keys. A query
// for several terms repeats them for each term.
//
// Nothing is kept between two pages, except the range of the keys that are left. So any member can serve the next page.
//
// A caller that reads a single partition needs no merging. [RangePages], [PartPages] and
// [NamePages] iterate over its pages.
package ordered
