package data

import (
	"cmp"
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage"
)

const (
	// typeSizesEvery is the least time between two estimates of the bucket types' sizes.
	typeSizesEvery = 30 * time.Second
	// typeSizesPauseFactor keeps these estimates below 0.2% of one core.
	typeSizesPauseFactor = 500
)

// WatchTypeSizes estimates how much each bucket type takes in the store, whenever the store has
// changed, until ctx ends. The pauses between estimates are multiplied by intervalScale.
func (d *Store) WatchTypeSizes(ctx context.Context, intervalScale float64) {
	var estimated storeVersion
	pause := typeSizesEvery
	for clock.Sleep(ctx, time.Duration(float64(pause)*intervalScale)) {
		began := clock.Now()
		if version := d.version(); version != estimated {
			estimated = version
			if err := d.estimateTypeSizes(ctx); err != nil && ctx.Err() == nil {
				event.UsageUnmeasured.Report(d.config.Logger, "error", err)
			}
		}
		pause = max(typeSizesEvery, typeSizesPauseFactor*time.Since(began))
	}
}

func (d *Store) estimateTypeSizes(ctx context.Context) error {
	clusterState := d.config.Node.State()
	sizes := make(map[string]int64)
	for name := range clusterState.BucketTypes {
		for p := range uint32(clusterState.Ring.Partitions()) {
			for _, r := range storage.TypeRanges(p, []byte(name)) {
				d.config.Yielder.Yield()
				bytes, err := d.engine.MeasureBytes(r.Lower, r.Upper)
				if err := cmp.Or(err, ctx.Err()); err != nil {
					return err
				}
				sizes[name] += bytes
			}
		}
	}
	d.typeSizes.Store(&sizes)
	return nil
}

// TypeSizes returns the last estimate, in bytes by bucket type, or nil. The caller must not change it.
func (d *Store) TypeSizes() map[string]int64 {
	if sizes := d.typeSizes.Load(); sizes != nil {
		return *sizes
	}
	return nil
}
