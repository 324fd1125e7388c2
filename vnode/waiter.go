package vnode

import (
	"errors"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/memberindex"
	"github.com/ringd/ringd/vnode/internal/readset"
)

// While an executor reads the disk, all its partitions wait. So handlers never read the disk
// directly:
//
//  1. A read that memory can't answer returns errFetching, and so does the handler.
//  2. The request is *parked* in a waiter, and the driver runs a Fetch for its misses in another
//     goroutine. Later requests for the same key are parked behind it, so they keep their order.
//  3. The Fetch comes back as an event, and its results go into the waiter's read set (package
//     readset). All batches since step 1 have been applied to that set, so it is never outdated.
//  4. The request is handled again from the start. If it now needs something else, such as the
//     values of the record that was fetched, it is parked again.
//
// A request that has waited for the disk is otherwise treated like one that the network has
// delayed: it is checked again, and may then be refused.
//
// Because handlers are rerun after a disk read, whatever they do before a read must be safe to
// repeat. Before writing anything, a handler prefetches all that it will read, and calls EndReads
// (see prefetch.go).

var errFetching = readset.ErrFetching

// diskWaiter is a request or a job that waits for the disk, with what has been fetched for it.
type diskWaiter struct {
	partition ring.PartitionID
	// name, if not empty, identifies the queue of requests that must wait behind this waiter.
	name string
	// requests holds the request that needs the disk, followed by the requests queued behind it. It is
	// empty for a job (see job.go).
	requests []Request
	job      func() error
	// dependents are the waiters that are blocked until this waiter's job has finished.
	dependents []*diskWaiter

	reads readset.Set
	// pending counts the fetches and the jobs that the waiter still waits for.
	pending int

	handlerRetryState
}

// handlerRetryState is the state that a request or job keeps while it waits for the disk and is rerun.
type handlerRetryState struct {
	// neededJobs and taskFetches are the shared jobs and the background tasks that the handler's last run
	// asked for, in addition to plain disk reads.
	neededJobs  []*diskWaiter
	taskFetches []*Fetch
	// task is the completed background task. It is nil until its Fetch has finished (see task.go).
	task backgroundTask
	// failure, if not nil, is the error with which the request will be refused: a job that it needs has
	// failed, or its deadline passed before a disk read.
	failure error
	// progress is what the handler keeps from one attempt to the next (see progressOf).
	progress any
	// scan is set if the request is a replica.MemberScan.
	scan *memberScan
	// corruptKeys has the keys that have been reported as corrupt.
	corruptKeys map[replica.Key]bool
}

// diskWaiters holds all requests and jobs of an executor that wait for the disk.
type diskWaiters struct {
	byPartition map[ring.PartitionID][]*diskWaiter
	byName      map[string]*diskWaiter
	parked      int // total number of parked requests
	// scans are the waiters that hold memory for the page of a replica.MemberScan.
	scans []*diskWaiter
	// current is the waiter whose request or job is being handled, or nil.
	current *diskWaiter
	// spare is an empty waiter that requests reuse. It saves an allocation, because most requests never
	// wait for the disk.
	spare *diskWaiter
}

// recordCorrupt reports whether this is the first time that the current request finds k corrupt.
func (ws *diskWaiters) recordCorrupt(k replica.Key) (isFirst bool) {
	w := ws.current
	if w == nil {
		return true
	}
	if w.corruptKeys == nil {
		w.corruptKeys = make(map[replica.Key]bool)
	}
	isFirst = !w.corruptKeys[k]
	w.corruptKeys[k] = true
	return isFirst
}

// Parked returns how many requests wait for a Fetch.
func (x *Executor) Parked() int { return x.waiters.parked }

// BlockingReads returns how often Step has blocked on the engine although asynchronous reads are
// enabled (Config.FetchesMax). That happens if one request reads more than 48 MiB.
func (x *Executor) BlockingReads() uint64 { return x.reads.Blocking }

// request serves r, refuses it, or sets it aside until its data has been read from disk.
func (x *Executor) request(r Request) {
	w := x.waiters.spare
	if misses, isFetching := x.attemptRequest(w, r); isFetching {
		x.waiters.spare = new(diskWaiter)
		var space [128]byte // no allocation for most keys
		w.name = string(appendQueueName(space[:0], &r.Envelope))
		w.partition = r.Envelope.Partition
		w.requests = []Request{r}
		x.park(w, misses)
		return
	}
	w.handlerRetryState = handlerRetryState{}
}

// attemptRequest handles r using the data already fetched into w. If r needs more, attemptRequest
// reports true, and returns the keys and ranges to fetch.
func (x *Executor) attemptRequest(w *diskWaiter, r Request) (misses []readset.Miss, isFetching bool) {
	x.current = r
	err := w.failure
	if err == nil {
		misses, err = x.attempt(w, x.serve)
	}
	if errors.Is(err, errFetching) {
		return misses, true
	}
	if err != nil {
		x.refuse(err)
	}
	return nil, false
}

// attempt calls the given function, and serves its reads from w.reads. If the error is errFetching,
// attempt also returns the keys and ranges to fetch.
func (x *Executor) attempt(w *diskWaiter, work func() error) (misses []readset.Miss, err error) {
	outerWaiter := x.waiters.current
	outerAttempt := x.reads.Attempt
	x.waiters.current = w
	x.reads.Attempt = readset.Attempt{}
	if x.config.FetchesMax > 0 {
		x.reads.Set = &w.reads
	}
	if err = work(); err != nil {
		misses = x.reads.Misses()
	}
	x.waiters.current = outerWaiter
	x.reads.Attempt = outerAttempt
	return misses, err
}

// park suspends w until the given keys and ranges have been read from disk, and any task and jobs
// that it needs have run.
func (x *Executor) park(w *diskWaiter, misses []readset.Miss) {
	ws := &x.waiters
	ws.byPartition[w.partition] = append(ws.byPartition[w.partition], w)
	if w.name != "" {
		ws.byName[w.name] = w
	}
	ws.parked += len(w.requests)
	x.fetchMisses(w, misses)
	for _, f := range w.taskFetches {
		x.queueFetch(w, f)
	}
	w.taskFetches = nil
	if w.scan != nil && w.scan.reading != nil {
		ws.scans = append(ws.scans, w)
	}
	for _, job := range w.neededJobs {
		job.dependents = append(job.dependents, w)
		w.pending++
	}
	w.neededJobs = nil
	if w.pending == 0 {
		panic("vnode: a handler returned errFetching without requesting a read")
	}
}

// endWait records that one of w's fetches or jobs has completed, and resumes w if it was the last.
func (x *Executor) endWait(w *diskWaiter) {
	w.pending--
	if w.pending == 0 {
		x.resume(w)
	}
}

// resume retries the requests or the job of w, once all its fetches and jobs have completed.
func (x *Executor) resume(w *diskWaiter) {
	ws := &x.waiters
	others := slices.DeleteFunc(ws.byPartition[w.partition], func(other *diskWaiter) bool { return other == w })
	if len(others) == 0 {
		delete(ws.byPartition, w.partition)
	} else {
		ws.byPartition[w.partition] = others
	}
	delete(ws.byName, w.name)
	ws.scans = slices.DeleteFunc(ws.scans, func(other *diskWaiter) bool { return other == w })
	ws.parked -= len(w.requests)
	if w.job != nil {
		x.resumeJob(w)
		return
	}
	if misses, isFetching := x.attemptRequest(w, w.requests[0]); isFetching {
		x.park(w, misses)
		return
	}
	// Queued requests for the same key usually need the same records, so they share w.reads. A request
	// that needs more gets its own waiter, so that w.reads can't grow forever.
	_, isForKey := keyOf(w.requests[0].Envelope.Message)
	sharesReads := isForKey && w.failure == nil
	for _, r := range w.requests[1:] {
		if sharesReads {
			w.handlerRetryState = handlerRetryState{}
			if _, isFetching := x.attemptRequest(w, r); !isFetching {
				continue
			}
		}
		x.request(r)
	}
}

// apply applies the writes in b to the data that has been fetched for waiting requests, to keep it
// current.
func (ws *diskWaiters) apply(b *storage.Batch) {
	if len(ws.byPartition) == 0 {
		return
	}
	ops := b.Ops()
	for i := range ops {
		for _, w := range ws.byPartition[memberindex.PartitionOf(ops[i].Key)] {
			w.reads.Apply(&ops[i])
		}
	}
}

// stopFetching turns asynchronous disk reads off, and immediately handles all requests that were
// waiting for one.
func (x *Executor) stopFetching() {
	x.config.FetchesMax = 0
	x.queuedFetches = nil
	clear(x.waiters.byName)
	for id := range x.ids() {
		for _, w := range slices.Clone(x.waiters.byPartition[id]) {
			if w.job == nil { // skip jobs: a resumed request reruns any job that it needs
				x.resume(w)
			}
		}
	}
}

// progressOf returns a *T that is preserved when the current request's handler is rerun after a
// disk read. It is for handlers that change many keys, and can't prefetch all their data up front.
func progressOf[T any](p *partition) *T {
	w := p.x.waiters.current
	if w.progress == nil {
		w.progress = new(T)
	}
	return w.progress.(*T)
}
