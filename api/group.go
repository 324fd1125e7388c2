package api

import "sync"

// group runs the steps of requests that arrive together, on one stream or in one batch. A step does not block, so
// one goroutine at a time runs all steps that are due. The requests' messages then reach the queues of vnodes and
// other members together, and share batches and frames. A request that waits for the owners needs no goroutine.
type group struct {
	workers *workerPool
	// spare is the memory for the next list of steps. Only the goroutine that runs the steps uses it.
	spare []func()

	mu struct {
		sync.Mutex
		due     []func()
		running bool // a goroutine runs the steps, or is about to
	}
}

// spareStepsMax bounds the memory that a group keeps after a burst.
const spareStepsMax = 256

// do runs step soon, after the steps that are due already. It does not block.
func (g *group) do(step func()) {
	g.mu.Lock()
	g.mu.due = append(g.mu.due, step)
	wasRunning := g.mu.running
	g.mu.running = true
	g.mu.Unlock()
	if !wasRunning {
		g.workers.do(g)
	}
}

// gather calls add, which may call do and must not block. If the group was idle, no step runs before add has returned,
// and the caller then runs the due steps itself. That saves waking a worker.
func (g *group) gather(add func()) {
	g.mu.Lock()
	wasRunning := g.mu.running
	g.mu.running = true
	g.mu.Unlock()
	add()
	if !wasRunning && g.runDue() {
		g.workers.do(g)
	}
}

// run implements job.
func (g *group) run() {
	for g.runDue() {
	}
}

// runDue runs the steps that are due. It reports whether further steps have become due. If so, the group still
// counts as running, and the caller must run it again or pass it to a worker.
func (g *group) runDue() (more bool) {
	g.mu.Lock()
	steps := g.mu.due
	g.mu.due, g.spare = g.spare, nil
	g.mu.Unlock()
	for _, step := range steps {
		step()
	}
	if cap(steps) <= spareStepsMax {
		clear(steps)
		g.spare = steps[:0]
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.running = len(g.mu.due) > 0
	return g.mu.running
}
