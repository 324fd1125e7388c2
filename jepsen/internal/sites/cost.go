package sites

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// rounds is the number of pairs of measurements for each load. An extra pair comes first, to warm
// the members up.
const rounds = 9

// putCost is the cost of the puts of one measurement, in microseconds.
type putCost struct {
	// cpu is the CPU time of the site's members for a put, and farCPU that of the other site's.
	cpu, farCPU float64
	// latency is the median.
	latency float64
}

func runCost(ctx context.Context, w *linkedSites) error {
	// The other site applies every write too. If the sites shared CPUs, that would slow down only the
	// measurements with a link.
	const even, odd = "0-255:2", "1-255:2"
	w.cores = map[string]string{"near": even, "alone": even, "far": odd}
	near, far, err := w.foundPair(ctx)
	if err != nil {
		return err
	}
	founded, err := w.createSites(ctx, defaultSiteConfig("alone"))
	if err != nil {
		return err
	}
	alone := founded[0]
	if err := alone.createLastWriteWins(ctx); err != nil {
		return err
	}
	for _, l := range []loadConfig{{"256 callers", 256, 0}, {"8 callers", 8, 0}, steadyLoad} {
		turns := make(map[*site][]putCost)
		for round := range rounds + 1 {
			for i := range 2 {
				writer, reader := near, far
				if (round+i)%2 == 0 {
					writer, reader = alone, alone
				}
				t, err := w.measurePuts(ctx, l, writer, reader)
				if err != nil {
					return err
				}
				turns[writer] = append(turns[writer], t)
			}
		}
		with, without := turns[near][1:], turns[alone][1:]
		w.say("%s: CPU time %s", l.name, compare(with, without, func(t putCost) float64 { return t.cpu }))
		w.say("%s: the same at the other site %s", l.name, compare(with, without, func(t putCost) float64 {
			return t.farCPU
		}))
		w.say("%s: latency %s", l.name, compare(with, without, func(t putCost) float64 { return t.latency }))
	}
	return nil
}

// measurePuts measures puts at the writer. It waits until the reader has the keys, to include the cost
// of replication.
func (w *linkedSites) measurePuts(ctx context.Context, l loadConfig, writer, reader *site) (putCost, error) {
	var puts struct {
		sync.Mutex
		latencies []time.Duration
	}
	before, farBefore := writer.cpu(), reader.cpu()
	put := func(key string) error {
		began := time.Now()
		_, err := writer.bucket().Put(ctx, key, newValue())
		puts.Lock()
		defer puts.Unlock()
		puts.latencies = append(puts.latencies, time.Since(began))
		return err
	}
	err := l.apply(ctx, w.Time, func(int, time.Time) error { return put(fmt.Sprint("k", rand.IntN(w.Keys))) })
	if err != nil {
		return putCost{}, err
	}
	// These keys queue behind the measured keys, each in the log of its partition.
	last := numbered(fmt.Sprint("last", w.since()), 16)
	if err := inParallel(ctx, len(last), len(last), func(i int) error { return put(last[i]) }); err != nil {
		return putCost{}, err
	}
	time.Sleep(w.RoundTrip)
	if err := inParallel(ctx, 1, len(last), func(i int) error { return reader.awaitKey(ctx, last[i]) }); err != nil {
		return putCost{}, err
	}
	time.Sleep(w.RoundTrip) // for the acknowledgements
	each := func(d time.Duration) float64 { return float64(d.Microseconds()) / float64(len(puts.latencies)) }
	return putCost{
		each(writer.cpu() - before), each(reader.cpu() - farBefore),
		float64(quantile(puts.latencies, 0.5).Microseconds()),
	}, nil
}

// compare returns the medians of a figure, and the quartiles of its ratios within the rounds.
func compare(with, without []putCost, figure func(putCost) float64) string {
	var linked, alone, ratios []float64
	for i := range with {
		linked, alone = append(linked, figure(with[i])), append(alone, figure(without[i]))
		ratios = append(ratios, linked[i]/alone[i])
	}
	return fmt.Sprintf("%.0f µs with a link, %.0f µs without: %.2f times (%.2f to %.2f)",
		quantile(linked, 0.5), quantile(alone, 0.5), quantile(ratios, 0.5), quantile(ratios, 0.25),
		quantile(ratios, 0.75))
}
