package capacity

import "math"

// sample is one weighted measurement. Its time is in seconds relative to now, and so is zero or
// negative.
type sample struct{ time, value, weight float64 }

// standardErrors is the significance threshold for growth: a fitted slope must be at least this
// many standard errors above zero.
const standardErrors = 3

// growth returns by how much the values grow per second, or 0 if the trend can't be told from
// noise. It fits a line to each run (unbroken series of samples) by weighted least squares. The
// lines share one slope but have separate intercepts, so a jump between runs is not growth.
func growth(runs [][]sample) float64 {
	var centered []sample
	for _, run := range runs {
		center := mean(run)
		for _, s := range run {
			centered = append(centered, sample{s.time - center.time, s.value - center.value, s.weight})
		}
	}
	var spread, covariance, weights, squaredWeights float64
	for _, s := range centered {
		spread += s.weight * s.time * s.time
		covariance += s.weight * s.time * s.value
		weights += s.weight
		squaredWeights += s.weight * s.weight
	}
	if spread == 0 || covariance <= 0 {
		return 0
	}
	slope := covariance / spread

	var noise, lagged, previous float64
	for _, s := range centered {
		residual := math.Sqrt(s.weight) * (s.value - slope*s.time)
		noise += residual * residual
		lagged += residual * previous
		previous = residual
	}
	if noise == 0 {
		return slope
	}
	// In a sawtooth or a cycle, adjacent residuals are correlated, so they count as fewer independent
	// samples.
	correlation := max(0, lagged/noise)
	independent := weights * weights / squaredWeights * (1 - correlation) / (1 + correlation)
	freedom := max(1, independent-float64(len(runs))-1)
	if slope < standardErrors*math.Sqrt(noise/spread/freedom) {
		return 0
	}
	return slope
}

// mean returns the weighted mean of times and values, with the sum of the weights.
func mean(all []sample) (m sample) {
	for _, s := range all {
		m.weight += s.weight
		// Updating incrementally keeps the mean of equal values exact.
		m.time += (s.time - m.time) * (s.weight / m.weight)
		m.value += (s.value - m.value) * (s.weight / m.weight)
	}
	return m
}
