package reading

import (
	"math"
	"testing"
	"time"
)

func histogramOf(n int, seconds float64) Histogram {
	h := Histogram{Count: uint64(n), Sum: float64(n) * seconds}
	for i, bound := range Bounds {
		if seconds <= bound {
			h.UpTo[i] = h.Count
		}
	}
	return h
}

func TestHistogram(t *testing.T) {
	earlier := histogramOf(1000, 9)
	h := earlier.Plus(histogramOf(90, 0.002)).Plus(histogramOf(10, 0.7)).Since(earlier)
	for name, c := range map[string][2]float64{
		"mean":               {h.Mean(), 0.0718},
		"middle of a bucket": {h.Quantile(0.45), 0.00175},
		"p99":                {h.Quantile(0.99), 0.95},
		"above the bounds":   {earlier.Quantile(0.5), 5},
		"empty":              {Histogram{}.Quantile(0.5) + Histogram{}.Mean(), 0},
		"slow":               {float64(h.Above(500 * time.Millisecond)), 10},
	} {
		if math.Abs(c[0]-c[1]) > 1e-9 {
			t.Errorf("%s: got %v, want %v", name, c[0], c[1])
		}
	}
}
