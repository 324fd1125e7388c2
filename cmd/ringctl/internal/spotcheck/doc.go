// Package spotcheck checks that a cluster still has what a restore or an import has written to it. A
// journal says what was written, but the cluster may have lost it since in three ways:
//
//   - A bucket was dropped, or its type was deleted. A few keys of each bucket, the samples, show that.
//   - The cluster was recovered, or was put back from disk snapshots. A recovery raises the generation.
//     Snapshots leave no trace, but all members have to restart for them.
//   - Most owners of a key were removed. The list of members shows that this may have happened.
//
// The caller keeps an [Evidence] in its journal, and adds every key that it has stored. An import needs no
// samples: it reads its input again, and checks every key.
package spotcheck
