package entity

import (
	"context"
	"sync"

	"github.com/ringd/ringd/internal/base/workers"
	"github.com/ringd/ringd/internal/format/mailbox"
)

// groupActiveMax limits the concurrent jobs of one group. So a slow receiver with many senders
// neither holds up other receivers, nor has its queue filled by deliveries.
const groupActiveMax = 8

// job is an attempt of a delivery, or the pruning of an inbox.
type job struct {
	// group is the receiver of a delivery.
	group mailbox.Address
	run   func(context.Context)
}

// jobQueue runs jobs in the background, a limited number at a time. Its caller bounds the jobs that
// wait. It is safe for concurrent use.
type jobQueue struct {
	// running has an element for each job that runs. hasReady signals that mu.ready has grown.
	running, hasReady chan struct{}

	mu struct {
		sync.Mutex
		// ready has the jobs that their group allows to run.
		ready  []job
		groups map[mailbox.Address]*jobGroup
	}
}

type jobGroup struct {
	active  int // ready or running
	waiting []job
}

func newJobQueue(runningMax int) *jobQueue {
	q := &jobQueue{running: make(chan struct{}, runningMax), hasReady: make(chan struct{}, 1)}
	q.mu.groups = make(map[mailbox.Address]*jobGroup)
	return q
}

// add queues a job without waiting.
func (q *jobQueue) add(j job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	g := q.mu.groups[j.group]
	if g == nil {
		g = new(jobGroup)
		q.mu.groups[j.group] = g
	}
	if g.active == groupActiveMax {
		g.waiting = append(g.waiting, j)
		return
	}
	g.active++
	q.addReadyLocked(j)
}

func (q *jobQueue) addReadyLocked(j job) {
	q.mu.ready = append(q.mu.ready, j)
	select {
	case q.hasReady <- struct{}{}:
	default:
	}
}

func (q *jobQueue) takeReady() []job {
	q.mu.Lock()
	defer q.mu.Unlock()
	ready := q.mu.ready
	q.mu.ready = nil
	return ready
}

// run runs jobs until ctx ends, and waits for those that have begun.
func (q *jobQueue) run(ctx context.Context, pool *workers.Pool[func()]) {
	var all sync.WaitGroup
	defer all.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-q.hasReady:
		}
		for _, j := range q.takeReady() {
			q.running <- struct{}{}
			if ctx.Err() != nil {
				return
			}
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
func (q *jobQueue) finish(j job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch g := q.mu.groups[j.group]; {
	case len(g.waiting) > 0:
		q.addReadyLocked(g.waiting[0])
		g.waiting = g.waiting[1:]
	case g.active > 1:
		g.active--
	default:
		delete(q.mu.groups, j.group)
	}
}
