package data

import (
	"context"

	"github.com/ringd/ringd/storage/pebblestore"
)

// compactionShare sets how much space compactions leave free: disk_reserve_bytes/compactionShare. Deletions are already
// refused at half of the reserve. So there is still room then to compact the earlier deletions, which frees their space.
const compactionShare = 4

// openEngine opens the member's store. Replaying the write-ahead log needs disk space. If there is too little,
// openEngine waits until there is enough or ctx ends.
func openEngine(ctx context.Context, c Config) (*pebblestore.Store, error) {
	o := pebblestore.DefaultOptions()
	o.Logger, o.OpenFilesMax, o.BlockingSyncs = c.Logger, c.FilesMax, c.BlockingSyncs
	o.CacheBytes, o.MemtableBytes = c.Memory.Store, uint64(c.Memory.Memtable)
	o.ReserveBytes = func() int64 { return c.Node.State().Settings.DiskReserveBytes / compactionShare }
	type result struct {
		store *pebblestore.Store
		err   error
	}
	opened := make(chan result, 1)
	go func() {
		store, err := pebblestore.Open(c.Dir.Path("store"), o)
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
