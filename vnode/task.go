package vnode

import (
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// A message of a move has megabytes. Reading, checking and writing them would hold up the executor's other requests. So
// the handler leaves that work to a *task*. The request is parked in a Fetch that runs the task (see fetch.go), and is
// then handled again from the start, with the task's result.
//
// A vnode has one task at a time. Further requests that need one wait behind it, and so keep their order.

// A task is the part of a request's work that needs nothing of the executor.
type task interface {
	// run does the work, and keeps the result in the task. Meanwhile the executor may apply further batches. It returns
	// the tables that it has staged, if the engine is a storage.Stager.
	run(engine storage.Reader) []storage.Table
}

// await returns the task of the current request, once that has run. Until then it parks the request, and returns
// errFetching. Begin makes the task.
func await[T task](p *partition, begin func() T) (t T, err error) {
	x := p.x
	if done, ok := x.fetches.done.(T); ok {
		return done, nil
	}
	name := records.PartitionKey(p.id, "") // no record has this key
	if f := x.fetches.underWay[string(name)]; f != nil {
		return t, x.park(f)
	}
	t = begin()
	if x.mayFetch() {
		return t, x.fetch(name, &Fetch{IsBackground: true, task: t})
	}
	t.run(p.batch)
	return t, nil
}

// finishTask takes the result of a Fetch that has come back. Its tables are offered even if the request is refused by
// now, so that the engine removes them.
func (x *Executor) finishTask(f *Fetch) {
	if f.task == nil || x.fetches.underWay[f.diskKey] != f || x.hasFailed() {
		return
	}
	x.fetches.done = f.task
	x.batch.Offer(f.staged)
}
