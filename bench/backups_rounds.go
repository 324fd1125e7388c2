package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/load"
	"github.com/ringd/ringd/internal/testing/process"
)

var backupsHead = []string{"data", "backup", "stored", "time", "p50 of puts", "p99", "p99 to that before", "runner: resident", "Go heap", "another member: resident"}

// backupRows are measured in this order in each round. The first has no backup.
var backupRows = []struct{ kind, fullEvery string }{{"none", ""}, {"full", "1ms"}, {"changes", "24h"}}

// peaksEvery is how often memory is read. Reading the heap costs the runner a scrape of its metrics.
const peaksEvery = 250 * time.Millisecond

// backupSample is what was measured during one backup, or during a time without any.
type backupSample struct {
	puts   sample
	took   time.Duration
	stored uint64
	// The peaks, in bytes.
	resident, heap, otherResident int
}

// measureRounds adds a row for each of backupRows.
func (c *backupsConfig) measureRounds(ctx context.Context, ringd *stores.RingdCluster, generator *load.Generator, data string, table *figures.Table) error {
	rows := backupRows
	if c.fullOnly {
		rows = rows[:2]
	}
	samples := make([][]backupSample, len(rows))
	for range c.rounds {
		for i, row := range rows {
			s, err := c.beside(ctx, ringd, generator, func(ctx context.Context) (uint64, error) {
				if row.fullEvery == "" {
					pause(ctx, c.before)
					return 0, ctx.Err()
				}
				return backUp(ctx, ringd, row.kind, row.fullEvery)
			})
			if err != nil {
				return fmt.Errorf("%s, backup %s: %w", data, row.kind, err)
			}
			samples[i] = append(samples[i], s)
			fmt.Fprintf(c.progress, "%s, %s: %s\n", data, row.kind, strings.Join(backupCells(samples[i][len(samples[i])-1:], samples[0][len(samples[0])-1:]), ", "))
		}
	}
	for i, row := range rows {
		table.Add(append([]string{data, row.kind}, backupCells(samples[i], samples[0])...)...)
	}
	return nil
}

// backupCells returns the medians of a row. Before has the samples without a backup, of the same rounds.
func backupCells(row, before []backupSample) []string {
	of := func(figure func(i int, s backupSample) float64) float64 {
		var all []float64
		for i, s := range row {
			all = append(all, figure(i, s))
		}
		return figures.Of(all).Median
	}
	bytes := func(figure func(backupSample) int) string {
		return figures.Bytes(int(of(func(_ int, s backupSample) float64 { return float64(figure(s)) })))
	}
	return []string{
		bytes(func(s backupSample) int { return int(s.stored) }),
		figures.Number(of(func(_ int, s backupSample) float64 { return s.took.Seconds() })) + " s",
		figures.Number(of(func(_ int, s backupSample) float64 { return s.puts.p50 })) + " ms",
		figures.Number(of(func(_ int, s backupSample) float64 { return s.puts.p99 })) + " ms",
		figures.Number(of(func(i int, s backupSample) float64 { return s.puts.p99 / before[i].puts.p99 })),
		bytes(func(s backupSample) int { return s.resident }),
		bytes(func(s backupSample) int { return s.heap }),
		bytes(func(s backupSample) int { return s.otherResident }),
	}
}

// backUp has the cluster make a backup, and returns its size. The setting backup_full_every decides its kind.
func backUp(ctx context.Context, ringd *stores.RingdCluster, kind, fullEvery string) (uint64, error) {
	if err := changeSettings(ctx, ringd, map[string]string{"backup_full_every": fullEvery}); err != nil {
		return 0, err
	}
	asked, err := ringdv1.NewBackupsClient(ringd.Client.Conn()).AskForBackup(ctx, new(ringdv1.AskForBackupRequest))
	if err != nil {
		return 0, err
	}
	for monitor := ringdv1.NewMonitorClient(ringd.Client.Conn()); ; pause(ctx, peaksEvery) {
		health, err := monitor.Health(ctx, new(ringdv1.HealthRequest))
		if err != nil {
			return 0, err
		}
		switch last := health.Backups.GetLast(); {
		case last.GetRun() >= asked.Run && last.Kind == kind:
			return last.SizeBytes, nil
		case last.GetRun() >= asked.Run:
			return 0, fmt.Errorf("the cluster has made a backup of the kind %q", last.Kind)
		case health.Backups.GetRuns() >= asked.Run && health.Backups.Runner == "":
			return 0, fmt.Errorf("the run has failed: %s", health.Backups.Error)
		}
	}
}

// beside measures puts at the steady rate, and memory, for as long as work takes. It fails if a put does.
func (c *backupsConfig) beside(ctx context.Context, ringd *stores.RingdCluster, generator *load.Generator, work func(context.Context) (stored uint64, _ error)) (s backupSample, _ error) {
	all, ctx := errgroup.WithContext(ctx)
	working, end := context.WithCancel(ctx)
	all.Go(func() (err error) {
		defer end()
		began := time.Now()
		s.stored, err = work(ctx)
		s.took = time.Since(began)
		return err
	})
	all.Go(func() error {
		report, err := generator.Run(working, load.Run{Mix: load.Mix{load.Put: 1}, Choice: load.Uniform, Workers: 256, Rate: c.rate, Duration: 2 * time.Hour})
		if s.puts = summary(report, 0); err == nil && s.puts.failed > 0 {
			err = fmt.Errorf("%d puts have failed: %s", s.puts.failed, s.puts.why)
		}
		return err
	})
	all.Go(func() error {
		for runner, other := ringd.Members[0], ringd.Members[1]; working.Err() == nil; pause(working, peaksEvery) {
			resident, errResident := memory.Resident(runner.Pid())
			otherResident, errOther := memory.Resident(other.Pid())
			heap, errHeap := process.Metric(ctx, runner.At.HTTP, "go_memstats_heap_inuse_bytes")
			if err := errors.Join(errResident, errOther, errHeap); err != nil {
				return err
			}
			s.resident, s.heap, s.otherResident = max(s.resident, resident), max(s.heap, int(heap)), max(s.otherResident, otherResident)
		}
		return nil
	})
	err := all.Wait()
	return s, err
}
