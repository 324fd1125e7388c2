package sites

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// One of probeEvery puts has a new key, which a client then waits for at the other site.
	probeEvery = 20
	// warmUp is the time of load before a measurement.
	warmUp = 2 * time.Second
)

func runDelay(ctx context.Context, w *linkedSites) error {
	near, far, err := w.foundPair(ctx)
	if err != nil {
		return err
	}
	var found struct {
		sync.Mutex
		puts, delays []time.Duration
	}
	keys := numbered("k", w.Keys)
	oneWay := w.RoundTrip / 2
	measuredFrom := time.Now().Add(warmUp)
	err = steadyLoad.apply(ctx, warmUp+w.Time, func(i int, due time.Time) error {
		key, isProbe := keys[i%len(keys)], i%probeEvery == 0 && due.After(measuredFrom)
		if isProbe {
			key = fmt.Sprint("probe", i)
		}
		if _, err := near.bucket().Put(ctx, key, newValue()); err != nil || !isProbe {
			return err
		}
		put := time.Since(due)
		time.Sleep(oneWay - put) // no earlier read can find the key
		err := far.awaitKey(ctx, key)
		found.Lock()
		defer found.Unlock()
		found.puts = append(found.puts, put)
		found.delays = append(found.delays, time.Since(due)-oneWay)
		return err
	})
	if err != nil {
		return err
	}
	if len(found.delays) == 0 {
		return errors.New("the time was too short for a probe")
	}
	w.say("%d probes among puts at %s, from the planned beginning of the put:", len(found.delays), steadyLoad.name)
	w.say("until it is acknowledged: %s", spread(found.puts))
	w.say("until a read at the other site has it, less the line's %v: %s", oneWay, spread(found.delays))
	return nil
}

func spread(times []time.Duration) string {
	ms := func(share float64) float64 { return quantile(times, share).Seconds() * 1000 }
	return fmt.Sprintf("p50 %.1f ms, p90 %.1f ms, p99 %.1f ms, at most %.1f ms", ms(0.5), ms(0.9), ms(0.99), ms(1))
}
