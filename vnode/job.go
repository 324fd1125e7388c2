package vnode

import (
	"cmp"
	"errors"

	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/readset"
	"github.com/ringd/ringd/vnode/internal/records"
)

// A *job* is work of a vnode that belongs to no single request, such as loading the vnode. Like a
// handler, it may return errFetching, and is then called again. It has no deadline, and reads the
// disk once for all requests that need its result.

// runJob calls job, unless a job with the same name is already waiting for the disk in partition
// id. As long as the job waits, runJob returns errFetching. A handler that returns this error is
// called again when the job is done. If the job fails, the request is refused with the job's error.
func (x *Executor) runJob(id ring.PartitionID, name string, job func() error) error {
	x.admissions.forget(id)
	name = string(records.PartitionKey(id, name))
	w := x.waiters.byName[name]
	if w == nil {
		w = &diskWaiter{partition: id, name: name, job: job}
		misses, err := x.attempt(w, job)
		if !errors.Is(err, errFetching) {
			return err
		}
		x.park(w, misses)
	}
	if caller := x.waiters.current; caller != nil {
		caller.neededJobs = append(caller.neededJobs, w)
	}
	return errFetching
}

// resumeJob retries the job of w. Once the job has finished, it resumes the requests that wait for
// the job.
func (x *Executor) resumeJob(w *diskWaiter) {
	x.admissions.forget(w.partition)
	var err error
	if !x.hasFailed() {
		var misses []readset.Miss
		misses, err = x.attempt(w, w.job)
		if errors.Is(err, errFetching) {
			x.park(w, misses)
			return
		}
	}
	for _, dependent := range w.dependents {
		if err != nil && dependent.scan != nil {
			dependent.scan.refuse(w.partition, err) // it goes on with its other partitions
		} else {
			dependent.failure = cmp.Or(dependent.failure, err)
		}
		x.endWait(dependent)
	}
}
