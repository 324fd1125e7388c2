package pebblestore

import (
	"runtime"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// compactionsMax bounds the compactions that run concurrently, however many cores there are:
	// they share one disk, and each takes space for what it writes. Only a backlog of blob rewrites
	// adds more (see extraCompactionsMax).
	compactionsMax = 8
	// sublevelsPerCompaction is how many sublevels of level 0 make Pebble add a compaction. Pebble
	// begins to compact level 0 at about the same number of sublevels. Pebble's default of 10 would
	// let sublevels pile up behind a long compaction of a lower level.
	sublevelsPerCompaction = 4
	// sublevelsMax is how many sublevels level 0 may have before writes wait for a compaction.
	// Every request of the member then waits too. Each sublevel costs a read one more Bloom filter
	// lookup. That cost is hardly noticeable at Pebble's default of 12, but is noticeable at 36,
	// which is also RocksDB's limit. If writes outpace compactions for long, requests are refused
	// before this limit is reached: see package admission.
	sublevelsMax = 36
)

// compactions returns how many compactions may run concurrently on the given number of cores. The
// first result is the normal limit. The second applies when compactions fall behind.
//
// One compaction is enough while little is written. But a compaction of a lower level can take
// minutes, and if no other may run meanwhile, level 0 grows until writes stop. So at least two may
// run. Above that, at most half of the cores compact, so that requests have the others.
func compactions(cores int) (normally, most int) {
	return 1, min(max(cores/2, 2), compactionsMax)
}

func setCompactions(o *pebble.Options) {
	o.CompactionConcurrencyRange = func() (int, int) { return compactions(runtime.GOMAXPROCS(0)) }
	o.Experimental.L0CompactionConcurrency = sublevelsPerCompaction
	o.Experimental.CompactionScheduler = new(compactionScheduler)
	o.L0StopWritesThreshold = sublevelsMax
	// Disable the compaction of tables that iterators read often. A get may use an iterator and so
	// trigger such compactions, although Bloom filters already let it skip the levels that lack its
	// key.
	o.Experimental.ReadSamplingMultiplier = -1
}
