package everything

import (
	"context"
	"errors"
	goflag "flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/internal/testing/wait"
)

var upgradeWriters = goflag.Int("ringd.upgrade-writers", 1, "how many writers of each kind of bucket run during the upgrade under load")

const (
	// writeEvery is the least time from one write of a writer to its next, which keeps the test cheap.
	writeEvery = 20 * time.Millisecond
	// writesOfStage is how many writes each writer makes at least while a member is away, and after it is back.
	writesOfStage = 15
)

// upgradeUnderLoad upgrades three members of the last release and takes them back, as docs/upgrading.md says. One client
// reads and writes all the time. No request may fail, and no acknowledged write may be lost.
func upgradeUnderLoad(t *testing.T, programs programs) {
	last, present := programs.of(t, released.Last).program("shop"), programs.present.program("shop")
	c := proctest.StartPartitioned(t, 3, 8,
		proctest.Program(last), proctest.Host(proctest.RandomHost()), proctest.Args("--memory", "512MiB"), proctest.TLS(proctest.NewCA(t)))
	load := beginLoad(t, c)
	load.goesOn(t, "before the upgrade")
	replace := func(m *proctest.Process, program string) {
		if slices.ContainsFunc(c.Members, func(other *proctest.Process) bool { return other.Program == present }) {
			wait.For(t, "the permission to stop "+m.Name, func(context.Context) error {
				return c.Ctl().Run(t.Context(), "ok-to-stop", m.Name).Err
			})
		}
		m.Stop()
		load.goesOn(t, "while "+m.Name+" is away")
		startAs(m, program)
		c.WaitServing()
		wait.For(t, "a repair", func(context.Context) error { return c.Ctl().Run(t.Context(), "repair").Err })
		load.goesOn(t, "after "+m.Name+" is back")
	}
	// Until the last member is upgraded, going back needs no preparation.
	replace(c.Members[0], present)
	replace(c.Members[0], last)
	for _, m := range c.Members {
		replace(m, present)
	}
	load.stop()
	load.checkAll(t, "after the upgrade")
	load.start(t)
	for _, m := range c.Members {
		replace(m, last)
	}
	load.stop()
	// The check fails if it finds an entry missing.
	c.Ctl().Must(t, "repair", "verify")
	load.checkAll(t, "after going back")
	writes, slowest := int64(0), time.Duration(0)
	for _, w := range load.writers {
		writes, slowest = writes+w.writes.Load(), max(slowest, w.slowest)
	}
	t.Logf("%d writes; the slowest read and write took %v together", writes, slowest)
}

// startAs starts a stopped member with this program, at the ports that it had.
func startAs(m *proctest.Process, program string, args ...string) {
	m.Program = program
	m.Start(append(args, "--listen", m.At.GRPC, "--gossip", m.At.Gossip, "--http", m.At.HTTP)...)
}

// steadyLoad is the writers of an upgrade.
type steadyLoad struct {
	writers []*writer
	// stop returns when the requests that are in progress have ended. It cancels none of them.
	stop func()
}

// beginLoad starts writers of an ordinary and a strict bucket. A writer fails the test at its first error.
func beginLoad(t *testing.T, c *proctest.Cluster) *steadyLoad {
	const strictType = "agreed"
	proctest.MustChange(t, codes.FailedPrecondition, func(ctx context.Context) (any, error) {
		return proctest.Admin(t, c.Members[0]).CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: strictType, Strict: true}})
	})
	for _, m := range c.Members {
		admin := proctest.Admin(t, m)
		wait.For(t, m.Name+" to know the strict type", func(ctx context.Context) error {
			_, err := admin.DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: strictType})
			return err
		})
	}
	load, shared := new(steadyLoad), c.Client()
	for i := range *upgradeWriters {
		load.writers = append(load.writers,
			&writer{name: fmt.Sprint("ordinary-", i), bucket: shared.Bucket("load")},
			&writer{name: fmt.Sprint("strict-", i), bucket: shared.BucketType(strictType).Bucket("load"), isStrict: true})
	}
	load.start(t)
	return load
}

// start runs the writers until the next stop.
func (l *steadyLoad) start(t *testing.T) {
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	l.stop = func() { cancel(); running.Wait() }
	t.Cleanup(l.stop)
	for _, w := range l.writers {
		running.Go(func() {
			if err := w.run(ctx); err != nil {
				t.Errorf("%s: %v", time.Now().Format(time.StampMilli), err) // the time leads to the lines in the members' logs
			}
		})
	}
}

// goesOn waits until every writer has made further writes. It ends the test if a writer has failed.
func (l *steadyLoad) goesOn(t *testing.T, when string) {
	t.Helper()
	var goals []int64
	for _, w := range l.writers {
		goals = append(goals, w.writes.Load()+writesOfStage)
	}
	wait.For(t, "writes "+when, func(context.Context) error {
		for i, w := range l.writers {
			if left := goals[i] - w.writes.Load(); left > 0 && !t.Failed() {
				return fmt.Errorf("%s has %d left", w.name, left)
			}
		}
		return nil
	})
	if t.Failed() {
		t.Fatalf("the load failed %s, or just before", when)
	}
}

// checkAll ends the test unless every key has its last acknowledged write. The load must be stopped.
func (l *steadyLoad) checkAll(t *testing.T, when string) {
	t.Helper()
	for _, w := range l.writers {
		for key := range w.acknowledged {
			if err := w.check(key); err != nil {
				t.Fatalf("%s: %v", when, err)
			}
		}
	}
}

// writer creates keys of its own, and overwrites them. It reads each key before it writes it.
type writer struct {
	name     string
	bucket   *client.Bucket
	isStrict bool

	writes atomic.Int64
	// Only run uses these while it runs.
	acknowledged []acknowledgedWrite // by the number of the key
	slowest      time.Duration
}

// acknowledgedWrite is the last acknowledged write of a key. It is zero for a key that has none.
type acknowledgedWrite struct {
	value   string
	context client.Context
}

func (w *writer) key(number int) string { return fmt.Sprint(w.name, "/", number) }

// run writes until ctx ends, or until a request fails. Every second write creates a key.
func (w *writer) run(ctx context.Context) error {
	tick := time.NewTicker(writeEvery)
	defer tick.Stop()
	for ; ctx.Err() == nil; <-tick.C {
		key := len(w.acknowledged)
		if w.writes.Load()%2 == 0 {
			w.acknowledged = append(w.acknowledged, acknowledgedWrite{})
		} else {
			key = rand.IntN(key)
		}
		began := time.Now()
		if err := w.check(key); err != nil {
			return err
		}
		if err := w.write(key); err != nil {
			return err
		}
		w.slowest = max(w.slowest, time.Since(began))
	}
	return nil
}

func (w *writer) write(key int) error {
	ctx, cancel := context.WithTimeout(context.Background(), proctest.Within)
	defer cancel()
	last, value := w.acknowledged[key], strconv.FormatInt(w.writes.Load(), 10)
	var how []client.PutOption
	switch {
	case !w.isStrict:
		how = append(how, client.Replaces(last.context))
	case last.value == "":
		// The client can't repeat a bare IfAbsent, so its outcome is unknown if a connection closes under it (docs/strict-reference.md).
		how = append(how, client.IfAbsent(), client.Deliver(client.ExactlyOnce))
	default:
		how = append(how, client.IfMatch(last.context))
	}
	written, err := w.bucket.Put(ctx, w.key(key), []byte(value), how...)
	if err != nil {
		return fmt.Errorf("put of %s: %w", w.key(key), err)
	}
	w.acknowledged[key] = acknowledgedWrite{value, written.Context}
	w.writes.Add(1)
	return nil
}

// check reads a key, and returns an error unless it has its last acknowledged write. An older value may be there as a
// sibling, if the client sent its write to two members.
func (w *writer) check(key int) error {
	ctx, cancel := context.WithTimeout(context.Background(), proctest.Within)
	defer cancel()
	want := w.acknowledged[key].value
	o, err := w.bucket.Get(ctx, w.key(key))
	if want == "" && errors.Is(err, client.ErrNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("get of %s: %w", w.key(key), err)
	}
	var values []string
	for _, s := range o.Siblings {
		values = append(values, string(s.Value))
	}
	if !slices.Contains(values, want) {
		return fmt.Errorf("%s has the values %q, but %q was acknowledged", w.key(key), values, want)
	}
	return nil
}
