package store

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/schedule"
	"github.com/ringd/ringd/internal/base/workers"
)

// eventLoops is the set of event loops that run a store's keysetReader, batchSender and keysetRunner
// workers. Each worker stays on one loop.
type eventLoops struct {
	all     []eventLoop
	picked  atomic.Uint32
	workers *workers.Pool[*eventLoop] // a loop has a goroutine only while it has jobs
}

// init creates one loop for every two cores. The loops do less than half of a member's work, and
// more loops would mean smaller batches.
func (ls *eventLoops) init(m Member) {
	ls.all = make([]eventLoop, (runtime.GOMAXPROCS(0)+1)/2)
	ls.workers = workers.New((*eventLoop).run)
	for i := range ls.all {
		ls.all[i].member, ls.all[i].workers = m, ls.workers
	}
}

func (ls *eventLoops) pick() *eventLoop { return &ls.all[ls.picked.Add(1)%uint32(len(ls.all))] }

// An eventLoop runs short, non-blocking jobs one at a time. Jobs that are ready together therefore
// send their messages together, which lets them share vnode processing, disk syncs and network
// frames.
type eventLoop struct {
	member   Member
	workers  *workers.Pool[*eventLoop]
	schedule schedule.Schedule

	// Only the loop's goroutine uses these fields. The queued reads are issued together after the
	// current jobs.
	spare []func()
	reads []ReadRequest

	mu struct {
		sync.Mutex
		due       []func()
		isRunning bool
	}
}

// do schedules job on the loop. It does not block, and may be called from any goroutine.
func (l *eventLoop) do(job func()) {
	l.mu.Lock()
	wasRunning := l.mu.isRunning
	l.mu.due = append(l.mu.due, job)
	l.mu.isRunning = true
	l.mu.Unlock()
	if !wasRunning {
		l.workers.Do(l)
	}
}

// read queues a read, which is issued together with those of the other current jobs. Only a job may
// call it.
func (l *eventLoop) read(r ReadRequest) { l.reads = append(l.reads, r) }

// readSoon is like read, but may be called from any goroutine.
func (l *eventLoop) readSoon(r ReadRequest) { l.do(func() { l.read(r) }) }

func (l *eventLoop) run() {
	for jobs := l.take(); len(jobs) > 0; jobs = l.take() {
		for _, job := range jobs {
			job()
		}
		if len(l.reads) > 0 {
			l.member.BeginReads(l.reads)
		}
		clear(jobs)
		clear(l.reads)
		l.spare, l.reads = jobs[:0], l.reads[:0]
	}
}

// take returns the jobs that are due. If there are none, it marks the loop as idle, and the caller
// must stop running it.
func (l *eventLoop) take() (jobs []func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.isRunning = len(l.mu.due) > 0
	if l.mu.isRunning {
		jobs, l.mu.due = l.mu.due, l.spare
	}
	return jobs
}

// A loopTimer runs a job on its event loop at a given time, unless it is stopped first. Only jobs
// of that loop may set and stop it.
type loopTimer struct {
	loop        *eventLoop
	at          time.Time
	job         func() // nil unless the timer is set
	appointment schedule.Appointment
}

func (a *loopTimer) set(now, at time.Time, job func()) {
	a.at, a.job = at, job
	a.loop.schedule.Set(&a.appointment, a, now, at)
}

func (a *loopTimer) stop() {
	a.job = nil
	a.loop.schedule.Remove(&a.appointment)
}

// Wake implements schedule.Sleeper. The timer may be stopped or reset before the loop gets to it.
func (a *loopTimer) Wake() {
	a.loop.do(func() {
		if job := a.job; job != nil && !clock.Now().Before(a.at) {
			a.stop()
			job()
		}
	})
}
