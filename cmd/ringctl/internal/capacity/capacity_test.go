package capacity

import (
	"math"
	"math/rand/v2"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

type point = ringdv1.Point

// member returns a member with 4 cores and room for 100 GB that has run for some seconds. Shape changes the point at
// each time, which counts from the member's start.
func member(seconds float64, shape func(at float64, p *point)) *ringdv1.MemberReport {
	m := &ringdv1.MemberReport{Role: "storage", NowUnixMs: 1e12, Cores: 4, CacheLimitBytes: 6e8, DiskReserveBytes: 1e9}
	for at := 0.0; at < seconds; {
		p := &point{Seconds: 5, DataBytes: 1e9, CoresUsed: 0.1, CacheBytes: 1e8}
		if seconds-at > fineSpan {
			p.Seconds = coarse
		}
		at += p.Seconds
		p.UnixMs = m.NowUnixMs - int64(1000*(seconds-at))
		shape(at, p)
		p.DiskFreeBytes = 101e9 - p.DataBytes
		m.History, m.Present = append(m.History, p), p
	}
	return m
}

func flat(float64, *point) {}

func near(got, want float64) bool { return math.Abs(got-want) <= 0.03*want }

func TestForecasts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	disk := func(m MemberForecast) *Forecast { return m.Disk }
	cache := func(m MemberForecast) *Forecast { return m.Cache }
	cores := func(m MemberForecast) *Forecast { return m.Processor }
	linear := func(at float64, p *point) { p.DataBytes += 1e9 * at / day }
	sawtooth := func(at float64, p *point) { p.DataBytes += 5e8 * math.Mod(at-1, day/4) / (day / 4) }
	cycle := func(at float64) float64 { return (1 - math.Sin(2*math.Pi*at/day)) / 2 }
	move := func(at float64, p *point) {
		if at == day {
			p.MovedBytesPerSecond = 1e7
		}
		if at >= day {
			p.DataBytes += 10e9
		}
	}
	for _, c := range []struct {
		name     string
		seconds  float64
		shape    func(float64, *point)
		of       func(MemberForecast) *Forecast
		want     Outlook
		daysLeft float64
	}{
		{"flat", day, flat, disk, Steady, 0},
		{"noise", day, func(_ float64, p *point) { p.DataBytes += 1e7 * random.Float64() }, disk, Steady, 0},
		{"linear", day, linear, disk, Growing, 98},
		{"shrinking", day, func(at float64, p *point) { p.DataBytes -= at }, disk, Steady, 0},
		{"sawtooth", day, sawtooth, disk, Steady, 0},
		{"growing sawtooth", 7 * day, func(at float64, p *point) { linear(at, p); sawtooth(at, p) }, disk, Growing, 91.5},
		{"just restarted", 55, linear, disk, Unmeasured, 0},
		{"move", 2 * day, move, disk, Steady, 0},
		{"move and growth", 2 * day, func(at float64, p *point) { linear(at, p); move(at, p) }, disk, Growing, 87},
		{"in the reserve", day, func(_ float64, p *point) { p.DataBytes = 100.5e9 }, disk, Reached, 0},
		{"cache fills", day, func(at float64, p *point) { p.CacheBytes = 1e8 * at / day }, cache, Growing, 4},
		{"cache is full", day, func(_ float64, p *point) { p.CacheBytes = 4.8e8 }, cache, Reached, 0},
		{"cores grow", day, func(at float64, p *point) { p.CoresUsed = 0.7 * at / day }, cores, Growing, 3},
		{"daily cycle", 7 * day, func(at float64, p *point) { p.CoresUsed = 2 * cycle(at) }, cores, Steady, 0},
		{"peaks grow", 5 * day, func(at float64, p *point) { p.CoresUsed = 0.4 * math.Ceil(at/day) * cycle(at) }, cores, Growing, 2},
	} {
		f := c.of(Forecasts([]*ringdv1.MemberReport{member(c.seconds, c.shape)})[0])
		if f.Outlook != c.want || !near(f.SecondsLeft/day, c.daysLeft) || !near(f.MeasuredSeconds, c.seconds) {
			t.Errorf("%s: %+v, want %s with %v days left", c.name, f, c.want, c.daysLeft)
		}
	}
}

func TestSize(t *testing.T) {
	type members = []*ringdv1.MemberReport
	// After five idle minutes, each member takes 1,000 requests a second, which cost 1 ms each.
	busy := member(600, func(at float64, p *point) {
		if at > 300 {
			p.ReadsPerSecond, p.WritesPerSecond, p.CoresUsed = 500, 500, 1.1
		}
	})
	idle, small := member(600, flat), member(600, flat)
	small.Cores = 2
	large := &ringdv1.MemberReport{NowUnixMs: busy.NowUnixMs, Cores: 64, Present: busy.Present, History: busy.History}
	gateway := &ringdv1.MemberReport{Role: "gateway", NowUnixMs: busy.NowUnixMs, Cores: 1, History: busy.History}
	if f := Forecasts(members{gateway})[0]; f.Disk != nil || f.Cache != nil {
		t.Errorf("a gateway: %+v", f)
	}
	for _, c := range []struct {
		name    string
		members members
		load    Load
		want    int
		by      string
		unknown UnknownReason
	}{
		{"the present", members{busy, idle, idle}, Load{}, 3, "replicas", ""},
		{"requests", members{busy, busy, busy}, Load{RequestsPerSecond: 26_000}, 11, "processor", ""},
		{"data", members{busy, busy, busy}, Load{DataBytes: 1e12}, 44, "disk", ""},
		{"unequal", members{busy, busy, small}, Load{RequestsPerSecond: 25_000}, 21, "processor", ""},
		{"many cores", members{large, large, large}, Load{RequestsPerSecond: 105_000}, 11, "processor", ""},
		{"a gateway", members{busy, busy, busy, gateway}, Load{RequestsPerSecond: 26_000}, 9, "processor", ""},
		{"no load", members{idle, idle, idle}, Load{RequestsPerSecond: 1000}, 0, "", TooFewRequests},
		{"a restart", members{busy, busy, member(30, flat)}, Load{}, 0, "", TooShort},
	} {
		s := SizeFor(c.load, &ringdv1.OverviewResponse{Members: c.members}, 3)
		if s.Members != c.want || s.DecidedBy != c.by || s.Unknown != c.unknown {
			t.Errorf("%s: %+v, cost %+v", c.name, s, s.Cost)
		}
	}
	if s := SizeFor(Load{}, &ringdv1.OverviewResponse{Members: members{busy, busy, busy}}, 3); !near(s.Cost.CoreSeconds, 0.001) ||
		!near(s.Load.RequestsPerSecond, 3000) || !near(s.Load.DataBytes, 1e9) {
		t.Errorf("the present load: %+v, cost %+v", s, s.Cost)
	}
}
