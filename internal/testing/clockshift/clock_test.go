package clockshift

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// cluster is a cluster of three members. The clock of the first can be shifted.
type cluster struct {
	t       *testing.T
	clock   *Clock
	members []*proctest.Process
	kv      []ringdv1.KVClient
}

func start(t *testing.T) *cluster {
	t.Helper()
	program := filepath.Join(proctest.Build(t, Tag, "./cmd/ringd"), "ringd")
	dir := t.TempDir()
	clock, err := New(filepath.Join(dir, "clock"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := clock.Close(); err != nil {
			t.Error(err)
		}
	})
	c := &cluster{t: t, clock: clock}
	for i := range 3 {
		name := fmt.Sprint("m", i)
		options := []proctest.Option{proctest.Program(program)}
		if i == 0 {
			options = append(options, proctest.Wrap(clock.Wrap()...))
		}
		c.members = append(c.members, proctest.New(t, name, filepath.Join(dir, name), options...))
	}
	proctest.Of(t, c.members...).Bootstrap(8)
	for _, m := range c.members {
		c.kv = append(c.kv, proctest.KV(t, m))
	}
	return c
}

func key(bucketType, k string) *ringdv1.Key {
	return &ringdv1.Key{BucketType: bucketType, Bucket: []byte("b"), Key: []byte(k)}
}

func (c *cluster) put(member int, r *ringdv1.PutRequest, value string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), proctest.Within)
	defer cancel()
	r.Value = []byte(value)
	if _, err := c.kv[member].Put(ctx, r); err != nil {
		c.t.Fatalf("put %s by m%d: %v", r.Key.Key, member, err)
	}
}

// get returns the values of a key, sorted, and its context.
func (c *cluster) get(member int, k *ringdv1.Key) ([]string, []byte) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), proctest.Within)
	defer cancel()
	r, err := c.kv[member].Get(ctx, &ringdv1.GetRequest{Key: k})
	if err != nil {
		c.t.Fatalf("get %s by m%d: %v", k.Key, member, err)
	}
	var values []string
	for _, s := range r.Siblings {
		values = append(values, string(s.Value))
	}
	slices.Sort(values)
	return values, r.Context
}

func (c *cluster) want(member int, k *ringdv1.Key, want string) {
	c.t.Helper()
	if got, _ := c.get(member, k); strings.Join(got, " ") != want {
		c.t.Errorf("m%d reads %q of %s, want %q", member, got, k.Key, want)
	}
}

// ledger records what was acknowledged.
type ledger struct {
	mu struct {
		sync.Mutex
		// For each key, the values that it must have and those that it may have.
		values, unknown map[string][]string
		count           int
	}
}

// put makes one put and records its outcome.
func (l *ledger) put(ctx context.Context, kv ringdv1.KVClient, k, value string, token []byte) ([]byte, error) {
	call, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	r, err := kv.Put(call, &ringdv1.PutRequest{Key: key("", k), Value: []byte(value), Context: token})
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err != nil:
		l.mu.unknown[k] = append(l.mu.unknown[k], value)
		if token != nil { // the write may have replaced the value before it
			l.mu.unknown[k] = append(l.mu.unknown[k], l.mu.values[k]...)
			delete(l.mu.values, k)
		}
		return nil, err
	case token != nil:
		l.mu.values[k] = []string{value}
	default:
		l.mu.values[k] = append(l.mu.values[k], value)
	}
	l.mu.count++
	return r.Context, nil
}

func (l *ledger) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.count
}

// work puts values until ctx ends, through all members in turn. Half of the puts replace what was
// read, the others add siblings.
func (c *cluster) work(ctx context.Context, l *ledger, writers *sync.WaitGroup) {
	const keys, siblings = 100, 5
	for w := range 6 {
		writers.Go(func() {
			tokens := make(map[string][]byte)
			for i := 0; ctx.Err() == nil; i++ {
				k := fmt.Sprintf("replaced-%d-%d", w, i%keys)
				if w%2 == 0 {
					k = fmt.Sprintf("siblings-%d-%d", w, i/siblings)
				}
				token, err := l.put(ctx, c.kv[(w+i)%len(c.kv)], k, fmt.Sprint(i), tokens[k])
				if err != nil && ctx.Err() == nil {
					c.t.Errorf("put %s: %v", k, err)
				}
				if w%2 == 1 && err == nil {
					tokens[k] = token
				}
			}
		})
	}
}

// TestNothingIsLost: while one member's clock jumps, no write fails, every acknowledged value is
// there, and no replaced value comes back.
func TestNothingIsLost(t *testing.T) {
	t.Parallel()
	c := start(t)
	l := &ledger{}
	l.mu.values, l.mu.unknown = make(map[string][]string), make(map[string][]string)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var writers sync.WaitGroup
	c.work(ctx, l, &writers)
	const day = 24 * time.Hour
	for _, ahead := range []time.Duration{time.Hour, -time.Hour, 0, 10 * time.Minute, day, -time.Minute, 0, -30 * day, 0} {
		c.clock.Set(ahead)
		until := l.count() + 500
		wait.For(t, fmt.Sprintf("writes with a clock %v ahead", ahead), func(context.Context) error {
			if n := l.count(); n < until {
				return fmt.Errorf("%d of %d", n, until)
			}
			return nil
		})
	}
	stop()
	writers.Wait()
	for _, m := range c.members {
		if !m.Running() {
			t.Fatalf("%s has ended: %v", m.Name, m.Err())
		}
	}
	proctest.Of(t, c.members...).WaitServing()
	i := 0
	for k, values := range l.mu.values {
		i++
		got, _ := c.get(i%len(c.kv), key("", k))
		for _, v := range values {
			if !slices.Contains(got, v) {
				t.Errorf("%s has %q, and %q was acknowledged", k, got, v)
			}
		}
		for _, v := range got {
			if !slices.Contains(values, v) && !slices.Contains(l.mu.unknown[k], v) {
				t.Errorf("%s has %q, which was replaced: want %q", k, v, values)
			}
		}
	}
	t.Logf("%d writes were acknowledged", l.mu.count)
}

// TestExpiry: a member whose clock jumps hides no value early, and shortens no ttl.
func TestExpiry(t *testing.T) {
	t.Parallel()
	c := start(t)
	half := durationpb.New(30 * time.Minute)
	c.put(1, &ringdv1.PutRequest{Key: key("", "k"), Ttl: half}, "v")
	c.put(1, &ringdv1.PutRequest{Key: key("", "ever")}, "v")
	for m := range c.members {
		c.want(m, key("", "k"), "v")
	}
	c.clock.Set(time.Hour)
	c.want(0, key("", "k"), "v")
	c.want(1, key("", "k"), "v")
	c.want(0, key("", "ever"), "v")
	c.put(0, &ringdv1.PutRequest{Key: key("", "later"), Ttl: half}, "v")
	c.want(0, key("", "later"), "v")
	c.want(2, key("", "later"), "v")

	c.clock.Set(-time.Hour)
	c.want(0, key("", "k"), "v")
	c.put(0, &ringdv1.PutRequest{Key: key("", "sooner"), Ttl: half}, "v")
	c.want(0, key("", "sooner"), "v")
	c.want(2, key("", "sooner"), "v")

	c.clock.Set(0)
	c.want(0, key("", "k"), "v")
}

// TestLastWriteWins: reads show the value with the newest time. So a value from a member whose clock
// is far ahead wins over later ones, but not over a write that read it and replaces it.
func TestLastWriteWins(t *testing.T) {
	t.Parallel()
	c := start(t)
	ctx, cancel := context.WithTimeout(context.Background(), proctest.Within)
	defer cancel()
	bt := &ringdv1.BucketType{Name: "newest", LastWriteWins: new(true)}
	if _, err := proctest.Admin(t, c.members[0]).CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: bt}); err != nil {
		t.Fatal(err)
	}
	k := key("newest", "k")
	c.put(1, &ringdv1.PutRequest{Key: k}, "1")
	c.put(0, &ringdv1.PutRequest{Key: k}, "2")
	c.want(2, k, "2")
	c.put(1, &ringdv1.PutRequest{Key: k}, "3")
	c.want(0, k, "3")

	c.clock.Set(-time.Hour)
	c.put(0, &ringdv1.PutRequest{Key: k}, "behind")
	got, _ := c.get(2, k)
	t.Logf("after a write by a clock an hour behind: %q", got)

	c.clock.Set(time.Hour)
	c.put(0, &ringdv1.PutRequest{Key: k}, "ahead")
	c.want(2, k, "ahead")
	c.put(1, &ringdv1.PutRequest{Key: k}, "blind")
	got, token := c.get(2, k)
	t.Logf("after a write by a clock an hour ahead, and one that does not know of it: %q", got)
	c.put(1, &ringdv1.PutRequest{Key: k, Context: token}, "knowing")
	for m := range c.members {
		c.want(m, k, "knowing")
	}
}
