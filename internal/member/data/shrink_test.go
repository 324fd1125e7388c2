package data

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/ringd/ringd/storage/pebblestore"
)

func TestShrinker(t *testing.T) {
	for _, test := range []struct {
		name                   string
		reaped                 int64
		storeBytes, loggedEach uint64
		shrinkings             int
		reclaimsValues         bool
	}{
		{"most keys are deleted", 100_000, 50 << 20, 1000, 1, true},
		{"few keys are deleted", 100, 1 << 20, 0, 0, true},
		{"the store is large", 100_000, 100 << 30, 0, 0, true},
		{"the store is busy", 100_000, 50 << 20, 20 << 20, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 10*shrinkEvery)
			defer cancel()
			store, shrinkings := pebblestore.Metrics{DataBytes: test.storeBytes}, 0
			reclaimsValues := false
			(&shrinker{
				reaped:        func() int64 { return test.reaped },
				metrics:       func() pebblestore.Metrics { store.WALBytes += test.loggedEach; return store },
				shrink:        func(context.Context) error { shrinkings++; return nil },
				reclaimValues: func(context.Context) error { reclaimsValues = true; return nil },
			}).run(ctx)
			equal(t, test.name, shrinkings, test.shrinkings)
			equal(t, test.name+": large values", reclaimsValues, test.reclaimsValues)
		})
	}
}
