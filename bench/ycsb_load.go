package main

import (
	"context"
	"fmt"
	"time"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/load"
)

const (
	// ycsbLoadCalls is how many bulk inserts of a megabyte are in flight.
	ycsbLoadCalls = 8
	// ycsbCheckpointMegabytes bounds the logs on the disk during the load: MongoDB keeps all since its last checkpoint.
	ycsbCheckpointMegabytes = 250
)

// fill writes all records, in the order in which the store keeps them.
func (t *ycsbTrial) fill(ctx context.Context, store load.Store) error {
	if ringd, ok := t.cluster.(*stores.RingdCluster); ok {
		if t.config.isOrdered {
			if err := makeOrdered(ctx, ringd, ringd.Bucket(loadedBucket).Type()); err != nil {
				return err
			}
		}
		return fillInOrder(ctx, ringd, t.config.progress, loadedKeys(t.config.megabytes))
	}
	began := time.Now()
	for done := 0; done < t.config.megabytes; {
		step := min(ycsbCheckpointMegabytes, t.config.megabytes-done)
		err := forEach(ctx, step, ycsbLoadCalls, func(ctx context.Context, i int) error {
			return insertMegabyte(ctx, store.(stores.BulkStore), done+i)
		})
		if err != nil {
			return err
		}
		if err := t.checkpoint(ctx); err != nil {
			return err
		}
		done += step
		fmt.Fprintf(t.config.progress, "%s: loaded %d MB after %s\n", t.kind.Name, done, seconds(time.Since(began)))
	}
	return nil
}

// insertMegabyte writes the records of the megabyte with the given number.
func insertMegabyte(ctx context.Context, store stores.BulkStore, number int) error {
	items := make([]load.Item, keysPerMegabyte)
	for i := range items {
		key := load.Key(number*keysPerMegabyte + i)
		items[i] = load.Item{Key: key, Value: load.Value(key, loadedValueBytes)}
	}
	ctx, cancel := context.WithTimeout(ctx, stores.BulkWithin)
	defer cancel()
	return retry(ctx, func() error { return store.Insert(ctx, items) })
}
