package vnode

import "github.com/ringd/ringd/storage"

// The messages that move a replica slot are megabytes long. Checking and encoding them would hold
// up the executor's other requests, even if they were in memory. So the handler leaves that work to
// a *task*. The request is parked while a Fetch runs the task (see waiter.go), and is then handled
// again from the start, with the task's result. Unlike prefetched records, that result is not
// updated by later writes.

// backgroundTask is the part of a request's work that can run outside the executor's goroutine.
type backgroundTask interface {
	// run does the work, and keeps the result in the task. If the engine is a storage.Stager, run
	// returns the table files that it has built for a bulk load. The executor may apply further batches
	// while run is in progress.
	run(engine storage.Reader) []storage.Table
}

// await returns the current request's task once it has run, and errFetching until then. The given
// function creates the task.
func await[T backgroundTask](p *partition, begin func() T) (T, error) {
	return awaitAs(p.x, Fetch{IsBackground: true}, begin)
}

// awaitAs is like await, but the argument kind supplies the settings of the Fetch that runs the
// task.
func awaitAs[T backgroundTask](x *Executor, kind Fetch, begin func() T) (T, error) {
	w := x.waiters.current
	if done, ok := w.task.(T); ok {
		return done, nil
	}
	t := begin()
	if !x.reads.MayFetch() {
		t.run(x.batch)
		return t, nil
	}
	kind.task = t
	w.taskFetches = []*Fetch{&kind}
	return t, errFetching
}
