package onewriter

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// onceWindow is the shortest that ringd allows, so that counters are folded all the time.
const onceWindow = 10 * time.Second

// RunSites is Run for linked sites and their operator. It uses loopback only, and ignores Network and Faults.
func RunSites(ctx context.Context, c Config, report *Report, out io.Writer) error {
	r := newSitesRun(c, report, out)
	return r.finish(r.play(ctx))
}

func newSitesRun(c Config, report *Report, out io.Writer) *sitesRun {
	r := &sitesRun{
		Config: c, rng: rand.New(rand.NewPCG(c.Seed, 1)), report: report, out: out, began: time.Now(),
		dir: filepath.Join(c.Dir, fmt.Sprint("seed-", c.Seed)), earlierFailures: report.Failures(),
	}
	r.clusters = cluster.NewSites(cluster.Config{
		Program: c.Ringd,
		Ringctl: c.Ringctl,
		Data:    filepath.Join(r.dir, "data"),
		Logs:    filepath.Join(r.dir, "logs"),
		Args:    []string{"--memory", "512MiB"},
		Since:   r.now,
	})
	return r
}

func (r *sitesRun) hasFailed() bool { return r.report.Failures() > r.earlierFailures }

// isOver reports whether the run was interrupted, or has to stop after a failure.
func (r *sitesRun) isOver(ctx context.Context) bool {
	return ctx.Err() != nil || (!r.KeepGoing && r.hasFailed())
}

// finish removes the directory of a run that has passed. The error is the run's own.
func (r *sitesRun) finish(err error) error {
	if err == nil && !r.hasFailed() {
		return os.RemoveAll(r.dir)
	}
	fmt.Fprintf(r.out, "the logs of seed %d are in %s\n", r.Seed, r.dir)
	return err
}

// sitesRun is the state of a test run on one to three sites. The operator and the clients take
// turns. Within a turn, each key has a goroutine.
type sitesRun struct {
	Config
	out    io.Writer
	rng    *rand.Rand
	report *Report
	began  time.Time
	dir    string
	// earlierFailures is how many failures the report had when the run began.
	earlierFailures int

	clusters *cluster.Sites
	sites    []*site
	// shapes describes how the sites were founded.
	shapes []string
	pairs  []*sitePair
	types  []*sharedType
	// help is what ringctl says of its commands for sites. An earlier release lacks some.
	help string
	// hasBeenLongAway is set if a site was cut off until the tombstones were gone. A run has time for that once.
	hasBeenLongAway bool
	// events are the operator's actions, with ringd's answers.
	events struct {
		sync.Mutex
		all []traceEvent
	}
}

// traceEvent is a line in the traces of a type's keys, or of all keys if typ is nil.
type traceEvent struct {
	traceLine
	typ *sharedType
}

func (r *sitesRun) now() time.Duration { return time.Since(r.began) }

func (r *sitesRun) up() []*site { return filter(r.sites, (*site).isUp) }

func (r *sitesRun) play(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, r.close()) }()
	defer r.reportDeaths()
	if err := r.form(ctx); err != nil {
		return err
	}
	deck := weightedActions(r, actions, "links", "homes", "disks", "absence", "homes", "disks", "members")
	for r.now() < r.Time && !r.isOver(ctx) {
		a := pick(r.rng, deck...)
		switch err := a.do(r, ctx); {
		case errors.Is(err, errNotNow):
			continue
		case err != nil:
			return fmt.Errorf("%s: %w", a.name, err)
		}
		r.report.increment(r.report.Actions, a.name)
		for _, t := range r.types {
			t.silentAt.Store(nil)
		}
		// Half of the actions meet writes that are still in flight.
		r.write(ctx)
		if chance(r.rng, 50) {
			sleep(ctx, time.Duration(r.rng.IntN(4000))*time.Millisecond)
			r.pollStatus(ctx)
			r.review(ctx, 15, r.types, r.up()...)
		}
	}
	if r.isOver(ctx) {
		return ctx.Err()
	}
	return r.settle(ctx)
}

// form founds the sites, and shares the types of the first one with the others.
func (r *sitesRun) form(ctx context.Context) error {
	names := []string{"east", "west", "north"}[:pick(r.rng, 2, 3)]
	large := r.rng.IntN(len(names)) // the others have one member, to spare the machine
	for i, name := range names {
		shape := [2]int{1, 1}
		if i == large {
			shape = pick(r.rng, [2]int{1, 1}, [2]int{2, 1}, [2]int{3, 3})
		}
		r.addSite(name, shape[0], shape[1])
		for _, other := range r.sites[:i] {
			if err := r.addPair(r.sites[i], other); err != nil {
				return err
			}
		}
	}
	err := eachOrError(r.sites, func(s *site) error { return r.found(ctx, s) })
	if err != nil {
		return err
	}
	r.help, err = r.ctl(ctx, r.sites[0], "site", "--help")
	if err != nil {
		return err
	}
	first, others := r.sites[0], []bucketKind{set, gset, dataMap, register, flag, hll}
	r.rng.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	for _, k := range append([]bucketKind{plain, lww, strict, counter}, others[:2]...) {
		r.addType(k, first)
	}
	err = eachOrError(r.types, func(t *sharedType) error {
		return r.retryCommand(ctx, first,
			append([]string{"bucket-type", "create", t.String(), "--feed-retention", "1m"}, t.kind.flags()...)...)
	})
	if err != nil {
		return err
	}
	for _, p := range r.pairsOf(first) {
		if !r.link(ctx, p, r.types, "both") {
			return fmt.Errorf("%s and %s can't be linked", p.dialler, p.dialled)
		}
	}
	for range 6 {
		r.write(ctx)
	}
	return nil
}

// addType adds a type to those that clients write. The caller creates it.
func (r *sitesRun) addType(k bucketKind, home *site) {
	t := &sharedType{
		kind:  k,
		rng:   fork(r.rng),
		home:  home,
		term:  1,
		roles: map[*site]homeRole{home: {isHome: true, term: 1}},
	}
	t.addKey()
	r.types = append(r.types, t)
}

func (r *sitesRun) reportDeaths() {
	for _, death := range r.clusters.Died() {
		r.fail(nil, "a member ended", death)
	}
}

func (r *sitesRun) close() error {
	errs := []error{r.clusters.Close()}
	for _, p := range r.pairs {
		errs = append(errs, p.line.close())
	}
	return errors.Join(append(errs, os.RemoveAll(filepath.Join(r.dir, "data")))...)
}

// recordEvent adds an event to the traces of a type's keys, or of all keys for nil. The run's
// directory keeps all events in full.
func (r *sitesRun) recordEvent(t *sharedType, format string, args ...any) {
	r.events.Lock()
	defer r.events.Unlock()
	text := fmt.Sprintf(format, args...)
	r.events.all = append(r.events.all, traceEvent{traceLine{at: r.now(), text: fmt.Sprintf("-- %.260s", text)}, t})
	err := appendLine(filepath.Join(r.dir, "operator.txt"), fmt.Sprintf("%7.3f %s", r.now().Seconds(), text))
	if err != nil {
		fmt.Fprintln(r.out, "the event is not kept:", err)
	}
}

// failKey reports that a key is not as the ledger says, and retires it.
func (r *sitesRun) failKey(t *sharedType, k *sharedKey, title, text string) {
	k.hasFailed = true
	r.tell(t, k.trace[max(0, len(k.trace)-traceEventsMax):], title, fmt.Sprintf("key %s: %s", k.name, text))
}

// fail reports a failure that concerns no particular key.
func (r *sitesRun) fail(t *sharedType, title, text string) { r.tell(t, nil, title, text) }

// traceEventsMax bounds the events in a trace, and the lines of its key.
const traceEventsMax = 24

func (r *sitesRun) tell(t *sharedType, story []traceLine, title, text string) {
	r.events.Lock()
	events := filter(r.events.all, func(e traceEvent) bool { return e.typ == nil || e.typ == t || t == nil })
	r.events.Unlock()
	lines := append(slices.Clone(story), traceLine{at: r.now(), text: "WRONG: " + text})
	for _, e := range events[max(0, len(events)-traceEventsMax):] {
		lines = append(lines, e.traceLine)
	}
	if t != nil {
		title = fmt.Sprintf("%s: %s", t, title)
	}
	r.report.fail(r.out, r.dir, title, fmt.Sprintf("seed %d: %s", r.Seed, strings.Join(r.shapes, "; ")), lines)
}
