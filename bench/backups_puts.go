package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/load"
)

// Each turn of the job hourly has hourlyPuts puts, to hourlyKeys keys.
const hourlyKeys, hourlyPuts = 20_000, 10_000

// measureHourly compares the cost of puts in two clusters that take turns. One has no backup
// location, and the other is between two hourly backups.
func (r *backupsRun) measureHourly(ctx context.Context) error {
	off, on := r.newTrial("hourly-off", r.ringd), r.newTrial("hourly-on", r.ringd)
	requests := make(map[*backupTrial]*load.Generator)
	turns := []*backupTrial{off, on}
	for _, t := range turns {
		defer t.close()
		if err := t.startEmpty(ctx); err != nil {
			return err
		}
		generator, err := fill(ctx, t.running, hourlyKeys, smallValue)
		if err != nil {
			return err
		}
		requests[t] = generator
	}
	if err := errors.Join(off.restart(ctx), on.enableBackups(ctx)); err != nil {
		return err
	}
	if _, err := on.backUp(ctx, fullJob); err != nil {
		return err
	}
	if err := errors.Join(on.set(ctx, "backup_full_every", "24h"), on.set(ctx, "backup_every", "1h")); err != nil {
		return err
	}
	costs := make(map[*backupTrial][]float64)
	for range r.rounds {
		for _, t := range turns {
			s, err := measure(ctx, t.running.Pids(), requests[t], load.Run{
				Mix:     load.Mix{load.Put: 1},
				Choice:  load.Uniform,
				Workers: 256,
				Count:   hourlyPuts,
			})
			if err != nil {
				return err
			}
			if s.failed > 0 {
				return fmt.Errorf("%s: %d puts have failed: %s", t.name, s.failed, s.why)
			}
			costs[t] = append(costs[t], s.micros)
		}
		turns[0], turns[1] = turns[1], turns[0]
	}
	r.results.addHourly(costs[off], costs[on])
	return nil
}
