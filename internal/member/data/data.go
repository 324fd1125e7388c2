package data

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/base/yield"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
	"github.com/ringd/ringd/vnode"
	"github.com/ringd/ringd/vnode/executor"
)

// Config holds the settings of a member's store, and the callbacks through which its vnodes notify
// the member.
type Config struct {
	Dir  *datadir.Dir
	Node *cluster.Node
	// Proven is true if this start of the member was recorded in the cluster state, which rules out an
	// outdated copy of the data directory. Only then may the vnodes keep their actor IDs (their IDs in
	// version vectors).
	Proven bool
	// Clock is the initial estimate of the cluster's time. Later estimates come through executor.Pool.SetClock.
	Clock vnode.Clock
	// Memory has the sizes of the caches and the memtables.
	Memory memory.Budget
	// Gathered is vnode.Config.Gathered.
	Gathered vnode.MemoryLimit
	// FilesMax is how many files the store may keep open.
	FilesMax int
	// BlockingSyncs makes the store sync its write-ahead log with fdatasync, even where
	// asynchronous syncs are possible.
	BlockingSyncs bool
	// Yielder is shared by all background work of the member. Run enables and disables it. It may be nil.
	Yielder *yield.Yielder

	// Notice is called with each event that a vnode reports, such as a corrupt record or a failed read.
	Notice func(vnode.Notice)
	// CatchUp starts fetching the cluster state from the given member, whose state is newer. It must not block.
	CatchUp func(ring.MemberID)
	// Touched wakes the readers of change feeds.
	Touched func([]replica.Touched)
	// Applied is pebblestore.Options.Applied.
	Applied func([]storage.Op)
	Metrics *metrics.Set
	Logger  *slog.Logger
}

// Store is the data of a storage member: the storage engine, the vnodes on it, and the state of the disk.
type Store struct {
	config Config
	engine *pebblestore.Store
	pool   *executor.Pool
	disk   *diskMonitor
	purger *purger
	// storeMetrics has the engine's metrics, as readMetrics has last saved them.
	storeMetrics atomic.Pointer[pebblestore.Metrics]
	// typeSizes is the last result of WatchTypeSizes, or nil.
	typeSizes atomic.Pointer[map[string]int64]
}

// Open opens the store, and starts the vnodes on it. The caller has to call Run.
func Open(ctx context.Context, c Config) (*Store, error) {
	engine, err := openEngine(ctx, c)
	if err != nil {
		return nil, err
	}
	d := &Store{config: c, engine: engine, disk: newDiskMonitor(c.Dir.Path("."), c.Logger)}
	d.purger = &purger{
		store:    engine,
		path:     filepath.Join(c.Dir.Path(datadir.StoreDir), purgeFile),
		settings: func() state.Settings { return c.Node.State().Settings },
		reaped:   func() int64 { return c.Metrics.Reaped.Load() },
		log:      c.Logger,
	}
	d.purger.load()
	if err := d.startVnodes(); err != nil {
		return nil, errors.Join(err, engine.Close())
	}
	return d, nil
}

func (d *Store) startVnodes() (err error) {
	if err := d.config.Dir.MarkSparseTrees(); err != nil {
		return err
	}
	clusterState := d.config.Node.State()
	if err := identifyStore(d.engine, d.config.Dir, clusterState, d.config.Node.StoreSeenAt(), d.config.Logger); err != nil {
		return err
	}
	if err := announceStore(d.engine, d.config.Dir, d.config.Node); err != nil {
		return err
	}
	d.readMetrics()
	c := executor.DefaultConfig()
	c.Vnode.Self = d.config.Dir.ID()
	c.Vnode.Installed = upkeep.ForVnodes(clusterState, d.config.Dir.ID())
	c.Vnode.StartCount = d.config.Node.Starts()
	c.Vnode.Proven = d.config.Proven
	c.Vnode.MayBeRestored = d.config.Node.MayBeRestored()
	c.Vnode.Random = randomUint64
	c.Vnode.Clock = d.config.Clock
	c.Vnode.Gathered = d.config.Gathered
	c.CacheBytes = int(d.config.Memory.Records)
	c.NewerState = d.config.CatchUp
	c.Touched = d.config.Touched
	c.Notice = d.notice
	c.Yield = d.config.Yielder.Yield
	c.Durable = d.config.Metrics.ObserveCommit
	d.pool, err = executor.Open(c, d.engine)
	return err
}

// notice forwards the vnode event n to the member. If n reports that a vnode has failed or is
// serving again, it first updates the disk monitor.
func (d *Store) notice(n vnode.Notice) {
	if n.Kind == vnode.NoticeVnodeFailed || n.Kind == vnode.NoticeVnodeServes {
		d.disk.setFailed(n.Partition, n.Kind == vnode.NoticeVnodeFailed)
	}
	d.config.Notice(n)
}

// Run does the store's background work until ctx ends. It tells the vnodes how much free space the
// disk has. It also frees the space of deleted data while the disk is full, and purges the store.
func (d *Store) Run(ctx context.Context, m Maintenance) {
	reserve := func() int64 { return d.config.Node.State().Settings.DiskReserveBytes }
	reclaimer := &reclaimer{disk: d.disk, reclaim: d.reclaimAll, log: d.config.Logger}
	var running sync.WaitGroup
	running.Go(func() { clock.Every(ctx, time.Second, d.readMetrics) })
	running.Go(func() { clock.Every(ctx, time.Second, d.resizeBlockCache) })
	running.Go(func() { clock.Every(ctx, redoMarkEvery, d.clearRedoMark) })
	running.Go(func() { clock.Every(ctx, time.Second, func() { d.replaceVanishedLogs(ctx) }) })
	running.Go(func() { d.controlYielding(ctx) })
	running.Go(func() { d.disk.watch(ctx, reserve, d.pool.Room) })
	running.Go(func() { reclaimer.run(ctx) })
	running.Go(func() { d.purger.run(ctx, m) })
	running.Go(func() { d.removeCorruptTables(ctx) })
	running.Wait()
}

// readMetrics saves the engine's metrics for other goroutines. They can't ask the engine
// themselves, because Pebble's metrics wait for a lock that a flush holds while it syncs. If the
// disk hangs, the saved metrics just stay as they are.
func (d *Store) readMetrics() { d.storeMetrics.Store(new(d.engine.Metrics())) }

// replaceVanishedLogs saves the writes in logs that were removed, as by a job that cleans up *.log files.
func (d *Store) replaceVanishedLogs(ctx context.Context) {
	paths, err := d.engine.ReplaceVanishedLogs(ctx)
	if len(paths) > 0 {
		removed := fmt.Errorf("another program has removed or rotated the write-ahead logs %q: exclude them from such jobs", paths)
		event.StoreError.Report(d.config.Logger, "detail", errors.Join(removed, err).Error())
	}
}

// redoMarkEvery is the pause in ingestions after which the data directory loses its redo mark. The
// next ingestion then costs two more syncs.
const redoMarkEvery = 10 * time.Second

func (d *Store) clearRedoMark() {
	if err := d.engine.ClearRedoMark(); err != nil {
		d.config.Logger.Debug("the data directory keeps its redo mark for now", "error", err)
	}
}

// controlYielding makes background work yield while the vnodes serve clients, until ctx ends. If
// compactions fall behind, they get all the time that they need, because a write stall would be worse.
func (d *Store) controlYielding(ctx context.Context) {
	var earlier uint64
	clock.Every(ctx, time.Second, func() {
		requests := d.pool.Usage().ClientRequests
		d.config.Yielder.SetEnabled(requests > earlier && !d.storeMetrics.Load().AreCompactionsBehind)
		earlier = requests
	})
}

// resizeBlockCache gives the storage engine's block cache the memory that the vnodes' own caches
// (of records and of key versions) are not using.
func (d *Store) resizeBlockCache() {
	spare := d.pool.Usage().Cache.SpareBytes
	d.engine.SetExtraCache(memory.ForBlocks(int64(spare)))
}

// reclaimAll frees as much disk space as it can before ctx ends.
func (d *Store) reclaimAll(ctx context.Context) error {
	all := storage.AllRange()
	return errors.Join(d.engine.ShrinkLogs(ctx), d.engine.Reclaim(ctx, all.Lower, all.Upper))
}

// StartPurge asks for a purge that begins after this call. It returns the value that
// reports.Purge.Completed reaches at the end of that purge.
func (d *Store) StartPurge() (number uint64, _ error) { return d.purger.ask() }

// Vnodes returns the executors that run the vnodes.
func (d *Store) Vnodes() *executor.Pool { return d.pool }

// Engine returns the storage engine. Only the vnodes may write to it.
func (d *Store) Engine() *pebblestore.Store { return d.engine }

// Follow passes a new cluster state to the vnodes.
func (d *Store) Follow(clusterState *state.State) {
	d.pool.Install(upkeep.ForVnodes(clusterState, d.config.Dir.ID()))
}

// Disk returns the state of the disk, and the size of the store. The size excludes space
// preallocated for write-ahead logs, because plans and alarms use it to estimate how much data
// there is to move or compact.
func (d *Store) Disk() reports.Disk {
	s := d.disk.state()
	m := d.storeMetrics.Load()
	s.StoreBytes = int64(m.DiskBytes - m.LogRoomBytes)
	s.Purge = d.purger.status()
	return s
}

// Read returns statistics about the store, the vnodes and the disk, for the monitor.
func (d *Store) Read() *reading.Storage {
	return &reading.Storage{
		Disk:            d.Disk(),
		Store:           *d.storeMetrics.Load(),
		Executors:       d.pool.Usage(),
		Commits:         d.config.Metrics.CountCommits(),
		MailboxRefusals: d.config.Metrics.MailboxRefusals.Load(),
		CacheLimitBytes: d.config.Memory.Records,
	}
}

// Syncs returns how the store syncs its write-ahead log.
func (d *Store) Syncs() reports.Way {
	if why, block := d.engine.SyncsBlock(); block {
		return reports.Way{Name: "blocking", Reason: why}
	}
	return reports.Way{Name: "asynchronous"}
}

// stopFlushTimeout is how long a stop waits for a flush that keeps failing. A flush takes about a second.
const stopFlushTimeout = 3 * time.Second

// Close closes the store. The caller first has to close the vnodes, and to wait for Run and for all
// readers of the engine.
func (d *Store) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), stopFlushTimeout)
	defer cancel()
	_ = d.engine.EmptyLogs(ctx) // if this fails, the next start replays the logs
	return d.engine.Close()
}

func randomUint64() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails: it ends the process instead
	return binary.BigEndian.Uint64(b[:])
}
