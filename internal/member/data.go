package member

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
	"github.com/ringd/ringd/vnode"
	"github.com/ringd/ringd/vnode/executor"
)

// dataStore is the part of a member that keeps data: the store, the vnodes on it, and the watch on the disk's free space.
// At a gateway it is never opened.
type dataStore struct {
	*foundation
	store *pebblestore.Store
	pool  *executor.Pool
	disk  *disk
	// touched wakes the readers of change feeds.
	touched func([]replica.Touched)
	// storeMetrics is what watchStore has last read.
	storeMetrics atomic.Pointer[pebblestore.Metrics]
}

// open opens the store, which may keep filesMax files open, and starts the vnodes on it. Proven says that the agreed state
// has counted this start.
func (d *dataStore) open(ctx context.Context, filesMax int, proven bool, now *timeOfDay, notice func(vnode.Notice)) (err error) {
	if d.store, err = d.openStore(ctx, filesMax); err != nil {
		return err
	}
	agreed := d.node.State()
	if err := identifyStore(d.store, d.dir, agreed, d.config.Logger); err != nil {
		return err
	}
	d.watchStore()
	d.disk = newDisk(d.config.DataDir, d.config.Logger)
	c := executor.DefaultConfig()
	c.Vnode.Self, c.Vnode.Installed = d.dir.ID(), d.forVnodes(agreed)
	c.Vnode.StartCount, c.Vnode.Proven, c.Vnode.Random = d.node.Starts(), proven, randomUint64
	c.Vnode.Clock = now.forVnodes()
	if err := d.prepareGoingBack(c.Vnode, notice); err != nil {
		return err
	}
	c.CacheBytes = int(d.memory.Records)
	c.NewerState, c.Touched = d.catchUp, d.touched
	c.Notice, c.Durable = notice, d.metrics.ObserveCommit
	d.pool, err = executor.Open(c, d.store)
	return err
}

// watchStore keeps d.storeMetrics up to date until the member stops. It has a goroutine of its own, because Pebble's
// metrics wait for a lock that a flush holds while it syncs. If the disk hangs, the metrics just stay as they are.
func (d *dataStore) watchStore() {
	update := func() { d.storeMetrics.Store(new(d.store.Metrics())) }
	update()
	d.running.Go(func() { clock.Every(d.ctx, time.Second, update) })
}

// watchDisk begins to tell the vnodes how much room the disk has, and to reclaim room while it is full or after many
// deletions.
func (d *dataStore) watchDisk() {
	d.running.Go(func() {
		d.disk.watch(d.ctx, func() int64 { return d.node.State().Settings.DiskReserveBytes }, d.pool.Room)
	})
	d.running.Go(func() {
		all := storage.AllRange()
		reclaim := func(ctx context.Context) error {
			return errors.Join(d.store.ShrinkLogs(ctx), d.store.Reclaim(ctx, all.Lower, all.Upper))
		}
		(&reclaimer{disk: d.disk, reclaim: reclaim, log: d.config.Logger}).run(d.ctx)
	})
	d.running.Go(d.shrinkWhenEmptied)
}

// shrinkWhenEmptied runs a shrinker until the member stops.
func (d *dataStore) shrinkWhenEmptied() {
	(&shrinker{reaped: d.metrics.Reaped.Load, metrics: d.store.Metrics, shrink: d.store.Shrink, log: d.config.Logger}).run(d.ctx)
}

// follow passes a new agreed state to the vnodes, if there are any.
func (d *dataStore) follow(agreed *state.State) {
	if d.pool != nil {
		d.pool.Install(d.forVnodes(agreed))
	}
}

// setClock passes a new estimate of the time to the vnodes, if there are any.
func (d *dataStore) setClock(c vnode.Clock) {
	if d.pool != nil {
		d.pool.SetClock(c)
	}
}

// read returns a reading of the store, the vnodes and the disk.
func (d *dataStore) read() *reading.Storage {
	r := &reading.Storage{
		Disk: d.disk.state(), Store: *d.storeMetrics.Load(), Executors: d.pool.Usage(), Commits: d.metrics.CountCommits(),
		MailboxRefusals: d.metrics.MailboxRefusals.Load(), CacheLimitBytes: d.memory.Records,
	}
	r.Disk.StoreBytes = int64(r.Store.DiskBytes)
	return r
}

// stopVnodes stops the vnodes, which note that they were stopped cleanly.
func (d *dataStore) stopVnodes() error {
	if d.pool == nil {
		return nil
	}
	return d.pool.Close()
}

// close closes the store. Call it when the member's goroutines have ended.
func (d *dataStore) close() error {
	if d.store == nil {
		return nil
	}
	return d.store.Close()
}

func randomUint64() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails: it ends the process instead
	return binary.BigEndian.Uint64(b[:])
}
