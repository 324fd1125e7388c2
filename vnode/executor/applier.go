package executor

import (
	"slices"
	"time"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// The engine usually applies a batch within microseconds. But it waits for syncs while it ingests a table
// or begins a new write-ahead log, and for a flush if the disk has fallen behind. So a goroutine of its
// own applies the batches, and the executor waits for it only briefly. After that, the executor answers
// reads from memory, which is ahead of the engine. Two rules keep it from seeing the engine's older state:
//
//   - A fetch begins only when the batches of its step and of all earlier ones are applied.
//   - A step that reads the engine itself first waits until all batches are applied (see appliedReader).

// applyWaitMax is how long an executor waits for the engine before it goes on with reads.
const applyWaitMax = 5 * time.Millisecond

// unappliedStep has the effects of a step that concern the engine. Its batch may be nil.
type unappliedStep struct {
	batch   *storage.Batch
	id      vnode.BatchID
	fetches []*vnode.Fetch
	passes  []vnode.Pass
	made    timeSinceStart
}

// apply applies batches, one at a time. After an error, it applies no more (see vnode.Executor.Apply).
func (r *runner) apply() {
	defer r.running.Done()
	var err error
	for s := range r.toApply {
		var c storage.Commit
		if err == nil {
			// Apply blocks only for the disk, so count its duration as time spent waiting for the disk.
			r.meter.applyingSince.Store(int64(s.made))
			c, err = r.engine.Apply(s.batch)
			r.meter.applyingSince.Store(0)
		}
		r.applied <- pendingCommit{s.id, c, err, s.made}
	}
}

// applyAndFetch has the batch of a step applied, and then begins the step's fetches. If it returns
// before that, the step remains in r.unapplied.
func (r *runner) applyAndFetch(fx vnode.Effects, made timeSinceStart) {
	if fx.Batch == nil && len(fx.Fetches) == 0 && len(fx.Passes) == 0 {
		return
	}
	r.unapplied = append(r.unapplied, unappliedStep{fx.Batch, fx.ID, fx.Fetches, fx.Passes, made})
	if len(r.unapplied) > 1 {
		return
	}
	r.beginApply()
	if fx.Batch == nil {
		return
	}
	r.applyTimer.Reset(applyWaitMax)
	defer r.applyTimer.Stop()
	select {
	case c := <-r.applied:
		r.endApply(c)
	case <-r.applyTimer.C:
	}
}

// beginApply begins the fetches that wait for no batch, and passes the next batch to r.apply.
func (r *runner) beginApply() {
	for len(r.unapplied) > 0 {
		s := r.unapplied[0]
		if s.batch != nil {
			r.toApply <- s
			return
		}
		for _, f := range s.fetches {
			r.fetch(f)
		}
		r.queuePasses(s.passes)
		r.unapplied = slices.Delete(r.unapplied, 0, 1)
	}
}

// queuePasses has the joint writes of an applied step passed on. After a lost batch they go no further,
// because their records may be missing.
func (r *runner) queuePasses(passes []vnode.Pass) {
	if !r.hasApplyFailed {
		r.passes = append(r.passes, passes...)
		return
	}
	for _, pass := range passes {
		abandon(pass)
	}
}

// abandon refuses the request of a joint write that can't go on.
func abandon(pass vnode.Pass) {
	if refusal, isDue := pass.Abandon(); isDue {
		refusal.Reply.(*timedRequest).reply(refusal.Envelope)
	}
}

// endApply passes a batch that r.apply has applied to r.sync.
func (r *runner) endApply(c pendingCommit) {
	if c.err != nil {
		r.machine.ApplyFailed(c.err)
		r.hasApplyFailed = true
	}
	r.commits <- c
	r.unapplied[0].batch = nil
	r.beginApply()
}

// awaitApplied waits until all batches are applied.
func (r *runner) awaitApplied() {
	for len(r.unapplied) > 0 {
		r.endApply(<-r.applied)
	}
}

// readerForStep returns the engine as the next step has to see it.
func (r *runner) readerForStep() storage.Reader {
	if len(r.unapplied) == 0 {
		return r.engine
	}
	return appliedReader{r}
}

// appliedReader reads the engine once all batches are applied.
type appliedReader struct{ runner *runner }

func (a appliedReader) engine() storage.Reader {
	a.runner.awaitApplied()
	return a.runner.engine
}

func (a appliedReader) Get(key []byte) ([]byte, error) { return a.engine().Get(key) }

func (a appliedReader) Scan(lower, upper []byte, yield func(key, value []byte) bool) error {
	return a.engine().Scan(lower, upper, yield)
}
