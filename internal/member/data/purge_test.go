package data

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/storage/pebblestore"
)

// purgeWorld is the store and the maintenance of a purger. A purge has three steps of 64 MiB, and the
// I/O budget is 1 MiB a second.
type purgeWorld struct {
	*purger
	t    *testing.T
	stop func()

	sync.Mutex
	settings                      state.Settings
	reapedKeys                    int64
	storeBytes                    uint64
	cantPrepare                   error
	prepareTime, siteLag          time.Duration
	unreached                     []string
	prepared, steps, valuesPasses int
}

const purgeTime = 3 * 64 * time.Second

func newPurgeWorld(t *testing.T) *purgeWorld {
	w := &purgeWorld{t: t, settings: state.DefaultSettings(), stop: func() {}}
	w.settings.PurgeEvery = 10 * time.Hour
	w.restart(filepath.Join(t.TempDir(), purgeFile))
	t.Cleanup(func() { w.stop() })
	return w
}

func (w *purgeWorld) restart(path string) {
	w.stop()
	w.purger = &purger{
		store:    w,
		path:     path,
		settings: func() (s state.Settings) { w.with(func() { s = w.settings }); return s },
		reaped:   func() (n int64) { w.with(func() { n = w.reapedKeys }); return n },
		log:      slog.New(slog.DiscardHandler),
	}
	w.load()
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { w.run(ctx, w) })
	w.stop = func() { cancel(); running.Wait() }
}

func (w *purgeWorld) with(do func()) {
	w.Lock()
	defer w.Unlock()
	do()
}

func (w *purgeWorld) PreparePurge(ctx context.Context) (upTo time.Time, unreached []string, err error) {
	var takes time.Duration
	w.with(func() { w.prepared, takes, err = w.prepared+1, w.prepareTime, w.cantPrepare })
	w.with(func() { upTo = clock.Now().Add(-w.siteLag) })
	clock.Sleep(ctx, takes)
	return upTo, w.Unreached(), err
}

func (w *purgeWorld) Unreached() (names []string) {
	w.with(func() { names = w.unreached })
	return names
}

func (w *purgeWorld) AwaitBudget(ctx context.Context, size int) {
	clock.Sleep(ctx, time.Duration(size>>20)*time.Second)
}

func (w *purgeWorld) Purge(_ context.Context, s pebblestore.PurgeState, _ int64, pace func(pebblestore.PurgeStep) error) error {
	for s.BlobsBelow < 3 {
		s.BlobsBelow++
		w.with(func() { w.steps++ })
		if err := pace(pebblestore.PurgeStep{State: s, WrittenBytes: 64 << 20, Progress: float64(s.BlobsBelow) / 4}); err != nil {
			return err
		}
	}
	return nil
}

func (w *purgeWorld) ReclaimValues(context.Context, func(pebblestore.PurgeStep) error) error {
	w.with(func() { w.valuesPasses++ })
	return nil
}

func (w *purgeWorld) Metrics() (m pebblestore.Metrics) {
	w.with(func() { m.DataBytes = w.storeBytes })
	return m
}

// after checks the counts of complete purges and of steps after a time.
func (w *purgeWorld) after(d time.Duration, completed uint64, steps int) {
	w.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	equal(w.t, "complete purges", w.status().Completed, completed)
	w.with(func() { equal(w.t, "steps", w.steps, steps) })
}

func TestPurgesFollowTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPurgeWorld(t)
		w.after(8*time.Hour, 0, 0)
		w.restart(w.path)
		w.after(2*time.Hour+2*purgeTime, 1, 3)
		if age := w.status().Age; age < purgeTime || age > time.Hour+2*purgeTime {
			t.Errorf("the purge began %v ago", age)
		}
		w.with(func() { w.settings.PurgeEvery = 0 })
		w.after(12*time.Hour, 1, 3)
	})
}

func TestPurgeThatWaitsForASiteKeepsItsSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPurgeWorld(t)
		w.with(func() { w.siteLag = 100 * time.Hour })
		w.after(15*time.Hour, 1, 3)
		if age := w.status().Age; age < 100*time.Hour {
			t.Errorf("the member is purged up to %v ago", age)
		}
	})
}

func TestPurgeResumesAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPurgeWorld(t)
		asked := clock.Now()
		number, err := w.ask()
		must(t, err)
		w.after(purgeTime/2, 0, 2)
		w.restart(w.path)
		equal(t, "pending", w.status().IsPending, true)
		w.after(purgeTime, number, 3)
		w.with(func() { equal(t, "preparations", w.prepared, 1) })
		if upTo := time.UnixMilli(w.status().UpToMillis); upTo.Before(asked) || upTo.Sub(asked) > 2*time.Second {
			t.Errorf("asked at %v, and purged up to %v", asked, upTo)
		}

		saved, err := os.ReadFile(w.path)
		must(t, err)
		must(t, os.WriteFile(w.path, bytes.Replace(saved, []byte(`"up_to":"2`), []byte(`"up_to":"3`), 1), 0o600))
		w.restart(w.path)
		equal(t, "purged by a corrupt record", w.status().UpToMillis, 0)
	})
}

func TestPurgeInProgressDoesNotServeALaterRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPurgeWorld(t)
		for _, want := range []uint64{1, 2, 2} {
			number, err := w.ask()
			must(t, err)
			equal(t, "number", number, want)
			time.Sleep(purgeTime / 4)
		}
		w.after(3*purgeTime, 2, 6)
	})
}

func TestPurgeThatIsBeingPreparedDoesNotServeALaterRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPurgeWorld(t)
		w.with(func() { w.prepareTime = time.Minute })
		for _, want := range []uint64{1, 2} {
			number, err := w.ask()
			must(t, err)
			equal(t, "number", number, want)
			w.after(10*time.Second, 0, 0)
		}
		w.after(time.Hour, 2, 6)
	})
}

func TestPartialPurgeIsNotComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPurgeWorld(t)
		w.with(func() { w.unreached = []string{"m2", "m3"} })
		w.after(11*time.Hour, 0, 3)
		w.after(10*time.Hour, 0, 6) // the schedule goes on
		_, err := w.ask()
		must(t, err)
		w.after(purgeTime/2, 0, 8)
		w.restart(w.path)
		w.after(time.Hour, 0, 9)
		s := w.status()
		equal(t, "obstacle", s.Obstacle, "it may have missed deletions, because it can't reach m2, m3")
		equal(t, "purged up to", s.UpToMillis, 0)
		equal(t, "is late", s.Age > 22*time.Hour, true)
		w.with(func() { w.unreached = nil })
		w.after(time.Hour, 1, 12)
		equal(t, "obstacle", w.status().Obstacle, "")
	})
}

func TestFailedPurgeIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPurgeWorld(t)
		w.with(func() { w.cantPrepare = errors.New("no quorum") })
		_, err := w.ask()
		must(t, err)
		w.after(time.Hour, 0, 0)
		equal(t, "obstacle", w.status().Obstacle, "no quorum")
		w.with(func() { w.reapedKeys = 100_000 })
		w.after(time.Hour, 0, 3) // space comes back all the same
		w.with(func() { w.cantPrepare = nil })
		w.after(time.Hour, 1, 6)
		equal(t, "obstacle", w.status().Obstacle, "")
	})
}

func TestPassForSpace(t *testing.T) {
	for _, test := range []struct {
		name       string
		reaped     int64
		storeBytes uint64
		steps      int
	}{
		{"most keys are deleted", 100_000, 50 << 20, 3},
		{"few keys are deleted", 100, 1 << 20, 0},
		{"the store is large", 100_000, 100 << 30, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newPurgeWorld(t)
				w.with(func() { w.reapedKeys, w.storeBytes = test.reaped, test.storeBytes })
				w.after(10*worthCheckEvery, 0, test.steps)
				w.with(func() {
					equal(t, "large values are reclaimed", w.valuesPasses > 0, true)
					w.reapedKeys += test.reaped
				})
				w.after((restFactor-2)*purgeTime, 0, test.steps)
				w.after(4*purgeTime, 0, 2*test.steps)
			})
		})
	}
}

func TestPassForSpaceGivesWayToAPurge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPurgeWorld(t)
		w.with(func() { w.reapedKeys = 100_000 })
		w.after(worthCheckEvery+purgeTime/6, 0, 1)
		_, err := w.ask()
		must(t, err)
		w.after(2*purgeTime, 1, 2+3)
	})
}
