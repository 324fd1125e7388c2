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
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/faultfs"
	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/liveness"
)

// Config describes a run.
type Config struct {
	// Ringd and Ringctl are the paths of the programs under test.
	Ringd, Ringctl string
	// OtherRingd, if it is set, is the path of the ringd that every second member runs.
	OtherRingd string
	// Dir gets a directory for the run, which stays only after a failure.
	Dir string
	// Network is the name of the network whose harness this process runs on. Without it, members
	// are on loopback, and are never cut off.
	Network string
	// Seed decides the types, the faults and the operations, as far as time allows.
	Seed uint64
	// Time is how long the run keeps starting new episodes.
	Time time.Duration
	// Faults limits the episodes to some faults.
	Faults []string
	// Favoured names actions that an operator picks more often than all others.
	Favoured []string
	// KeepGoing goes on after a failure.
	KeepGoing bool
}

// Validate returns an error if a user has asked for something impossible.
func (c Config) Validate() error {
	if c.Time <= 0 {
		return errors.New("the duration of the run has to be above 0")
	}
	for _, name := range c.Faults {
		if !slices.Contains(FaultNames(), name) {
			return fmt.Errorf("there is no fault %q: choose from %s", name, strings.Join(FaultNames(), ", "))
		}
	}
	for _, name := range c.Favoured {
		if !slices.Contains(ActionNames(), name) {
			return fmt.Errorf("there is no action %q: choose from %s", name, strings.Join(ActionNames(), ", "))
		}
	}
	return nil
}

// Run makes one run, adds what it finds to the report, and prints new failures to out. It returns
// an error if the run could not be made.
func Run(ctx context.Context, c Config, report *Report, out io.Writer) (err error) {
	var network *hosts.Network
	if c.Network != "" {
		network = hosts.Join(c.Network)
		defer func() { err = errors.Join(err, network.Close()) }()
	}
	r := &clusterRun{
		Config:   c,
		rng:      rand.New(rand.NewPCG(c.Seed, 0)),
		report:   report,
		out:      out,
		began:    time.Now(),
		noStrict: c.Seed%4 == 0,
		dir:      filepath.Join(c.Dir, fmt.Sprint("seed-", c.Seed)),
		ringctls: make(chan struct{}, ringctlsMax),
	}
	before := report.Failures()
	if err = r.play(ctx, network); err == nil && report.Failures() == before {
		return os.RemoveAll(r.dir)
	}
	fmt.Fprintf(out, "the logs of seed %d are in %s\n", c.Seed, r.dir)
	return err
}

// clusterRun is the state of a test run on one cluster. Only the goroutine of play changes its
// fields, and only while no writer works.
type clusterRun struct {
	Config
	out    io.Writer
	rng    *rand.Rand
	report *Report
	began  time.Time
	dir    string

	cluster  *cluster.Cluster
	members  []*member
	started  int // the number of members started, including removed ones
	replicas int
	// disks are the file systems of all members, if hasDisks says so.
	disks []*faultfs.FS
	// antiEntropy is the interval of automatic anti-entropy sessions.
	antiEntropy string
	// client is the Go client, which lives as long as the cluster.
	client *client.Client
	// ringctls has a token for each ringctl that runs.
	ringctls chan struct{}

	types []*bucketType
	// noStrict says that the cluster has no strict type. Feeds, locks and Redis each need one.
	// Members take more care of all keys once there is such a type, which can hide a fault.
	noStrict bool
	buckets  []*bucket
	// themes are the shuffled themes that were not used yet.
	themes []int
	// backups is the directory of the last backup.
	backups string
	// sketch is a HyperLogLog of importedElement, as an export writes it.
	sketch []byte
	// serial makes values and names unique.
	serial atomic.Int64

	// lastWrites is when the last phase has ended.
	lastWrites time.Duration
	// faultName is the name of the present episode's fault.
	faultName string
	// outages are the times of the faults. Single members need none, because only those that serve are asked.
	outages liveness.Outages
	// events are the faults and the changes of the cluster.
	events struct {
		sync.Mutex
		lines []traceLine
	}
}

func (r *clusterRun) now() time.Duration { return time.Since(r.began) }

func (r *clusterRun) next() int { return int(r.serial.Add(1)) }

// recordEvent adds an event to the traces of all keys.
func (r *clusterRun) recordEvent(format string, args ...any) {
	r.events.Lock()
	defer r.events.Unlock()
	r.events.lines = append(r.events.lines, traceLine{at: r.now(), text: "-- " + fmt.Sprintf(format, args...)})
}

func (r *clusterRun) play(ctx context.Context, network *hosts.Network) (err error) {
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.form(ctx, network); err != nil {
		return err
	}
	if err := r.createTypes(ctx); err != nil {
		return err
	}
	var deck []*fault
	var earlier []*bucket
	shouldContinue := func() bool { return r.now() < r.Time && (r.KeepGoing || r.report.Failures() == 0) }
	for n := 0; n == 0 || shouldContinue(); n++ {
		if len(deck) == 0 {
			if deck = r.shuffledFaults(network != nil); len(deck) == 0 {
				return errors.New("the selected faults need root")
			}
		}
		e := r.generateEpisode(deck[0])
		if err := e.play(ctx, earlier); err != nil {
			return fmt.Errorf("%s: %w", r.faultName, err)
		}
		deck, earlier = deck[1:], e.buckets
	}
	r.review(ctx)
	return ctx.Err()
}

// review reads all buckets of the run once more. Since they were written, they have been through
// later faults, moves and sweeps.
func (r *clusterRun) review(ctx context.Context) {
	sleep(ctx, r.lastWrites+expiredAfter-r.now())
	for buckets := range slices.Chunk(r.buckets, len(r.types)) {
		each(buckets, func(b *bucket) { b.read(ctx, readPlan{whole: true, listings: 1, gets: true}) })
	}
	for _, b := range r.buckets {
		for _, k := range b.keys {
			if k.atMostOnce && !k.Resolved() {
				r.report.countUnresolved()
			}
		}
	}
}

// each calls do for all items concurrently, and waits for the calls to return.
func each[T any](items []T, do func(T)) {
	var wg sync.WaitGroup
	for _, item := range items {
		wg.Go(func() { do(item) })
	}
	wg.Wait()
}

// together runs two functions concurrently, and waits for both.
func together(a, b func()) { each([]func(){a, b}, func(do func()) { do() }) }

// eachOrError is each for work that may fail.
func eachOrError[T any](items []T, do func(T) error) error {
	errs := make([]error, len(items))
	var wg sync.WaitGroup
	for i, item := range items {
		wg.Go(func() { errs[i] = do(item) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func pick[T any](rng *rand.Rand, items ...T) T { return items[rng.IntN(len(items))] }

func chance(rng *rand.Rand, percent int) bool { return rng.IntN(100) < percent }

// filter returns the items that match.
func filter[T any](items []T, fits func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !fits(item) })
}

// fork returns a source of randomness for another goroutine.
func fork(rng *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(rng.Uint64(), 0)) }

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// awaitTimeout is the timeout for conditions that must eventually hold.
const awaitTimeout = 90 * time.Second

// await calls ask until it succeeds.
func await(ctx context.Context, what string, ask func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	var last error
	for pause := 20 * time.Millisecond; ctx.Err() == nil; pause = min(2*pause, 250*time.Millisecond) {
		err := ask(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		sleep(ctx, pause)
	}
	return fmt.Errorf("waiting for %s: %w", what, errors.Join(last, ctx.Err()))
}

// isMixed reports whether some members may lack the features of this release.
func (c Config) isMixed() bool { return c.OtherRingd != "" }
