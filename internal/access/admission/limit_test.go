package admission

import (
	"slices"
	"testing"
	"time"
)

// The limit follows the delay in bounded steps. It falls only if enough requests were in progress to cause the delay.
func TestLimitFollowsDelay(t *testing.T) {
	c := DefaultConfig()
	c.LimitMin, c.LimitMax = 10, 100
	g := NewGate[int](c)
	for _, step := range []struct {
		what  string
		peak  int
		delay time.Duration
		want  int
	}{
		{"too few requests to cause the delay", 9, time.Second, 100},
		{"falls in proportion", 100, c.DelayMax * 5 / 4, 80},
		{"falls from the peak, by a bounded step", 41, time.Second, 28},
		{"an unused limit does not rise", 27, 0, 28},
		{"stays at or above LimitMin", 10, time.Second, 10},
		{"rises by at least one", 10, c.DelayMax, 11},
		{"rises in proportion", 11, c.DelayMax * 4 / 5, 14},
		{"rises by a bounded step", 14, 1, 29},
		{"rises without a delay", 29, 0, 59},
		{"stays at or below LimitMax", 59, 0, 100},
	} {
		for _, burst := range []int{step.peak, 1} {
			for i := range burst {
				g.Arrive(start, small(Class(i)%Classes), i)
			}
			for i := range burst {
				g.Leave(Class(i)%Classes, 0)
			}
		}
		g.Measure(step.delay)
		if got := g.Load().Limit; got != step.want {
			t.Fatalf("%s: the limit is %d, want %d", step.what, got, step.want)
		}
	}
	for i := range 100 {
		g.Arrive(start, small(Read), i)
	}
	for _, want := range []int{80, 64} {
		g.Measure(c.DelayMax * 5 / 4)
		if got := g.Load().Limit; got != want {
			t.Errorf("with requests that keep running, the limit is %d, want %d", got, want)
		}
	}
}

// Work that is counted with Hold takes up the limit too. Each class has its own bounded queue, and no new request
// overtakes that queue.
func TestHeldWorkAndQueues(t *testing.T) {
	g := NewGate[int](testConfig())
	check := func(idle, full bool) {
		t.Helper()
		if l := g.Load(); l.Idle() != idle || l.Full() != full {
			t.Errorf("%+v: idle %t, full %t", l, l.Idle(), l.Full())
		}
	}
	arrive := func(c Class, verdicts ...Verdict) {
		t.Helper()
		for i, want := range verdicts {
			if got := g.Arrive(start, small(c), i); got != want {
				t.Errorf("%v %d: %v, want %v", c, i, got, want)
			}
		}
	}
	check(true, false)
	g.Hold(Write, 0)
	check(false, false)
	g.Hold(Write, 0)
	check(false, true)
	arrive(Read, Waits, Waits, Waits, Waits, RefusedFull)
	arrive(Write, Waits)
	g.Leave(Write, 0)
	g.Leave(Write, 0)
	arrive(Write, Waits)
	check(false, true)
	if got, want := g.Load(), (Load{Limit: 2, Waiting: [Classes]int{4, 2}}); got != want {
		t.Errorf("the load is %+v, want %+v", got, want)
	}
	want := []Decision[int]{{0, Read, Begins, time.Millisecond}, {0, Write, Begins, time.Millisecond}}
	if got := decisions(g, at(time.Millisecond)); !slices.Equal(got, want) {
		t.Errorf("the decisions are %+v, want %+v", got, want)
	}
	// A request that began after waiting does not end the overload, so the others may only wait for WaitBusy.
	if got := decisions(g, at(testConfig().WaitBusy+1)); len(got) != 4 {
		t.Errorf("refused %+v, want all four", got)
	}
	if got, want := g.RetryAfter(), testConfig().RetryMin*7/2; got != want {
		t.Errorf("after 2 of 7 requests began, the retry time is %v, want %v", got, want)
	}
}

// The retry time follows the recent share of refusals, up to RetryMax. A long pause resets it.
func TestRetryAfterOfRate(t *testing.T) {
	c := DefaultConfig()
	r := NewRateLimiter(4, c)
	for _, step := range []struct {
		at       time.Duration
		requests int
		want     time.Duration
	}{{0, 4, c.RetryMin}, {0, 8, 3 * c.RetryMin}, {halfLife, 2, 2 * c.RetryMin}, {halfLife, 1000, c.RetryMax}, {time.Hour, 4, c.RetryMin}} {
		for range step.requests {
			r.Take(at(step.at), 1)
		}
		if got := r.RetryAfter(); (got-step.want).Abs() > c.RetryMin/4 || r.PerSecond() != 4 {
			t.Errorf("%+v: retry after %v at a rate of %d", step, got, r.PerSecond())
		}
	}
}

func TestOnlyALastingLongDelayTakesTheLimitBelowLimitMin(t *testing.T) {
	c := DefaultConfig()
	g := NewGate[int](c)
	for range c.LimitMin {
		g.Hold(Write, 0)
	}
	for _, step := range []struct {
		delay       time.Duration
		times, want int
	}{
		{c.SlowDelayMax, 200, c.LimitMin},
		{time.Second, 1, c.LimitMin - 1},
		{time.Second, 200, c.SlowLimitMin},
		{c.SlowDelayMax, 200, c.LimitMin},
	} {
		for range step.times {
			g.Measure(step.delay)
		}
		if got := g.Load().Limit; got != step.want {
			t.Errorf("after %d delays of %v, the limit is %d, want %d", step.times, step.delay, got, step.want)
		}
	}
}

func TestJobLimitAppliesOnlyWhileWorkIsDelayed(t *testing.T) {
	c := DefaultConfig()
	g := NewGate[int](c)
	g.Measure(2 * c.DelayMax)
	if got := g.JobLimit(); got != c.LimitMax {
		t.Errorf("after a delay that no request has caused, the limit for jobs is %d, want %d", got, c.LimitMax)
	}
	for i := range c.LimitMin {
		g.Arrive(start, small(Read), i)
	}
	g.Measure(2 * c.DelayMax)
	if got := g.JobLimit(); got > c.LimitMin || got < c.LimitMin/2 {
		t.Errorf("after one delay, the limit for jobs is %d, want a little less than %d", got, c.LimitMin)
	}
	for range 10 {
		g.Measure(2 * c.DelayMax)
	}
	if got := g.JobLimit(); got != c.SlowLimitMin {
		t.Errorf("with a lasting delay, the limit for jobs is %d, want %d", got, c.SlowLimitMin)
	}
	for range c.LimitMin {
		g.Leave(Read, 0)
	}
	for range 10 {
		g.Measure(0)
	}
	if got := g.JobLimit(); got != c.LimitMax {
		t.Errorf("without a delay or requests, the limit for jobs is %d, want %d", got, c.LimitMax)
	}
}

// The gate's limit stays low after an overload, while the limit for jobs recovers.
func TestJobLimitIsAtMostTheLimitWhileWorkIsDelayed(t *testing.T) {
	c := DefaultConfig()
	g := NewGate[int](c)
	for i := range c.LimitMin {
		g.Arrive(start, small(Read), i)
	}
	g.Measure(2 * c.DelayMax)
	for range c.LimitMin {
		g.Leave(Read, 0)
	}
	for range 10 {
		g.Measure(0)
	}
	g.Measure(2 * c.DelayMax)
	if got, limit := g.JobLimit(), g.Load().Limit; got > limit {
		t.Errorf("the limit for jobs is %d, above the gate's limit of %d", got, limit)
	}
}

func TestJobLimitFallsOnlyAsFarAsTheMemberIsSlow(t *testing.T) {
	c := DefaultConfig()
	for perSecond, want := range map[int]int{50: c.SlowLimitMin, 400: 80, 10_000: c.LimitMin} {
		g := NewGate[int](c)
		for i := range perSecond {
			g.Arrive(start, small(Read), i)
			g.Leave(Read, 0)
		}
		for i := range c.LimitMin {
			g.Arrive(start.Add(time.Second), small(Read), i)
		}
		for range 20 {
			g.Measure(2 * c.DelayMax)
		}
		if got := g.JobLimit(); got != want {
			t.Errorf("at %d requests a second, the limit for jobs is %d, want %d", perSecond, got, want)
		}
	}
}
