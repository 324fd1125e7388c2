package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/load"
)

// ycsbIdleWithin limits the wait for compactions after a phase. The results say if it was too short.
const ycsbIdleWithin = 20 * time.Second

// ycsbTrial loads one store, and runs the workloads on it.
type ycsbTrial struct {
	config    *ycsbConfig
	kind      stores.Kind
	dir       string
	cluster   stores.Cluster
	generator *load.Generator
	samples   []ycsbSample
}

// ycsbSample is the result of one phase of a trial: the load, the warm-up or one round of a workload.
type ycsbSample struct {
	phase         string
	report        load.Report
	used          ycsbUsage
	before, after cachedFiles
	// settling is how long the trial waited for the servers after the last request, and isIdle whether that was enough.
	settling time.Duration
	isIdle   bool
}

func (t *ycsbTrial) run(ctx context.Context) (err error) {
	dir, remove, err := t.config.temporary(ctx)
	if err != nil {
		return err
	}
	defer func() {
		removeFolders(dir) // also after a failure, because the next store needs the space
		remove(err)
	}()
	t.dir = dir
	t.cluster, err = t.kind.Start(ctx, dir)
	if err != nil {
		return err
	}
	defer t.cluster.Close()
	if err := t.loadRecords(ctx); err != nil {
		return err
	}
	// All workloads prefer the same keys, so one warm-up serves them all.
	if err := t.runWorkload(ctx, "warm-up", "a", t.config.time/2); err != nil {
		return err
	}
	for _, letter := range t.config.workloads {
		for range t.config.rounds {
			if err := t.runWorkload(ctx, strings.ToUpper(letter), letter, t.config.time); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *ycsbTrial) loadRecords(ctx context.Context) error {
	store, err := t.cluster.Open(ctx, loadedBucket)
	if err != nil {
		return err
	}
	data := loadedKeys(t.config.megabytes).data()
	t.generator, err = load.New(store, data)
	if err != nil {
		return err
	}
	return t.measure(ctx, "load", func() (load.Report, error) {
		began := time.Now()
		err := t.fill(ctx, store)
		took := time.Since(began).Seconds()
		return load.Report{Seconds: took, Operations: int64(data.Keys), PerSecond: float64(data.Keys) / took}, err
	})
}

func (t *ycsbTrial) runWorkload(ctx context.Context, phase, letter string, d time.Duration) error {
	mix, choice, err := load.YCSB(letter)
	if err != nil {
		return err
	}
	run := load.Run{Mix: mix, Choice: choice, Workers: t.config.workers, Duration: d}
	if mix[load.Scan] > 0 {
		run.Workers = t.config.scanWorkers
	}
	return t.measure(ctx, phase, func() (load.Report, error) { return t.generator.Run(ctx, run) })
}

// measure adds the sample of a phase. Its costs include a checkpoint, and what the servers do until they are idle.
func (t *ycsbTrial) measure(ctx context.Context, phase string, requests func() (load.Report, error)) error {
	s := ycsbSample{phase: phase}
	var errBefore, errWork, errAfter error
	s.before, errBefore = pageCache(t.dir)
	s.used, errWork = ycsbUsageDuring(t.cluster.Pids(), func() (err error) {
		s.report, err = requests()
		if err != nil {
			return err
		}
		ended := time.Now()
		if err := t.checkpoint(ctx); err != nil {
			return err
		}
		waiting, cancel := context.WithTimeout(ctx, ycsbIdleWithin)
		defer cancel()
		s.isIdle = settle(waiting, t.cluster.Pids()) == nil
		s.settling = time.Since(ended)
		return context.Cause(ctx)
	})
	s.after, errAfter = pageCache(t.dir)
	if err := errors.Join(errBefore, errWork, errAfter); err != nil {
		return fmt.Errorf("%s: %w", phase, err)
	}
	t.samples = append(t.samples, s)
	fmt.Fprintf(t.config.progress, "%s: %s\n", t.kind.Name, strings.Join(s.cells(), " | "))
	return nil
}

// checkpoint has the store write its dirty pages, if it would otherwise wait for a timer.
func (t *ycsbTrial) checkpoint(ctx context.Context) error {
	if cluster, ok := t.cluster.(interface{ Checkpoint(context.Context) error }); ok {
		return cluster.Checkpoint(ctx)
	}
	return nil
}
