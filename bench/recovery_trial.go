package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/load"
	"github.com/ringd/ringd/internal/testing/process"
)

const (
	// cleanupBeginsWithin is how soon after a move the former owner begins to free the space.
	cleanupBeginsWithin = 2 * time.Second
	// storeLevels is the number of Pebble's levels.
	storeLevels = 7
)

// recoveryTrial runs jobs on one copy of a loaded cluster.
type recoveryTrial struct {
	jobCluster
	config  *recoveryConfig
	build   string
	program string
	jobs    []recoveryJob
}

// jobSample is what was measured of one job.
type jobSample struct {
	took time.Duration
	used []memberCost
	// requests is the report of the client beside the job.
	requests load.Report
	// tables is the highest number of SSTables at one member afterwards.
	tables int
}

// run copies the cluster in loaded to dir, and measures the jobs there. Of what it writes to dir, only the logs stay.
func (t *recoveryTrial) run(ctx context.Context, loaded, dir string, results *recoveryResults) (err error) {
	defer removeFolders(dir)
	config := t.config.cluster
	config.Program = t.program
	t.ringd, err = stores.StartCopy(ctx, loaded, dir, config)
	if err != nil {
		return err
	}
	defer t.ringd.Close()
	if err := t.warmUp(ctx); err != nil {
		return fmt.Errorf("before %s: %w", t.jobs[0].name, err)
	}
	for _, job := range t.jobs {
		s, err := t.measure(ctx, job)
		if errors.Is(err, errors.ErrUnsupported) {
			fmt.Fprintf(t.config.progress, "%s has no %s\n", t.build, job.name)
			continue
		}
		if err == nil {
			err = t.check(ctx, job, s.used)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", job.name, err)
		}
		if slices.Contains(t.config.jobs, job.name) {
			results.add(jobRow{t.megabytes, job.name, t.build}, s)
		}
	}
	return nil
}

// warmUp returns when the members have done the work that follows a start, or an upgrade from the baseline.
func (t *recoveryTrial) warmUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, t.config.within)
	defer cancel()
	if err := changeSettings(ctx, t.ringd, t.config.settings); err != nil {
		return err
	}
	if err := repairAll(ctx, t.ringd); err != nil {
		return err
	}
	return settle(ctx, t.ringd.Pids())
}

// measure prepares and runs a job. The costs include the compactions after it, but its time does not.
func (t *recoveryTrial) measure(ctx context.Context, job recoveryJob) (s jobSample, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.config.within)
	defer cancel()
	if err := job.prepare(&t.jobCluster, ctx); err != nil {
		return s, err
	}
	s.used, err = costsDuring(ctx, t.ringd.Members, func() error {
		var client errgroup.Group
		running, end := context.WithCancel(ctx)
		client.Go(func() (err error) {
			s.requests, err = t.sendRequests(running)
			return err
		})
		began := time.Now()
		err := job.run(&t.jobCluster, ctx)
		s.took = time.Since(began)
		end()
		if err := errors.Join(err, client.Wait()); err != nil {
			return err
		}
		pause(ctx, cleanupBeginsWithin)
		return settle(ctx, t.pidsOf(job.owners))
	})
	if err != nil {
		return s, err
	}
	s.tables, err = t.mostTables(ctx, job.owners)
	return s, err
}

// sendRequests gets and overwrites loaded keys at the configured rate, until ctx ends.
func (t *recoveryTrial) sendRequests(ctx context.Context) (load.Report, error) {
	if t.config.rate == 0 {
		return load.Report{}, nil
	}
	generator, err := loadedKeys(t.megabytes).requests(t.ringd)
	if err != nil {
		return load.Report{}, err
	}
	return generator.Run(ctx, load.Run{
		Mix:      load.Mix{load.Get: 1, load.Put: 1},
		Choice:   load.Uniform,
		Workers:  256,
		Rate:     t.config.rate,
		Duration: t.config.within,
	})
}

// mostTables returns the highest number of SSTables among the named members.
func (t *recoveryTrial) mostTables(ctx context.Context, names []string) (most int, _ error) {
	for _, m := range t.ringd.Members {
		if !slices.Contains(names, m.Name) {
			continue
		}
		tables := 0
		for level := range storeLevels {
			n, err := process.Metric(ctx, m.At.HTTP, fmt.Sprintf(`ringd_store_level_tables{level="%d"}`, level))
			if err != nil {
				return 0, err
			}
			tables += int(n)
		}
		most = max(most, tables)
	}
	return most, nil
}

func (t *recoveryTrial) pidsOf(names []string) (pids []int) {
	for _, m := range t.ringd.Members {
		if slices.Contains(names, m.Name) {
			pids = append(pids, m.Pid())
		}
	}
	return pids
}
