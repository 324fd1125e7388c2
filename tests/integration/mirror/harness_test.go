package mirror_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

const patience = time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func errOf[T any](_ T, err error) error { return err }

// startCluster starts a cluster of one member.
func startCluster(t *testing.T, partitions int) *member.Member {
	c := member.DefaultConfig()
	c.DataDir, c.Name, c.BootstrapExpect, c.Partitions, c.Replicas, c.StartWithin = t.TempDir(), "only", 1, partitions, 1, patience
	c.Listen, c.Gossip, c.HTTP, c.Logger = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", slog.New(slog.DiscardHandler)
	m, err := member.Start(t.Context(), c)
	must(t, err)
	t.Cleanup(func() { must(t, m.Close()) })
	return m
}

// site is one strict type at one cluster.
type site struct {
	t      *testing.T
	member *member.Member
	name   string
	// through is what jobs get in the place of member.
	through  mirror.Member
	throttle func(time.Time, int) time.Duration
}

func share(t *testing.T, m *member.Member, name string, isMirror bool) site {
	shared := replica.NewStrictBucketType(name, 1)
	shared.Feed, shared.Sharing = replica.Feed{ID: 1, Retention: time.Hour}, replica.Sharing{ID: 1, Seed: 1, HomeElsewhere: isMirror}
	must(t, m.Apply(t.Context(), state.Command{ShareType: &state.ShareType{Type: shared}}))
	return site{t: t, member: m, name: name, through: m}
}

func (s site) bucket(name string) *client.Bucket {
	return s.member.Client().BucketType(s.name).Bucket(name)
}

func (s site) put(key, value string, options ...client.PutOption) {
	s.t.Helper()
	must(s.t, errOf(s.bucket("b").Put(s.t.Context(), key, []byte(value), options...)))
}

func (s site) delete(key string) {
	s.t.Helper()
	must(s.t, errOf(s.bucket("b").Delete(s.t.Context(), key)))
}

// get returns the zero value if the key has none.
func (s site) get(key string) client.Sibling {
	s.t.Helper()
	o, err := s.bucket("b").Get(s.t.Context(), key)
	if errors.Is(err, client.ErrNotFound) {
		return client.Sibling{}
	}
	must(s.t, err)
	return o.Siblings[0]
}

func (s site) has(key, value string) {
	s.t.Helper()
	if got := string(s.get(key).Value); got != value {
		s.t.Errorf("key %q has %q, want %q", key, got, value)
	}
}

func (s site) await(key, value string) {
	s.t.Helper()
	wait.Until(s.t, key+" has its value", func() bool { return string(s.get(key).Value) == value })
}

// moveHome promotes the site if demotedAt is 0.
func (s site) moveHome(demotedAt int64) {
	must(s.t, s.member.Apply(s.t.Context(), state.Command{MoveHome: &state.MoveHome{Name: s.name, Elsewhere: demotedAt != 0, DemotedAt: demotedAt}}))
}

func (s site) job(other site, line mirror.Line) mirror.Job {
	own, theirs := s.member.State(), other.member.State()
	job := mirror.Job{
		Member: s.through, Line: line, Type: own.BucketTypes[s.name], Throttle: s.throttle,
		Link: state.Link{Site: "other", ClusterID: theirs.ClusterID, Partitions: theirs.Ring.Partitions()},
	}
	for cell := range max(own.Ring.Partitions(), theirs.Ring.Partitions()) {
		job.Cells = append(job.Cells, cell)
	}
	return job
}

// pipe is one end of a line.
type pipe struct {
	in, out chan []byte
	bytes   *atomic.Int64
}

func (p pipe) Send(ctx context.Context, message []byte) error {
	p.bytes.Add(int64(len(message)))
	select {
	case p.out <- message:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p pipe) Receive(ctx context.Context) ([]byte, error) {
	select {
	case message := <-p.in:
		return message, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// connect calls work with a line that the source serves, and returns the bytes that have travelled.
func (s site) connect(ctx context.Context, source site, work func(mirror.Job) error) (int64, error) {
	var serving sync.WaitGroup
	defer serving.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	end := pipe{make(chan []byte), make(chan []byte), new(atomic.Int64)}
	serving.Go(func() { _ = mirror.Serve(ctx, source.job(s, pipe{end.out, end.in, end.bytes})) })
	err := work(s.job(source, end))
	return end.bytes.Load(), err
}

func (s site) verify(source site) (last pass.VerifyResult, bytes int64) {
	bytes, err := s.connect(s.t.Context(), source, func(job mirror.Job) error {
		return mirror.Verify(s.t.Context(), job, func(v pass.VerifyResult) { last = v })
	})
	must(s.t, err)
	return last, bytes
}

// copier is a call of mirror.Copy.
type copier struct {
	t      *testing.T
	cancel context.CancelFunc
	status atomic.Pointer[pass.Status]
	err    atomic.Pointer[error]
}

func (s site) copyFrom(source site) *copier {
	ctx, cancel := context.WithCancel(s.t.Context())
	c := &copier{t: s.t, cancel: cancel}
	go func() {
		c.err.Store(new(errOf(s.connect(ctx, source, func(job mirror.Job) error {
			return mirror.Copy(ctx, job, func(status pass.Status) { c.status.Store(&status) })
		}))))
	}()
	s.t.Cleanup(c.stop)
	return c
}

func (c *copier) stop() {
	c.cancel()
	_ = c.awaitEnd()
}

func (c *copier) awaitEnd() error {
	wait.Until(c.t, "the copier ends", func() bool { return c.err.Load() != nil })
	return *c.err.Load()
}

func (c *copier) awaitCaughtUp() *copier {
	c.t.Helper()
	wait.Until(c.t, "the copier has caught up", func() bool {
		if err := c.err.Load(); err != nil {
			c.t.Fatal(*err)
		}
		status := c.status.Load()
		return status != nil && status.Behind+status.Comparing == 0
	})
	return c
}
