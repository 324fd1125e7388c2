package workers

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// burst runs n jobs that all wait for each other, and returns when their workers have nothing to do.
func burst(p *Pool[func()], n int) {
	var begun sync.WaitGroup
	begun.Add(n)
	for range n {
		p.Do(func() {
			begun.Done()
			begun.Wait()
		})
	}
	begun.Wait()
	synctest.Wait()
}

func (p *Pool[J]) wantWaiting(t *testing.T, when string, want int) {
	t.Helper()
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	if got := len(p.mu.idle); got != want {
		t.Errorf("%s, %d workers wait, want %d", when, got, want)
	}
}

// The bubble of each test also fails if a worker is left at its end.
func TestKeepsOnlyTheWorkersThatItNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := ForFuncs()
		burst(p, idleMax+10)
		p.wantWaiting(t, "after a burst", idleMax)
		for range 11 {
			burst(p, 3)
			time.Sleep(idleFor / 5) // virtual time
		}
		p.wantWaiting(t, "with three jobs at a time", 3)
		time.Sleep(2 * idleFor)
		p.wantWaiting(t, "without jobs", 0)
	})
}

func TestJobsRunAfterGoexitAndClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := ForFuncs()
		burst(p, 2)
		p.Do(runtime.Goexit)
		p.wantWaiting(t, "after Goexit", 1)
		burst(p, 2)
		p.Close()
		p.Close()
		burst(p, 2)
		p.wantWaiting(t, "after Close", 0)
	})
}
