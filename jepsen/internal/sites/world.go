package sites

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/slowlink"
)

// linkedSites has the sites of a run, and the connections between them. Only the scenario's goroutine changes it.
type linkedSites struct {
	Config
	network   *hosts.Network
	out       io.Writer
	began     time.Time
	hasFailed atomic.Bool

	// cores has, by the name of a site, the only processors that its members may use, as a list for taskset.
	cores map[string]string

	clusters *cluster.Sites
	sites    []*site // also those that were wiped
	// isolated is the site that is isolated from all others, or nil.
	isolated *site
	cuts     []*hosts.Fault
}

func (w *linkedSites) since() time.Duration { return time.Since(w.began) }

func (w *linkedSites) say(format string, args ...any) {
	fmt.Fprintf(w.out, "%6.1f s  %s\n", w.since().Seconds(), fmt.Sprintf(format, args...))
}

// fail reports a broken promise. The run goes on.
func (w *linkedSites) fail(format string, args ...any) {
	w.hasFailed.Store(true)
	w.say("WRONG: "+format, args...)
}

// place puts a new host at a site: far from the other sites, and on its side of the network partition.
func (w *linkedSites) place(s *site, h *hosts.Host) error {
	s.hosts = append(s.hosts, h)
	for _, other := range w.sites {
		if other == s {
			continue
		}
		pairs := hosts.Between([]*hosts.Host{h}, other.hosts)
		if _, err := w.network.Slow(pairs, slowlink.Shape{Delay: w.RoundTrip / 2}); err != nil {
			return err
		}
		if w.isolated == s || w.isolated == other {
			if err := w.cut(pairs); err != nil {
				return err
			}
		}
	}
	return nil
}

// cutOff drops all packets between s and the other sites, until heal.
func (w *linkedSites) cutOff(s *site) error {
	w.say("%s is cut off", s.Name)
	w.isolated = s
	var pairs []hosts.Pair
	for _, other := range w.sites {
		if other != s {
			pairs = append(pairs, hosts.Between(s.hosts, other.hosts)...)
		}
	}
	return w.cut(pairs)
}

func (w *linkedSites) cut(pairs []hosts.Pair) error {
	fault, err := w.network.Cut(pairs)
	if err == nil {
		w.cuts = append(w.cuts, fault)
	}
	return err
}

func (w *linkedSites) heal() (err error) {
	w.say("%s is back", w.isolated.Name)
	for _, fault := range w.cuts {
		err = errors.Join(err, fault.Heal())
	}
	w.isolated = nil
	w.cuts = nil
	return err
}

func (w *linkedSites) close() error {
	for _, death := range w.clusters.Died() {
		w.fail("%s", death)
	}
	return errors.Join(w.clusters.Close(), w.network.Close())
}

// scenarioStep is a part of a scenario.
type scenarioStep func(context.Context) error

// inOrder runs steps until one fails.
func inOrder(ctx context.Context, steps ...scenarioStep) error {
	for _, s := range steps {
		if err := s(ctx); err != nil {
			return err
		}
	}
	return nil
}

// inParallel calls do for each number below n, from the given number of goroutines, until a call fails.
func inParallel(ctx context.Context, workers, n int, do func(i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				if err := do(i); err != nil {
					cancel(err)
				}
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return ctx.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// await repeats ask until it succeeds, for the given time at most. It pauses for longer than each
// attempt has taken, so that costly attempts leave the machine to the members.
func await(ctx context.Context, what string, within time.Duration, ask scenarioStep) error {
	for deadline := time.Now().Add(within); ; {
		began := time.Now()
		err := ask(ctx)
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) || pause(ctx, 250*time.Millisecond+time.Since(began)) != nil {
			return fmt.Errorf("waiting for %s: %w", what, err)
		}
	}
}
