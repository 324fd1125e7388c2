package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/bench/internal/stores"
)

// cleanupBeginsWithin is how soon after a move the former owner begins to free the space.
const cleanupBeginsWithin = 2 * time.Second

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
		began := time.Now()
		if err := job.run(&t.jobCluster, ctx); err != nil {
			return err
		}
		s.took = time.Since(began)
		pause(ctx, cleanupBeginsWithin)
		return settle(ctx, t.pidsOf(job.owners))
	})
	return s, err
}

func (t *recoveryTrial) pidsOf(names []string) (pids []int) {
	for _, m := range t.ringd.Members {
		if slices.Contains(names, m.Name) {
			pids = append(pids, m.Pid())
		}
	}
	return pids
}
