package vnode

import (
	"maps"
	"math/rand/v2"
	"reflect"

	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/readset"
	"github.com/ringd/ringd/vnode/internal/view"
)

// partition returns a vnode. It loads the vnode on first use, and updates its secondary indexes
// after the cluster state has changed. An error is errFetching, or comes from the disk.
func (x *Executor) partition(id ring.PartitionID) (*partition, error) {
	x.admissions.forget(id)
	if p, ok := x.partitions[id]; ok && p.indexes.IsCurrent() {
		return p, nil
	}
	err := x.runJob(id, "load", func() error {
		if p, ok := x.partitions[id]; ok {
			return p.indexes.Follow()
		}
		if err := x.awaitDryRun(id); err != nil {
			return err
		}
		return x.load(id)
	})
	return x.partitions[id], err
}

// load loads the state of a vnode, and repairs what it finds corrupt.
func (x *Executor) load(id ring.PartitionID) error {
	p := x.newPartition(id)
	// The order matters: if a loader finds that a record was lost, it also resets components that
	// earlier loaders have filled.
	for _, load := range [...]func() error{
		p.indexes.Load, p.ownership.loadIncomplete, p.ownership.loadSlot, p.loadSeen, p.history.LoadImported,
		p.trees.LoadCursor, p.trees.LoadHashes, p.history.LoadClosed, p.loadActors,
		p.trees.LoadRoots, p.unsettled.Load, p.objects.indexFilled,
	} {
		if err := p.actOnLoss(load()); err != nil {
			return err
		}
	}
	if x.config.MayBeRestored || p.ownership.isIncomplete {
		p.skipForgottenTerms(x.strictClasses())
	}
	totals, err := p.hints.Totals()
	if err != nil {
		return err
	}
	for _, bytes := range totals.Bytes {
		x.hintBytes += bytes
	}
	x.partitions[id] = p
	return nil
}

// awaitDryRun prefetches everything that x.load will read, and then calls EndReads. Handlers are
// normally rerun after each disk read, but x.load can't be: its reads depend on each other, and its
// repairs are not safe to repeat. So a task loads the vnode in a throwaway executor, and records
// the reads. They can't become stale, because nothing writes to a vnode that is not loaded.
func (x *Executor) awaitDryRun(id ring.PartitionID) error {
	if !x.reads.MayFetch() {
		return nil
	}
	w := x.waiters.current
	if run, ok := w.task.(*loadDryRun); ok && !run.hasSchemaOf(&x.view) {
		w.task = nil
	}
	run, err := awaitAs(x, Fetch{IsScan: true}, func() *loadDryRun { return x.newLoadDryRun(id) })
	if err != nil {
		return err
	}
	w.reads.Add(&run.recording)
	return x.reads.EndReads()
}

// loadDryRun is the task that finds out what loading a vnode reads.
type loadDryRun struct {
	id        ring.PartitionID
	executor  *Executor
	recording readset.RecordingReader
}

func (x *Executor) newLoadDryRun(id ring.PartitionID) *loadDryRun {
	config := x.config
	config.CacheBytes = 0
	config.VersionBytes = 0
	config.Joints = Joints{}
	config.Random = rand.NewPCG(0, 0).Uint64
	second := NewExecutor(config)
	second.view = x.view
	second.view.Types = maps.Clone(x.view.Types)
	second.indexes.Update()
	return &loadDryRun{id: id, executor: second}
}

// hasSchemaOf reports whether the dry run used the same bucket types, indexes and replica counts as v.
// These determine which records Executor.load reads.
func (d *loadDryRun) hasSchemaOf(v *view.View) bool {
	was := &d.executor.view
	return was.ClassesStored() == v.ClassesStored() && reflect.DeepEqual(was.Types, v.Types)
}

func (d *loadDryRun) run(engine storage.Reader) []storage.Table {
	d.recording.Engine = engine
	d.executor.batch.Begin(&d.recording)
	_ = d.executor.load(d.id) // read errors are recorded, and recur when the vnode is loaded for real
	return nil
}

func (p *partition) loadSeen() error {
	for _, as := range history.VnodeRoles {
		if isLost, err := p.history.LoadSeen(as); err != nil {
			return err
		} else if isLost {
			p.loseSeen(as)
		}
	}
	return nil
}

func (p *partition) loadActors() error {
	for class := 1; class <= p.view.ClassesStored(); class++ {
		for _, as := range history.VnodeRoles {
			if isLost, err := p.history.LoadActor(as, class); err != nil {
				return err
			} else if isLost {
				p.loseActor(as, class)
			}
		}
	}
	return nil
}
