// Package keylog keeps a vnode's *key log*, which lists the keys whose entries in the hash trees have changed lately. Exchanges
// find missed writes in it, backups find changes, and after a crash it brings the sums of the trees up to date.
//
// An entry is durable with the batch of its change. But the log may have gaps and wrong entries: an earlier release does not
// write it, and its entries have no checksums. So the caller has to check against the hash trees whatever it concludes.
package keylog
