//go:build box

package kubetest

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"testing"
	"time"
)

// writeEvery is the pause of each route between two writes.
const writeEvery = 200 * time.Millisecond

// writer is the user. It writes new keys over each of its routes, and never repeats a write.
type writer struct {
	routes []route
	diary  *diary
	stop   func()

	mu struct {
		sync.Mutex
		writes [][]write // for each route
	}
}

type write struct {
	key, value   string
	began, ended time.Time
	err          error
}

// period is a stretch of time.
type period struct{ from, to time.Time }

func (p period) overlaps(w write) bool { return w.began.Before(p.to) && w.ended.After(p.from) }

// startWriter writes until stop is called or the test ends.
func startWriter(t *testing.T, d *diary, routes []route) *writer {
	w := &writer{routes: routes, diary: d}
	w.mu.writes = make([][]write, len(routes))
	stopped := make(chan struct{})
	var running sync.WaitGroup
	w.stop = sync.OnceFunc(func() {
		close(stopped)
		running.Wait()
	})
	t.Cleanup(w.stop)
	for i := range routes {
		running.Go(func() {
			for {
				w.writeOnce(i)
				select {
				case <-stopped:
					return
				case <-time.After(writeEvery):
				}
			}
		})
	}
	return w
}

func (w *writer) writeOnce(route int) {
	r := w.routes[route]
	next := write{key: rand.Text(), value: rand.Text(), began: time.Now()}
	next.err = r.put(context.Background(), next.key, next.value) // with the route's own timeout
	next.ended = time.Now()
	if next.err != nil {
		w.diary.note("WRITE FAILED: %s, after %v: %v", r.name, next.ended.Sub(next.began), next.err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.writes[route] = append(w.mu.writes[route], next)
}

// writes returns the writes of a route that have ended.
func (w *writer) writes(route int) []write {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.writes[route]
}

// awaitWrites waits until each route has made n more writes.
func (w *writer) awaitWrites(t *testing.T, n int) {
	t.Helper()
	targets := make([]int, len(w.routes))
	for i := range targets {
		targets[i] = len(w.writes(i)) + n
	}
	for i, r := range w.routes {
		patiently.Until(t, r.name+" has written", func() bool { return len(w.writes(i)) >= targets[i] })
	}
}

// expectNoFailures fails the test if a write has failed, other than while the operator had switched the cluster off.
func (w *writer) expectNoFailures(t *testing.T, off period) {
	t.Helper()
	for i, r := range w.routes {
		var failed []write
		var slowest time.Duration
		writes := w.writes(i)
		for _, one := range writes {
			if off.overlaps(one) {
				continue
			}
			slowest = max(slowest, one.ended.Sub(one.began))
			if one.err != nil {
				failed = append(failed, one)
			}
		}
		t.Logf("%s: %d writes, %d failed, the slowest took %v", r.name, len(writes), len(failed), slowest.Round(time.Millisecond))
		if len(failed) > 0 {
			t.Errorf("%s: the first write failed at %s: %v", r.name, failed[0].ended.UTC().Format(time.TimeOnly), failed[0].err)
		}
	}
}

// expectValues reads each acknowledged write back. The routes correspond to the writer's, but may lead to another cluster.
func (w *writer) expectValues(t *testing.T, routes []route) {
	t.Helper()
	var reading sync.WaitGroup
	for i, r := range routes {
		reading.Go(func() {
			var wrong []string
			for _, one := range w.writes(i) {
				if one.err != nil {
					continue
				}
				if value, err := r.get(t.Context(), one.key); err != nil || value != one.value {
					wrong = append(wrong, fmt.Sprintf("%s, written at %s, is %q and not %q (error: %v)",
						one.key, one.ended.UTC().Format(time.TimeOnly), value, one.value, err))
				}
			}
			if len(wrong) > 0 {
				t.Errorf("%s: %d acknowledged writes can't be read back. The first: %s", r.name, len(wrong), wrong[0])
			}
		})
	}
	reading.Wait()
}
