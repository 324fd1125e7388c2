package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/load"
	"github.com/ringd/ringd/internal/testing/process"
)

// latencyTrial runs one case with one build, on a copy of the loaded cluster.
type latencyTrial struct {
	jobCluster
	config *latencyConfig
	dir    string

	// The case's preparation may change the fields below.
	keys     keySet
	requests load.Run
	length   time.Duration
	backups  string // a directory to remove at the end
	// usesRingctl makes the build's own client library send the requests, for t.length.
	usesRingctl bool
}

// latencySample is the result of a trial.
type latencySample struct {
	gets, puts                  float64 // the p99, in milliseconds
	seconds, perSecond          float64
	fsync                       float64 // the probe's slowest, in milliseconds
	compactions, stalls, failed float64
}

func (t *latencyTrial) run(ctx context.Context, program, loaded string, c latencyCase) (s latencySample, err error) {
	t.megabytes = t.config.memberMegabytes
	t.keys = loadedKeys(t.megabytes)
	t.length = t.config.length
	t.requests = load.Run{
		Mix:      load.Mix{load.Get: 1, load.Put: 1},
		Choice:   load.Uniform,
		Workers:  256,
		Rate:     t.config.rate,
		Duration: time.Hour + 4*t.length, // the end of the case stops the requests
	}
	ctx, cancel := context.WithTimeout(ctx, t.requests.Duration)
	defer cancel()
	defer removeFolders(t.dir)
	defer func() { _ = os.RemoveAll(t.backups) }()
	config := t.config.cluster
	config.Program = program
	t.ringd, err = stores.StartCopy(ctx, loaded, t.dir, config)
	if err != nil {
		return s, err
	}
	defer t.ringd.Close()
	if err := t.warmUp(ctx); err != nil {
		return s, err
	}
	if c.prepare != nil {
		if err := c.prepare(t, ctx); err != nil {
			return s, err
		}
	}
	return t.measure(ctx, c)
}

// warmUp returns when the members have done the work that follows a start.
func (t *latencyTrial) warmUp(ctx context.Context) error {
	if err := repairAll(ctx, t.ringd); err != nil {
		return err
	}
	return completeVersionTables(ctx, t.ringd, t.keys)
}

func (t *latencyTrial) measure(ctx context.Context, c latencyCase) (s latencySample, _ error) {
	// The first two members run throughout every case.
	if err := settleFully(ctx, t.ringd.Pids()[:failingMember]); err != nil {
		return s, err
	}
	syscall.Sync() // the disk stalls for a while after files were copied or deleted
	generator, err := t.keys.requests(t.ringd)
	if err != nil {
		return s, err
	}
	leadIn := t.requests
	leadIn.Duration = time.Second
	if _, err := generator.Run(ctx, leadIn); err != nil {
		return s, err
	}
	compactions, stalls, err := t.storeCounts(ctx)
	if err != nil {
		return s, err
	}

	var report load.Report
	var beside errgroup.Group
	running, end := context.WithCancel(ctx)
	beside.Go(func() (err error) {
		if t.usesRingctl {
			report, err = t.sendWithRingctl(ctx)
		} else {
			report, err = generator.Run(running, t.requests)
		}
		return err
	})
	beside.Go(func() (err error) {
		s.fsync, err = slowestFsync(running, t.dir)
		return err
	})
	began := time.Now()
	err = c.run(t, ctx)
	s.seconds = time.Since(began).Seconds()
	end()
	if err := errors.Join(err, beside.Wait(), context.Cause(ctx)); err != nil {
		return s, err
	}

	s.gets = p99Of(report, load.Get)
	s.puts = p99Of(report, load.Put)
	s.perSecond = report.PerSecond
	s.failed = float64(summary(report, 0).failed)
	s.compactions, s.stalls, err = t.storeCounts(ctx)
	s.compactions -= compactions
	s.stalls -= stalls
	return s, err
}

// ringctlWarmUp is how long "ringctl bench" sends requests before it measures.
const ringctlWarmUp = time.Second

// sendWithRingctl sends gets and puts for new keys of the default type.
func (t *latencyTrial) sendWithRingctl(ctx context.Context) (report load.Report, _ error) {
	out, _, err := t.ringd.MeasureRingctl(ctx, 0, "bench", "--quiet", "--keep", "-o", "json",
		"--mix", "get=50,put=50", "--distribution", "uniform", "--keys", "2000",
		"--rate", fmt.Sprint(t.requests.Rate), "--workers", fmt.Sprint(t.requests.Workers),
		"--warm-up", ringctlWarmUp.String(), "--duration", t.length.String())
	if err != nil {
		return report, err
	}
	err = json.Unmarshal(out, &report)
	return report, err
}

// storeCounts sums up the compactions and write stalls of the loaded members that still run.
func (t *latencyTrial) storeCounts(ctx context.Context) (compactions, stalls float64, _ error) {
	for _, m := range t.ringd.Members[:addedMember] {
		if !m.Running() {
			continue
		}
		compacted, errCompacted := process.Metric(ctx, m.At.HTTP, "ringd_store_compactions_total")
		stalled, errStalled := process.Metric(ctx, m.At.HTTP, `ringd_events_total{event="writes_stall",level="warn"}`)
		if err := errors.Join(errCompacted, errStalled); err != nil {
			return 0, 0, err
		}
		compactions += compacted
		stalls += stalled
	}
	return compactions, stalls, nil
}

// slowestFsync syncs a file in dir until ctx ends, and returns the longest time in milliseconds.
func slowestFsync(ctx context.Context, dir string) (slowest float64, _ error) {
	file, err := os.Create(filepath.Join(dir, "probe"))
	if err != nil {
		return 0, err
	}
	defer file.Close()
	block := make([]byte, 4096)
	for clock.Sleep(ctx, 20*time.Millisecond) {
		began := time.Now()
		if _, err := file.WriteAt(block, 0); err != nil {
			return 0, err
		}
		if err := syscall.Fdatasync(int(file.Fd())); err != nil {
			return 0, err
		}
		slowest = max(slowest, milliseconds(time.Since(began)))
	}
	return slowest, nil
}

func p99Of(report load.Report, kind load.Kind) float64 {
	for _, k := range report.Kinds {
		if k.Kind == kind.String() {
			return k.P99
		}
	}
	return 0
}
