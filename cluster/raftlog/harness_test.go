package raftlog

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// host is a member that has only a data directory and a log.
type host struct {
	Disk
	t        *testing.T
	failed   chan error // capacity 1
	listener *pipeListener
	// network has the listeners of the members that this one reaches, its own included.
	network map[ring.MemberID]*pipeListener
}

// idleHost returns a member whose log is not started, and that no witness has seen.
func idleHost(t *testing.T) *host {
	dir := must(datadir.Open(t.TempDir(), "m"))
	t.Cleanup(func() { check(t, dir.Close()) })
	h := &host{t: t, failed: make(chan error, 1), listener: &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}}
	h.network = map[ring.MemberID]*pipeListener{dir.ID(): h.listener}
	h.Disk = Disk{
		Dir:      dir,
		Progress: datadir.LoadProgress(dir),
		Logger:   slog.New(slog.DiscardHandler),
		Failed: func(err error) {
			select {
			case h.failed <- err:
			default:
			}
		},
		Seen:    func(string) datadir.LogSummary { return datadir.LogSummary{} },
		Opened:  func(datadir.LogSummary) error { return nil },
		Written: func(datadir.LogSummary) {},
	}
	return h
}

// failure returns the error with which the member has ended, or nil.
func (h *host) failure() error {
	select {
	case err := <-h.failed:
		return err
	default:
		return nil
	}
}

// breakFile makes writes of a file in the data directory fail, until mend is called.
func (h *host) breakFile(name string) (mend func()) {
	check(h.t, os.Mkdir(h.Dir.Path(name+".new"), 0o700))
	return func() { check(h.t, os.Remove(h.Dir.Path(name+".new"))) }
}

func (h *host) config() Config {
	return Config{
		Disk:       h.Disk,
		FSM:        new(raft.MockFSM),
		CheckState: func() error { return nil },
		Listen:     func(string) net.Listener { return h.listener },
		Dial:       h.dial,
	}
}

func (h *host) dial(ctx context.Context, to ring.MemberID, _ time.Duration) (net.Conn, error) {
	l, ok := h.network[to]
	if !ok {
		return nil, errors.New("no such member")
	}
	mine, theirs := net.Pipe()
	select {
	case l.conns <- theirs:
		return mine, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func begin(c *Config) { c.Begin = true }

func (h *host) start(change ...func(*Config)) *Log {
	c := h.config()
	for _, f := range change {
		f(&c)
	}
	l := must(Start(h.t.Context(), c))
	h.t.Cleanup(func() { check(h.t, l.Close()) })
	return l
}

// pair starts two members that reach each other. The first leads, and has not yet added the other to the log.
func pair(t *testing.T, change ...func(*Config)) (leader, other *Log) {
	a, b := idleHost(t), idleHost(t)
	a.network[b.Dir.ID()] = b.listener
	b.network = a.network
	leader = a.start(append([]func(*Config){begin}, change...)...)
	other = b.start(change...)
	wait.Until(t, "the first member leads", func() bool { return leader.Barrier(time.Minute) == nil })
	return leader, other
}

// addVoter gives the other member a vote, and waits until that member knows of it.
func addVoter(t *testing.T, leader, other *Log) {
	id := other.self.String()
	check(t, leader.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(id), 0, time.Minute).Error())
	wait.Until(t, "the other member votes", func() bool { return Votes(other.Roles()[other.self]) })
}

// pipeListener accepts the connections of host.dial.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// Accept implements net.Listener.
func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *pipeListener) Addr() net.Addr { return memberIDAddr{} }

// writeSnapshot completes a snapshot with a content of five bytes.
func writeSnapshot(sink raft.SnapshotSink) error {
	_, err := sink.Write([]byte("state"))
	return errors.Join(err, sink.Close())
}

func create(name string) state.Command {
	return state.Command{CreateBucketType: new(replica.NewBucketType(name, 1))}
}

// firstState returns the state of a cluster that has just begun.
func firstState(t testing.TB) *state.State {
	t.Helper()
	first := state.Member{ID: ring.MemberID{1}, Name: "m1", GRPC: "m1:1", Weight: 1, Role: state.RoleStorage}
	s, err := state.New("c0ffee00-0000-4000-8000-000000000001", make([]byte, state.SecretBytes), 42, 8, 3, first)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// must returns v. It panics on an error, which means that a test could not be set up.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// mustSay checks that the text of err has all the words.
func mustSay(t *testing.T, err error, words ...string) {
	t.Helper()
	for _, w := range words {
		if err == nil || !strings.Contains(err.Error(), w) {
			t.Errorf("got %v, want an error that says %q", err, w)
		}
	}
}
