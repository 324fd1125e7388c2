package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// Run is the configuration of one benchmark run. Each key that is read or written counts as one
// operation, and so does each scan.
type Run struct {
	Mix    Mix
	Choice KeyDistribution
	// Workers is the highest number of calls in flight.
	Workers int
	// Rate is the target number of operations per second. If it is 0, each worker starts its next
	// operation as soon as the last one ends (a closed loop).
	Rate float64
	// The run ends after Duration, or after Count operations, whichever comes first. 0 is no bound.
	// At least one has to be set.
	Duration time.Duration
	Count    int64
	// LeadIn is a ramp-up time before Duration begins, for runs without a target rate. Operations that
	// end during it count in all results except throughput. Without it, a short run would understate
	// throughput: it omits the operations in flight at its end, and has none in flight at its start.
	LeadIn time.Duration
	// Batch is the number of keys per call. If it is above 1, the store has to be a BatchStore, and
	// Mix must not have Update or Scan. Latencies are measured per call.
	Batch int
}

// Validate returns an error if Run can't carry out r.
func (g *Generator) Validate(r Run) error { return r.validate(g) }

func (r *Run) validate(g *Generator) error {
	_, many := g.store.(BatchStore)
	_, hasScans := g.store.(ScanStore)
	r.Batch = max(r.Batch, 1)
	switch {
	case r.Mix.sum() == 0:
		return fmt.Errorf("can't run the workload: the mix of operations is empty")
	case r.Choice != Uniform && r.Choice != Zipfian && r.Choice != Latest:
		return fmt.Errorf("unknown distribution of keys %q: use %s, %s or %s", r.Choice, Uniform, Zipfian, Latest)
	case r.Workers < 1 || r.Workers > WorkersMax:
		return fmt.Errorf("can't run %d workers: use 1 to %d", r.Workers, WorkersMax)
	case !(r.Rate >= 0 && r.Rate <= 1e9):
		return fmt.Errorf("can't run at a rate of %v: use 0 to 1e9 per second", r.Rate)
	case r.Duration < 0, r.Count < 0, r.Duration == 0 && r.Count == 0:
		return fmt.Errorf("the run has no end: give a duration or a count above 0")
	case r.LeadIn < 0, r.LeadIn > 0 && (r.Rate > 0 || r.Count > 0):
		return fmt.Errorf("can't use a lead-in of %v: LeadIn must not be negative, and can't be combined with Rate or Count",
			r.LeadIn)
	case r.Batch > 1 && !many:
		return fmt.Errorf("can't run batches: the store does not support them")
	case r.Batch > BatchMax:
		return fmt.Errorf("can't run batches of %d: use 1 to %d", r.Batch, BatchMax)
	case r.Batch > 1 && r.Mix[Update] > 0:
		return fmt.Errorf("can't run updates in batches: an update is a read and a write of one key")
	case r.Mix[Scan] > 0 && !hasScans:
		return fmt.Errorf("can't run scans: the store does not support them")
	case r.Mix[Scan] > 0 && r.Batch > 1:
		return fmt.Errorf("can't run scans in batches")
	case r.Mix[Scan] > 0 && r.Workers*scanKeysMax > bufferBytesMax/g.data.ValueMax:
		return fmt.Errorf("can't run %d workers that scan %d values of up to %d bytes: together they need more than %d bytes of memory",
			r.Workers, scanKeysMax, g.data.ValueMax, bufferBytesMax)
	case r.Workers*r.Batch > bufferBytesMax/g.data.ValueMax:
		return fmt.Errorf("can't run %d workers with %d values of up to %d bytes: together they need more than %d bytes of memory",
			r.Workers, r.Batch, g.data.ValueMax, bufferBytesMax)
	}
	return nil
}

// BatchMax bounds Run.Batch.
const BatchMax = 10_000

// bufferBytesMax limits the total size of the values in flight, which this process holds in memory.
const bufferBytesMax = 1 << 30

// activeRun is the state of a Run in progress.
type activeRun struct {
	Run
	g       *Generator
	choose  func(*rand.Rand) int64
	calls   int64     // the maximum number of calls; 0 is no limit
	every   float64   // nanoseconds between scheduled calls; 0 without a target rate
	began   time.Time // when measuring began, after Run.LeadIn
	stopped <-chan struct{}
	stop    context.CancelFunc
	wrong   atomic.Pointer[WrongValue] // the last wrong value that was read
	halted  atomic.Int64               // when the run was interrupted, in nanoseconds since r.began; or 0
	taken   atomic.Int64               // the number of calls that workers have claimed
	started atomic.Int64               // number of scheduled calls that have started, if there is a target rate
	late    atomic.Int64
	stats   statsCollector
}

// Run runs operations on the keys that Load has written, and returns when the last one has ended.
// If ctx ends, no more operations begin, and the report covers the earlier ones. The error is that
// of Validate, or a [*WrongValue].
func (g *Generator) Run(ctx context.Context, config Run) (Report, error) {
	if err := config.validate(g); err != nil {
		return Report{}, err
	}
	bound, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &activeRun{Run: config, g: g, choose: g.chooser(config.Choice), stopped: bound.Done(), stop: cancel}
	r.calls = (r.Count + int64(r.Batch) - 1) / int64(r.Batch)
	if r.Rate > 0 {
		r.every = float64(r.Batch) / r.Rate * float64(time.Second)
	}
	r.stats.init()
	workers := make([]*worker, r.Workers)
	for i := range workers {
		workers[i] = newWorker(context.WithoutCancel(ctx), r)
	}
	r.began = time.Now().Add(r.LeadIn)
	g.running.Store(r)
	defer g.running.Store(nil)
	forget := context.AfterFunc(bound, func() { r.halted.Store(int64(time.Since(r.began))) })
	var wg sync.WaitGroup
	for _, w := range workers {
		wg.Go(w.run)
	}
	wg.Wait()
	forget()
	if wrong := r.wrong.Load(); wrong != nil {
		return r.report(true), wrong
	}
	return r.report(ctx.Err() != nil), nil
}
