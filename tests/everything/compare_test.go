//go:build nightly

package everything

import (
	"context"
	"errors"
	goflag "flag"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/internal/testing/wait"
)

var (
	beforeRevision = goflag.String("ringd.before", released.Last, `the commit that TestCompare takes as right, or "." for the working tree`)
	afterRevision  = goflag.String("ringd.after", workingTree, `the commit that TestCompare judges, or "." for the working tree`)
)

// TestCompare gives two clusters the same work, and fails if a count of the second has grown clearly.
func TestCompare(t *testing.T) {
	c := &comparison{t: t}
	t.Cleanup(c.report) // runs last, so that the members' logs don't bury the findings
	c.start(newSide(t, *beforeRevision), newSide(t, *afterRevision))
	c.runApplications("alone")
	c.restart()
	c.runApplications("after a restart")
	c.pause()
	c.runApplications("after a pause")
	c.setDelay(30 * time.Millisecond)
	c.runApplications("distant")
	// Beside a lasting user, turns are right on a busy machine. A single read never justifies them.
	wait.For(t, "the light user to be served", c.readAsNeighbour)
	c.runApplication("distant, after another's get", burstsApp)
	c.setDelay(0)
	stopNeighbour := c.startNeighbour()
	c.runApplications("beside a light user")
	stopNeighbour()
	c.cleanUp()
	c.observe("idle", 10*time.Second)
}

// comparison is two clusters that take each step at the same time. So both meet the same load of the machine, and their
// periodic work is counted for equally long.
type comparison struct {
	t     *testing.T
	sides [2]*side // before and after
	apps  []application
	// scraped has the sides' metrics at the end of the last step.
	scraped [2]metrics
	steps   int
	// findings describes the counts that have grown without a reason.
	findings []string
}

// start starts both clusters, for the applications that both can run.
func (c *comparison) start(before, after *side) {
	c.sides = [2]*side{before, after}
	for _, a := range applications {
		if a.since == "" || includes(before.commit, a.since) && includes(after.commit, a.since) {
			c.apps = append(c.apps, a)
		} else {
			c.t.Logf("left out, because one side lacks it: %s", a.name)
		}
	}
	before.start(c.apps)
	seed := strings.TrimSpace(string(before.pipe(nil, "site", "seed")))
	after.start(c.apps, "--hash-seed", seed)
	c.scrape()
}

// step runs work at both sides, and judges all that has been counted since the last step.
func (c *comparison) step(situation, subject string, work func(context.Context, *side, *tally)) {
	ctx, cancel := context.WithTimeout(c.t.Context(), proctest.Within)
	defer cancel()
	c.steps++
	tallies := [2]*tally{newTally(), newTally()}
	concurrently(len(c.sides), func(i int) { work(ctx, c.sides[i], tallies[i]) })
	from := c.scraped
	c.scrape()
	for i, t := range tallies {
		t.addMetrics(from[i], c.scraped[i])
	}
	c.judge(result{situation, subject, tallies[0], tallies[1]})
}

// storeMetricsLag is how old the store's metrics may be. Nothing shows when a member renews them.
const storeMetricsLag = 1100 * time.Millisecond

// scrape sets c.scraped to metrics that include all work so far.
func (c *comparison) scrape() {
	time.Sleep(storeMetricsLag)
	var errs [2]error
	concurrently(len(c.sides), func(i int) { c.scraped[i], errs[i] = c.sides[i].scrape(c.t.Context(), c.sides[i].web) })
	if err := errors.Join(errs[:]...); err != nil {
		c.t.Fatal(err)
	}
}

func (c *comparison) newJob(a application, s *side, t *tally) *job {
	return &job{place: &place{w: s.world, feature: a.feature}, tally: t, side: s, prefix: fmt.Sprint(c.steps, "-")}
}

func (c *comparison) runApplications(situation string) {
	for _, a := range c.apps {
		c.runApplication(situation, a)
	}
}

func (c *comparison) runApplication(situation string, a application) {
	c.step(situation, a.name, func(ctx context.Context, s *side, t *tally) { a.work(c.newJob(a, s, t), ctx) })
}

// restart stops and starts all members cleanly, one by one.
func (c *comparison) restart() {
	for i := range c.sides[0].Members {
		for _, s := range c.sides {
			s.Members[i].Stop()
			s.Members[i].Start()
			s.WaitServing()
		}
	}
	for _, s := range c.sides {
		s.connect()
		s.connectOtherClients()
	}
	c.scraped = [2]metrics{} // the members count from zero again
	c.repair("a restart")
}

// pause freezes the entry member for longer than a request's default timeout, while clients wait for it.
func (c *comparison) pause() {
	const length = 6 * time.Second
	waiting := []application{pipelineApp, cartsApp}
	for _, s := range c.sides {
		s.entry().Signal(syscall.SIGSTOP)
	}
	c.step("a pause", "waiting clients", func(ctx context.Context, s *side, t *tally) {
		t.ignore(costs...) // chance decides what a member misses
		var running sync.WaitGroup
		for _, a := range waiting {
			running.Go(func() { a.work(c.newJob(a, s, t), ctx) })
		}
		time.Sleep(length)
		t.addErrors(s.entry().Process.Signal(syscall.SIGCONT))
		running.Wait()
	})
	for _, s := range c.sides {
		s.WaitServing()
	}
	c.repair("a pause")
}

// repair brings the members what they have missed, so that this counts for no later step.
func (c *comparison) repair(situation string) {
	c.step(situation, "members", func(ctx context.Context, s *side, t *tally) {
		t.ignore(costs...) // chance decides what a member misses
		ctl := s.release.ctl(s.Cluster)
		t.addErrors(wait.Poll(ctx, askEvery, func() error { return ctl.Run(ctx, "repair").Err }))
	})
}

// readAsNeighbour has a second user read one key at each member.
func (c *comparison) readAsNeighbour(ctx context.Context) (failed error) {
	for _, s := range c.sides {
		for _, m := range s.Members {
			get := webRequest{url: "https://" + m.At.HTTP + "/v1/buckets/" + usersBucket + "/keys/" + kept}
			_, err := get.send(ctx, s.neighbour)
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

// startNeighbour calls readAsNeighbour once a second.
func (c *comparison) startNeighbour() (stop func()) {
	wait.For(c.t, "the light user to be served", c.readAsNeighbour)
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
			_ = c.readAsNeighbour(ctx) // the members count their refusals
		}
	})
	c.t.Cleanup(running.Wait)
	return cancel
}

// setDelay sets the time that bytes take from one member to another.
func (c *comparison) setDelay(d time.Duration) {
	for _, s := range c.sides {
		s.proxy.delay.Store(int64(d))
	}
}

// cleanUp brings forward what members do hours after the work: with anti-entropy, they remove tombstones and what
// they remember for retries.
func (c *comparison) cleanUp() {
	c.set("once_window", "10s")
	c.set("anti_entropy_every", "2s")
	c.observe("cleaning up", 30*time.Second)
	c.set("anti_entropy_every", "1m")
}

func (c *comparison) set(setting, value string) {
	for _, s := range c.sides {
		s.agree("settings", "set", setting, value)
	}
}

// observe counts what the members do without clients.
func (c *comparison) observe(situation string, period time.Duration) {
	c.step(situation, "members", func(context.Context, *side, *tally) { time.Sleep(period) })
}
