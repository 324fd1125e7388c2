package data

import (
	"context"
	"hash/crc32"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage/pebblestore"
)

const (
	// compactionShare sets the disk space that compactions normally leave free: a quarter of
	// disk_reserve_bytes. The member refuses all writes, even deletions, once less than half of the
	// reserve is free. Compactions can then still run, and free the space of deleted data.
	compactionShare = 4
	// smallMemtableBytes is the size of a memtable whose flush fits into that share of the default reserve.
	smallMemtableBytes = 64 << 20
	// diskPerMemtable is how many times larger than a memtable the disk has to be, unless the memtable
	// is small. The write-ahead logs may take as much space as six memtables.
	diskPerMemtable = 256
)

// memtableBytes returns the size of a memtable, given the budget for it and the size of the disk.
func memtableBytes(budget, diskBytes uint64) uint64 {
	return min(budget, max(diskBytes/diskPerMemtable, smallMemtableBytes))
}

// compactionReserve returns the disk space that compactions leave free for the log and for flushes.
// It never exceeds disk_reserve_bytes, or a member would take writes that it can't compact.
func compactionReserve(diskReserve, memtable int64) int64 {
	return min(diskReserve/compactionShare+max(memtable-smallMemtableBytes, 0), diskReserve)
}

// staggered returns a memtable size that is up to an eighth below the budget, depending on the
// member. Replicas get the same writes. With equal memtables, they would flush and compact at the
// same moment, and no quorum could hide that.
func staggered(budget uint64, id ring.MemberID) uint64 {
	return budget - uint64(crc32.ChecksumIEEE(id[:]))%(budget/8+1)
}

// openEngine opens the member's store. Replaying the write-ahead log needs disk space. If there is
// too little, openEngine waits until there is enough or ctx ends.
func openEngine(ctx context.Context, c Config) (*pebblestore.Store, error) {
	if err := datadir.MakePrivate(c.Dir.Path(datadir.StoreDir)); err != nil {
		return nil, err
	}
	o := pebblestore.DefaultOptions()
	o.Logger = c.Logger
	o.BlockingSyncs = c.BlockingSyncs
	o.Applied = c.Applied
	const memoryPerOpenTable = 64 << 10 // an open table uses 1.3 KB, so open tables use at most 2% of the memory
	o.OpenFilesMax = min(c.FilesMax, int(c.Memory.Total/memoryPerOpenTable))
	o.CacheBytes = c.Memory.Store
	disk, _ := o.FS.GetDiskUsage(c.Dir.Path("")) // a disk of unknown size counts as small
	memtable := memtableBytes(uint64(c.Memory.Memtable), disk.TotalBytes)
	o.MemtableBytes = staggered(memtable, c.Dir.ID())
	o.Yield = c.Yielder.Yield
	o.ExtraCacheBytesMax = memory.ForBlocks(c.Memory.Records)
	o.ReserveBytes = func() int64 {
		return compactionReserve(c.Node.State().Settings.DiskReserveBytes, int64(memtable))
	}
	o.RedoMark = c.Dir
	type result struct {
		store *pebblestore.Store
		err   error
	}
	opened := make(chan result, 1)
	go func() {
		store, err := pebblestore.Open(c.Dir.Path(datadir.StoreDir), o)
		opened <- result{store, err}
	}()
	select {
	case r := <-opened:
		return r.store, r.err
	case <-ctx.Done():
		go func() {
			if r := <-opened; r.err == nil {
				_ = r.store.Close()
			}
		}()
		return nil, ctx.Err()
	}
}
