package entity

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/monitor/reading"
)

const (
	// problemsMax limits the entities that a service tracks for each kind of problem. namedMax is how
	// many of them a reading names.
	problemsMax = 1000
	namedMax    = 5
	// failingFrom is the number of failures from which an entity counts as failing.
	failingFrom = 3
	// stuckAfter is how long a handler may go on after the end of its context before it counts as stuck.
	stuckAfter = 10 * time.Second
)

// problemTracker remembers the entities of one service that need an operator. A problem ends when it
// is no longer reported. So calls that succeed cost nothing, and an entity that moves leaves nothing
// behind. It is safe for concurrent use.
type problemTracker struct {
	r  *serviceRunner
	mu struct {
		sync.Mutex
		byKey [reading.ProblemKinds]map[string]problem
	}
}

type problem struct {
	reading.EntityProblem
	reports      int
	since, until time.Time
}

// thresholds returns how many reports make a problem, and how long it lasts after the latest.
func (pt *problemTracker) thresholds(kind reading.ProblemKind) (reportsMin int, lasts time.Duration) {
	if kind == reading.EntityFailing {
		return failingFrom, time.Minute + pt.r.def.Limits.Timeout
	}
	return 1, 5 * pollEvery
}

// add reports a problem. The key is empty if no single entity has it. The cause must contain no user
// data, because every user may read it.
func (pt *problemTracker) add(kind reading.ProblemKind, key, cause string) {
	reports := pt.count(kind, key, cause)
	if kind == reading.EntityFailing && reports >= failingFrom {
		event.EntityFailing.Report(pt.r.host.log, "service", pt.r.def.Name, "key", key, "cause", cause)
	}
}

// count records a report, and returns the problem's number of reports. That is 0 if there is no room for it.
func (pt *problemTracker) count(kind reading.ProblemKind, key, cause string) int {
	now := clock.Now()
	_, lasts := pt.thresholds(kind)
	pt.mu.Lock()
	defer pt.mu.Unlock()
	if pt.mu.byKey[kind] == nil {
		pt.mu.byKey[kind] = make(map[string]problem)
	}
	p, isKnown := pt.mu.byKey[kind][key]
	if !isKnown && len(pt.mu.byKey[kind]) >= problemsMax {
		return 0
	}
	if now.After(p.until) {
		p = problem{since: now}
	}
	p.EntityProblem = reading.EntityProblem{Key: key, Cause: cause}
	p.reports++
	p.until = now.Add(lasts)
	pt.mu.byKey[kind][key] = p
	return p.reports
}

// read returns the problems of one kind, and forgets those that have ended.
func (pt *problemTracker) read(kind reading.ProblemKind) reading.ServiceProblems {
	now := clock.Now()
	pt.mu.Lock()
	maps.DeleteFunc(pt.mu.byKey[kind], func(_ string, p problem) bool { return now.After(p.until) })
	all := slices.Collect(maps.Values(pt.mu.byKey[kind]))
	pt.mu.Unlock()

	reportsMin, _ := pt.thresholds(kind)
	all = slices.DeleteFunc(all, func(p problem) bool { return p.reports < reportsMin })
	slices.SortFunc(all, func(a, b problem) int { return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.Key, b.Key)) })
	out := reading.ServiceProblems{Service: pt.r.def.Name, Kind: kind, Count: len(all)}
	for _, p := range all[:min(len(all), namedMax)] {
		out.Oldest = append(out.Oldest, p.EntityProblem)
	}
	return out
}

// Problems returns an element for each service and kind of problem. The caller has to call it
// regularly, which makes room for new problems.
func (h *Host) Problems() (all []reading.ServiceProblems) {
	for _, name := range slices.Sorted(maps.Keys(h.runners)) {
		for kind := range reading.ProblemKinds {
			all = append(all, h.runners[name].problems.read(kind))
		}
	}
	return all
}

// awaitHandler waits until the named handler has ended, and reports it while it is stuck. The context
// is the handler's.
func (r *serviceRunner) awaitHandler(ctx context.Context, name string, ended <-chan struct{}) {
	select {
	case <-ended:
		return
	case <-ctx.Done():
	}
	key := "" // for the handler of a partition
	if h, ok := ctx.Value(handleKey{}).(*Handle); ok {
		key = h.Key
	}
	for r.host.ctx.Err() == nil && !closesWithin(ended, stuckAfter) {
		event.HandlerStuck.Report(r.host.log, "service", r.def.Name, "key", key, "in", name)
		r.problems.add(reading.HandlerStuck, key, name+" does not return")
	}
	<-ended
}
