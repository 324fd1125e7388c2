package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/client"
)

// quotaWriter writes at full speed, until it is refused or has written three times its quota.
type quotaWriter struct {
	name, keyPrefix          string
	valueBytes, batch, loops int
	// overwrites keeps the writer to keys that fill half of the quota.
	overwrites bool
}

var quotaWriters = []quotaWriter{
	{name: "quota-small", valueBytes: 200, batch: heavyBatch, loops: 4},
	{name: "quota-large", valueBytes: 1_000_000, batch: 1, loops: 16},
	{name: "quota-collection", keyPrefix: "one/", valueBytes: 1000, batch: heavyBatch, loops: 4},
	{name: "quota-overwrite", valueBytes: 100_000, batch: 1, loops: 16, overwrites: true},
}

func (c *tenantsConfig) measureQuotas(ctx context.Context, home string, results *figures.Table) error {
	for _, w := range quotaWriters {
		if !slices.Contains(c.only, w.name) {
			continue
		}
		err := c.withCluster(ctx, home, c.ringd, func(cluster tenantsCluster) error { return cluster.fill(ctx, w, results) })
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
	}
	return nil
}

func (c tenantsCluster) fill(ctx context.Context, w quotaWriter, results *figures.Table) error {
	quota := c.quotaMegabytes * 1e6
	if err := c.Ringctl(ctx, 0, "bucket-type", "update", heavyType, "--bytes-max", fmt.Sprint(quota)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	bucket := c.Client.BucketType(heavyType).Bucket("b")
	var keys, written, refused atomic.Int64
	var loops sync.WaitGroup
	began := time.Now()
	for range w.loops {
		loops.Go(func() {
			// One refusal is not enough to stop, because other members may still take writes.
			for inARow := 0; inARow < 20*w.batch && written.Load() < 3*quota && ctx.Err() == nil; {
				items := w.nextBatch(&keys, quota)
				for i, r := range bucket.BatchPut(ctx, items) {
					switch e, _ := errors.AsType[*client.Error](r.Err); {
					case r.Err == nil || (e != nil && e.MaybeApplied):
						inARow = 0
						written.Add(int64(len(items[i].Key) + w.valueBytes))
					case e != nil && e.Field == "quota":
						inARow++
						refused.Add(1)
					}
				}
			}
		})
	}
	loops.Wait()
	megabytes := float64(written.Load()) / 1e6
	row := []string{
		w.name, figures.Number(megabytes), fmt.Sprintf("%.1f%%", 100*megabytes/float64(c.quotaMegabytes)),
		figures.Number(megabytes / time.Since(began).Seconds()), fmt.Sprint(refused.Load() > 0),
	}
	fmt.Fprintln(c.progress, row)
	results.Add(row...)
	return ctx.Err()
}

func (w quotaWriter) nextBatch(keys *atomic.Int64, quota int64) (items []client.PutItem) {
	for value := range slices.Chunk(incompressible(w.batch*w.valueBytes), w.valueBytes) {
		n := keys.Add(1)
		if w.overwrites {
			n %= quota / 2 / int64(w.valueBytes)
		}
		items = append(items, client.PutItem{Key: fmt.Sprintf("%s%09d", w.keyPrefix, n), Value: value})
	}
	return items
}
