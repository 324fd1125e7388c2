package member

import (
	"context"

	"github.com/ringd/ringd/storage/pebblestore"
)

// compactionShare sets the space that compactions leave free, which is disk_reserve_bytes/compactionShare. That is
// less than half of the reserve, where deletions stop. So earlier deletions can still be compacted then.
const compactionShare = 4

// openStore opens the member's store. Replaying the write-ahead log needs disk space. If there is too little,
// openStore waits until there is enough or ctx ends.
func (m *Member) openStore(ctx context.Context) (*pebblestore.Store, error) {
	o := pebblestore.DefaultOptions()
	o.Logger, o.OpenFilesMax = m.config.Logger, m.files.store
	o.CacheBytes, o.MemtableBytes = m.memory.Store, uint64(m.memory.Memtable)
	o.ReserveBytes = func() int64 { return m.node.State().Settings.DiskReserveBytes / compactionShare }
	type result struct {
		store *pebblestore.Store
		err   error
	}
	opened := make(chan result, 1)
	go func() {
		store, err := pebblestore.Open(m.dir.Path("store"), o)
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
