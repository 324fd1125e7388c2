package data

import (
	"context"

	"github.com/ringd/ringd/storage/pebblestore"
)

// compactionShare sets the space that compactions leave free, which is disk_reserve_bytes/compactionShare. That is
// less than half of the reserve, where deletions stop. So earlier deletions can still be compacted then.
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
