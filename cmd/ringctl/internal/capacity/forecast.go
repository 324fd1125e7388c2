// Package capacity estimates from the members' histories how long their resources will last, and
// how many members a load needs. It does no I/O and reads no clock. It reports missing measurements
// as such, and never guesses.
package capacity

import (
	"math"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

const (
	// Utilization is the fraction of CPU and disk capacity that estimates treat as usable. The rest is
	// headroom for bursts, repair and compactions.
	Utilization = 0.7
	// coresMax is the most cores that estimates count for one member. Around that number, a single
	// goroutine becomes the bottleneck, such as the one that reads from a peer.
	coresMax = 16
	// recordsShare is the share of the cache's limit that holds records. The rest is their index.
	recordsShare = 5.0 / 6
	// cacheFull is the fraction of its capacity at which the cache counts as full. The cache evicts
	// whole chunks, so it is never completely full.
	cacheFull = 0.9
	// peakGrowthMin is the fraction by which daily peaks must rise to count as growth. There are too
	// few peaks to estimate their noise.
	peakGrowthMin = 0.1
)

// Outlook classifies a Forecast, for example as steady or growing.
type Outlook string

// The values of Outlook.
const (
	Unmeasured Outlook = "unmeasured" // less than a minute of history, not counting rebalancing
	Steady     Outlook = "steady"     // any growth is within the noise
	Growing    Outlook = "growing"
	Reached    Outlook = "reached" // the limit is reached already
)

// Forecast says how long a resource will last. Its amounts are bytes, or cores for the processor.
type Forecast struct {
	Outlook      Outlook `json:"outlook"`
	Used         float64 `json:"used"`
	Limit        float64 `json:"limit"`
	GrowthPerDay float64 `json:"growth_per_day"`
	// SecondsLeft is only set if the outlook is Growing.
	SecondsLeft     float64 `json:"seconds_left,omitempty"`
	MeasuredSeconds float64 `json:"measured_seconds"`
	// DailyPeaks means that Used and the growth are those of each day's busiest five minutes.
	DailyPeaks bool `json:"daily_peaks,omitempty"`
}

// MemberForecast has the forecasts for one member. A gateway has no Disk and no Cache.
type MemberForecast struct {
	Name      string    `json:"name"`
	Disk      *Forecast `json:"disk,omitempty"`
	Cache     *Forecast `json:"cache,omitempty"`
	Processor *Forecast `json:"processor"`
}

// Forecasts returns the forecasts for each member.
func Forecasts(members []*ringdv1.MemberReport) []MemberForecast {
	moves := movesOf(members)
	out := make([]MemberForecast, len(members))
	for i, m := range members {
		out[i] = MemberForecast{Name: m.GetName(), Processor: processor(m, moves)}
		if !stores(m) {
			continue
		}
		runs, seconds := runsOf(m, moves, (*ringdv1.Point).GetDataBytes)
		out[i].Disk = forecast(m.GetPresent().GetDataBytes(), diskCapacity(m), growth(runs), seconds)

		runs, seconds = runsOf(m, moves, (*ringdv1.Point).GetCacheBytes)
		cache := forecast(m.GetPresent().GetCacheBytes(),
			recordsShare*float64(m.GetCacheLimitBytes()), growth(runs), seconds)
		if cache.Used >= cacheFull*cache.Limit {
			cache.Outlook = Reached
			cache.SecondsLeft = 0
		}
		out[i].Cache = cache
	}
	return out
}

func stores(m *ringdv1.MemberReport) bool { return m.GetRole() != "gateway" }

func usableCores(m *ringdv1.MemberReport) float64 { return float64(min(m.GetCores(), coresMax)) }

// diskCapacity returns the total bytes that member m can store: its current data plus its free disk
// space, minus its reserve.
func diskCapacity(m *ringdv1.MemberReport) float64 {
	return max(0, m.GetPresent().GetDataBytes()+m.GetPresent().GetDiskFreeBytes()-float64(m.GetDiskReserveBytes()))
}

func forecast(used, limit, perSecond, measured float64) *Forecast {
	f := &Forecast{Used: used, Limit: limit, MeasuredSeconds: measured}
	if measured >= measuredMin {
		f.GrowthPerDay = perSecond * day
	}
	switch {
	case used >= limit:
		f.Outlook = Reached
	case measured < measuredMin:
		f.Outlook = Unmeasured
	case perSecond == 0:
		f.Outlook = Steady
	default:
		f.Outlook = Growing
		f.SecondsLeft = (limit - used) / perSecond
	}
	return f
}

func processor(m *ringdv1.MemberReport, moves []timeRange) *Forecast {
	limit := Utilization * usableCores(m)
	runs, seconds := runsOf(m, moves, (*ringdv1.Point).GetCoresUsed)
	peaks := dailyPeaks(m, moves)
	if len(peaks) < 2 {
		_, used, known := average(m, timeRange{-measuredMin, 0})
		if !known {
			used = m.GetPresent().GetCoresUsed()
		}
		return forecast(used, limit, growth(runs), seconds)
	}
	first, last := peaks[0], peaks[len(peaks)-1]
	perSecond := growth([][]sample{peaks})
	if perSecond*(last.time-first.time) < peakGrowthMin*mean(peaks).value {
		perSecond = 0
	}
	f := forecast(last.value, limit, perSecond, seconds)
	f.DailyPeaks = true
	return f
}

// dailyPeaks returns the cores used in the busiest five minutes of each whole day before now, the oldest first.
func dailyPeaks(m *ringdv1.MemberReport, moves []timeRange) (peaks []sample) {
	days := math.Floor((coarse - oldest(m)) / day)
	for end := 0.0; end > -days*day; end -= day {
		peak := sample{time: end}
		for to := end; to > end-day; to -= coarse {
			during := timeRange{to - coarse, to}
			if _, cores, known := average(m, during); known && !during.touches(moves) {
				peak.value = max(peak.value, cores)
				peak.weight = 1
			}
		}
		if peak.weight > 0 {
			peaks = append(peaks, peak)
		}
	}
	slices.Reverse(peaks)
	return peaks
}
