package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/liveness"
)

const (
	// startWithin limits how long a fault may take to begin. The end of the run limits it, too.
	startWithin = time.Minute
	// HealWithin limits how long healing may take. Slots may be moving then, and need members that
	// other faults have claimed.
	HealWithin = 3 * time.Minute
)

// Log receives what the nemeses do. Several goroutines may use it.
type Log interface {
	// Begun and Healed get the fault with its times. Healed records it.
	Begun(f history.Fault)
	Healed(f history.Fault)
	// Skipped gets a fault that could not begin.
	Skipped(name string, why error)
	// Outage records a time in which requests may fail.
	Outage(o liveness.Outage)
}

// Run breaks the cluster by the nemeses' schedules until ctx ends. It returns when all faults are
// healed. Its errors are breaches, and faults that could not be healed.
func Run(
	ctx context.Context,
	c *cluster.Cluster,
	list []*Nemesis,
	seed uint64,
	total time.Duration,
	since func() time.Duration,
	log Log,
) error {
	errs := make([]error, len(list))
	var running sync.WaitGroup
	for i, n := range list {
		if AreHarmless(list) {
			n = n.requireStart(ctx)
		}
		running.Go(func() {
			if n.Slow {
				errs[i] = n.once(ctx, c, Step{For: total}, since, log)
				return
			}
			for _, s := range n.schedule(seed, total) {
				// The fault before this one may have taken long to heal.
				if !sleep(ctx, max(s.At-since(), calmMin)) || since() > total-tail {
					return
				}
				errs[i] = errors.Join(errs[i], n.once(ctx, c, s, since, log))
				if n.Once {
					return
				}
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

// plannedWithin is how long a planned operation may have been starting when the run ends.
const plannedWithin = 45 * time.Second

// requireStart wraps n for a run without faults. There, an operation may fail to start only
// because the run ends.
func (n *Nemesis) requireStart(run context.Context) *Nemesis {
	strict := *n
	strict.Start = func(ctx context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
		began := time.Now()
		a, err := n.Start(ctx, c, rng)
		isCutShort := run.Err() != nil && time.Since(began) < plannedWithin
		if err == nil || errors.Is(err, ErrNobody) || isCutShort {
			return a, err
		}
		return nil, &Breach{Text: fmt.Sprintf("it has failed without a fault: %v", err)}
	}
	return &strict
}

// once makes one fault and heals it.
func (n *Nemesis) once(ctx context.Context, c *cluster.Cluster, s Step, since func() time.Duration, log Log) error {
	rng := rand.New(rand.NewPCG(s.Seed, 0))
	began := since()
	starting, cancel := context.WithTimeout(ctx, startWithin)
	a, err := n.Start(starting, c, rng)
	cancel()
	// A start that has failed half way is a fault too.
	if !errors.Is(err, ErrNobody) && (err != nil || !n.Harmless) {
		defer func() { log.Outage(liveness.Outage{Begin: began, End: since()}) }()
	}
	if breach := (*Breach)(nil); errors.As(err, &breach) {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	if err != nil {
		log.Skipped(n.Name, err)
		return nil
	}
	a.Name = cmp.Or(a.Name, n.Name)
	a.Begin = began
	log.Begun(a.Fault)
	sleep(ctx, s.For)
	// It is healed even if the run was interrupted.
	healing, cancel := context.WithTimeout(context.WithoutCancel(ctx), HealWithin)
	defer cancel()
	err = a.Heal(healing)
	if err != nil {
		a.Detail += fmt.Sprintf("; not healed: %v", err)
		err = fmt.Errorf("%s of %v: %w", n.Name, a.Members, err)
	}
	a.End = since()
	log.Healed(a.Fault)
	for _, o := range a.Outages {
		log.Outage(o)
	}
	return err
}

// sleep waits for d. It returns false if ctx ends before that.
func sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
