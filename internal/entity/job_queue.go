package entity

import (
	"context"
	"sync"

	"github.com/ringd/ringd/internal/base/workers"
	"github.com/ringd/ringd/internal/format/mailbox"
)

const (
	// jobsMax limits the jobs that wait or run, and groupWaitingMax those that wait in one group.
	jobsMax         = 16384
	groupWaitingMax = jobsMax / 8
	// groupActiveMax limits the concurrent jobs of one group. So a slow receiver with many senders
	// neither holds up other receivers, nor has its queue filled by deliveries.
	groupActiveMax = 8
)

// job is a delivery, or the pruning of an inbox.
type job struct {
	id jobID
	// group is the receiver of a delivery.
	group mailbox.Address
	run   func(context.Context)
}

// jobID is the key of an entity, and the id of its message. The id is empty for pruning.
type jobID struct{ key, message string }

// jobQueue runs jobs in the background, within limits. It is safe for concurrent use.
type jobQueue struct {
	// ready has the jobs that their group allows to run, and running an element for each that does.
	ready   chan *job
	running chan struct{}

	mu struct {
		sync.Mutex
		ids    map[jobID]bool
		groups map[mailbox.Address]*jobGroup
	}
}

type jobGroup struct {
	active  int // ready or running
	waiting []*job
}

func newJobQueue(runningMax int) *jobQueue {
	q := &jobQueue{ready: make(chan *job, jobsMax), running: make(chan struct{}, runningMax)}
	q.mu.ids = make(map[jobID]bool)
	q.mu.groups = make(map[mailbox.Address]*jobGroup)
	return q
}

// add queues a job without waiting. It drops the job if another has the same id, or at a limit.
func (q *jobQueue) add(j *job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.ids[j.id] || len(q.mu.ids) == jobsMax {
		return
	}
	g := q.mu.groups[j.group]
	if g == nil {
		g = new(jobGroup)
		q.mu.groups[j.group] = g
	}
	switch {
	case g.active < groupActiveMax:
		g.active++
		q.ready <- j
	case len(g.waiting) < groupWaitingMax:
		g.waiting = append(g.waiting, j)
	default:
		return
	}
	q.mu.ids[j.id] = true
}

// has reports whether a job waits or runs.
func (q *jobQueue) has(id jobID) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.ids[id]
}

// run runs jobs until ctx ends, and waits for those that have begun.
func (q *jobQueue) run(ctx context.Context, pool *workers.Pool[func()]) {
	var all sync.WaitGroup
	defer all.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case j := <-q.ready:
			q.running <- struct{}{}
			all.Add(1)
			pool.Do(func() {
				defer all.Done()
				j.run(ctx)
				<-q.running
				q.finish(j)
			})
		}
	}
}

// finish lets the next job of j's group run.
func (q *jobQueue) finish(j *job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.mu.ids, j.id)
	switch g := q.mu.groups[j.group]; {
	case len(g.waiting) > 0:
		q.ready <- g.waiting[0]
		g.waiting = g.waiting[1:]
	case g.active > 1:
		g.active--
	default:
		delete(q.mu.groups, j.group)
	}
}
