// Package scan reads ranges of keys, and of the entries of secondary indexes.
//
// A [Scan] makes one sorted page for many partitions. It works in stages. Each stage consists of
// tasks that run in parallel, outside the executor:
//
//  1. If more partitions need a seek than the page has names, it reads the first name of each. Most
//     partitions then turn out to begin beyond the page.
//  2. It searches for the page's names: in the member-wide index, and in the partitions that the
//     index does not cover. Tombstones and expired values are passed here.
//  3. It reads the records of the names that came from an index, unless the coordinator wants only
//     a version, and the table of versions has it.
//
// Tasks read the engine directly. They see every write that was acknowledged before the request,
// but no single moment. So the caller must keep their records out of the cache, check afterwards
// that the vnodes have kept their data, and hold the answer until all batches are durable.
//
// [Vnode.Range] and [Lister] read pages of a single partition.
package scan
