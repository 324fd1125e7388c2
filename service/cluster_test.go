package service_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/service"
)

// The tests share one cluster. Those that stop members or cut the network don't run in parallel, and restore the cluster.
var (
	cluster *devcluster.Cluster
	// remote reaches the cluster over the network.
	remote *client.Client
)

const (
	partitions = 8
	// patience bounds everything that a test waits for.
	patience = 3 * time.Minute
	gateway  = "gateway"
)

var (
	members     = []string{"m1", "m2", "m3", "m4", gateway}
	once        = client.Deliver(client.ExactlyOnce)
	atLeastOnce = client.Deliver(client.AtLeastOnce)
)

func TestMain(m *testing.M) { leaktest.Main(withCluster{m}) }

type withCluster struct{ m *testing.M }

func (w withCluster) Run() int {
	dir, err := os.MkdirTemp("", "service-test")
	check(err)
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	config := devcluster.Config{Dir: dir, Partitions: partitions, Members: devcluster.Alike(4, accounts, census, misfiled, carts, disputed, outdated), Configure: wrapDialer}
	config.Members = append(config.Members, devcluster.Member{Name: gateway, Gateway: true, Services: []ringd.Service{narrow, forgetful, caches, notes, disputedAtGateway, updated}})
	cluster, err = devcluster.Start(ctx, config)
	check(err)
	defer func() { check(cluster.Close()) }()
	check(switchSloppyOff(ctx, notesType))
	remote, err = client.Dial(ctx, cluster.Addresses()...)
	check(err)
	defer remote.Close()
	return w.m.Run()
}

// switchSloppyOff changes a bucket type through every member, so that each knows of the change when it returns.
func switchSloppyOff(ctx context.Context, bucketType string) error {
	request := &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: bucketType, Sloppy: new(false)}}
	for _, member := range members {
		if err := wait.Poll(ctx, 25*time.Millisecond, func() error {
			_, err := clientOf(member).Admin().UpdateBucketType(ctx, request)
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// The services that the members with data run.
var (
	accounts = newScripted(service.Strict[state]("accounts", service.Options{Timeout: patience})).withTimers()
	census   = newScripted(service.Strict[state]("census", service.Options{Timeout: patience}))
	misfiled = newScripted(service.Strict[state]("misfiled", service.Options{BucketType: "default"}))
)

// The services that only the gateway runs. Their entities never have two copies.
var (
	caches    = newScripted(service.InMemory[state]("caches", service.Options{Timeout: patience}))
	narrow    = newScripted(service.InMemory[state]("narrow", service.Options{Timeout: patience, QueueMax: 1, CallsMax: 4, EntitiesMax: 3}))
	forgetful = newScripted(service.Strict[state]("forgetful", service.Options{Timeout: patience, IdleAfter: time.Millisecond}))
)

type state struct {
	N       int
	Fired   []string `json:",omitempty"`
	Ballast string   `json:",omitempty"`
	// runs counts the handlers since the state was loaded.
	runs int
}

// script tells a handler what to do, in the order of the fields.
type script struct {
	// Hold names a hold at which the handler waits.
	Hold string
	// PanicAt makes the handler panic if N has this value, and is not 0.
	PanicAt int
	Add     int
	Ballast int
	// Publish sends N to the topic that is named as the key.
	Publish bool
	// Timers are set to fire after their durations.
	Timers map[string]time.Duration
	Cancel string
	Delete bool
	// Relay is the key of an entity that the handler calls.
	Relay string
	// Padding is the length of a text in the result.
	Padding int
	// End is how the handler ends, if not with a result.
	End string
}

// report is the result of a script.
type report struct {
	N, Runs int
	Fired   []string
	Member  string
	// Broken is when the timer "broken" is due.
	Broken  time.Time
	Padding string
}

var errRefused = &client.CallError{Code: "refused", Message: "the script refuses"}

// scripted is a service whose method does what its argument says.
type scripted struct {
	*service.Service[state]
	do service.Method[script, report]
	// list returns N of the entities whose keys have a prefix. It fails in the partition of a key that ends in "!".
	list service.Coverage[string, map[string]int]
}

func newScripted(s *service.Service[state]) scripted {
	do := service.Handle(s, "do", func(ctx context.Context, e *service.Entity[state], todo script) (report, error) {
		return todo.run(ctx, s.Name(), e)
	})
	return scripted{s, do, handleList(s, func(s *state) int { return s.N })}
}

func (s script) run(ctx context.Context, name string, e *service.Entity[state]) (none report, err error) {
	waitAt(ctx, s.Hold)
	if s.PanicAt != 0 && e.State.N == s.PanicAt {
		panic("the secret")
	}
	n := e.State.N
	runtime.Gosched() // gives a second handler the chance to get in between
	e.State.N = n + s.Add
	e.State.runs++
	e.State.Ballast += strings.Repeat("b", s.Ballast)
	if s.Publish {
		check(e.Publish(e.Key(), fmt.Append(nil, e.State.N)))
	}
	for timer, after := range s.Timers {
		e.SetTimer(timer, time.Now().Add(after))
	}
	e.CancelTimer(s.Cancel)
	if s.Delete {
		e.Delete()
	}
	if s.Relay != "" {
		return service.NewMethod[script, report](name, "do").Call(ctx, e.Client(), s.Relay, script{})
	}
	switch s.End {
	case "refuse":
		return none, fmt.Errorf("at %d: %w", e.State.N, errRefused)
	case "fail":
		return none, errors.New("plain")
	case "nil error":
		return none, (*client.CallError)(nil)
	case "panic":
		panic("the secret")
	case "exit":
		runtime.Goexit()
	case "late":
		<-ctx.Done()
	}
	broken, _ := e.Timer("broken")
	return report{e.State.N, e.State.runs, e.State.Fired, memberOf(e.Client()), broken, strings.Repeat("p", s.Padding)}, nil
}

func (s scripted) withTimers() scripted {
	s.OnTimer(func(_ context.Context, e *service.Entity[state], timer string) error {
		e.State.Fired = append(e.State.Fired, timer)
		switch {
		case timer == "again" && len(e.State.Fired) < 3:
			e.SetTimer(timer, time.Now())
		case timer == "publish":
			return e.Publish(e.Key(), []byte("timer"))
		case timer != "broken":
		case e.State.N == failsWithError:
			return errRefused
		case e.State.N == failsWithPanic:
			panic("the secret")
		case e.State.N == failsWithSize:
			e.State.Ballast = strings.Repeat("b", 1<<20)
		}
		return nil
	})
	return s
}

// The values of N that choose how the timer "broken" fails.
const (
	failsWithError = iota
	failsWithPanic
	failsWithSize
)

func handleList[S any](s *service.Service[S], valueOf func(*S) int) service.Coverage[string, map[string]int] {
	return service.HandleAll(s, "list", func(ctx context.Context, p *service.Partition[S], prefix string) (map[string]int, error) {
		found := make(map[string]int)
		return found, p.Each(ctx, func(key string, state *S) error {
			switch {
			case !strings.HasPrefix(key, prefix):
			case strings.HasSuffix(key, "!"):
				return errRefused
			default:
				found[key] = valueOf(state)
			}
			return nil
		})
	}, func(a, b map[string]int) map[string]int {
		for key, n := range b {
			a[key] += n // so an entity that is listed twice shows
		}
		return a
	})
}

// call runs a script exactly once, and ends the test if that fails.
func (s scripted) call(t *testing.T, c *client.Client, key string, todo script) report {
	t.Helper()
	r, err := s.do.Call(patient(t), c, key, todo, once)
	if err != nil {
		t.Fatalf("%+v: %v", todo, err)
	}
	return r
}

// read returns the report of a call that changes nothing.
func (s scripted) read(t *testing.T, c *client.Client, key string) report {
	t.Helper()
	r, err := s.do.Call(patient(t), c, key, script{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// begin runs a script in the background. The returned function waits for its outcome.
func (s scripted) begin(t *testing.T, c *client.Client, key string, todo script, opts ...client.WriteOption) func() (report, error) {
	ctx := patient(t)
	outcome := sync.OnceValues(func() (report, error) { return s.do.Call(ctx, c, key, todo, opts...) })
	go outcome()
	return outcome
}

// hold is a place at which handlers wait for the test.
type hold struct {
	name     string
	arrivals atomic.Int32
	released chan struct{}
	release  func()
}

var holds sync.Map // of *hold by name

func newHold(t *testing.T) *hold {
	h := &hold{name: newKey(), released: make(chan struct{})}
	h.release = sync.OnceFunc(func() { close(h.released) })
	holds.Store(h.name, h)
	t.Cleanup(h.release)
	return h
}

func waitAt(ctx context.Context, name string) {
	if h, ok := holds.Load(name); ok {
		h.(*hold).arrivals.Add(1)
		select {
		case <-h.(*hold).released:
		case <-ctx.Done():
		}
	}
}

func (h *hold) awaitArrivals(t *testing.T, n int32) {
	t.Helper()
	patiently.Until(t, "handlers arrive at the hold", func() bool { return h.arrivals.Load() >= n })
}

var keys atomic.Int64

// newKey returns a key that no other test has, and that is no prefix of such a key.
func newKey() string { return fmt.Sprint("k", keys.Add(1), ".") }

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

var patiently = wait.Limits{Within: patience}

// settle calls try with fresh keys until the outcome says something about the service, and returns that outcome. On a slow
// cluster, a call at most once may be aborted, and a lost attempt turns the error of a later one into ErrUnknown.
func settle(t *testing.T, try func(key string) error) (err error) {
	t.Helper()
	patiently.Until(t, "a call is neither aborted nor of unknown outcome", func() bool {
		err = try(newKey())
		if errors.Is(err, client.ErrUnknown) || errors.Is(err, client.ErrAborted) {
			t.Logf("trying again after: %v", err)
			return false
		}
		return true
	})
	return err
}

func clientOf(member string) *client.Client { return cluster.Member(member).Client() }

func memberOf(c *client.Client) string {
	for _, name := range members {
		if m := cluster.Member(name); m != nil && m.Client() == c {
			return name
		}
	}
	return ""
}

// cut cuts the network until the end of the test, or until the returned function is called.
func cut(t *testing.T, side ...string) (heal func()) {
	cluster.Cut(side...)
	heal = func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if err := cluster.Heal(ctx); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(heal)
	patiently.Until(t, "the members have noticed the cut", func() bool {
		for _, member := range members {
			for _, other := range cluster.Member(member).Reaches() {
				if slices.Contains(side, member) != slices.Contains(side, other) {
					return false
				}
			}
		}
		return true
	})
	return heal
}

// stop stops a member until the end of the test.
func stop(t *testing.T, member string) {
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if err := cluster.Restart(ctx, member); err != nil {
			t.Fatal(err)
		}
	})
	if err := cluster.Stop(member); err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err, kind error, text string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %v, want %v with %q", err, kind, text)
	}
}

func wantN(t *testing.T, got report, n int) {
	t.Helper()
	if got.N != n {
		t.Errorf("N is %d, want %d", got.N, n)
	}
}
