package membertest

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// Member is a member in the test's process, with its components.
type Member struct {
	*member.Member
	member.Internals
}

// Wrap returns a Member for one that the test has started by other means, such as a supervisor.
func Wrap(m *member.Member) *Member { return &Member{m, member.InternalsOf(m)} }

// Path returns the path of a file in the member's data directory.
func (m *Member) Path(name string) string { return filepath.Join(m.Config.DataDir, name) }

// IsClosed reports whether Close has ended the member's work.
func (m *Member) IsClosed() bool { return m.Context.Err() != nil }

// Start starts a member in this process, which ends with the test.
func Start(t *testing.T, name string, join ...string) *Member {
	t.Helper()
	return StartWith(t, name, func(c *member.Config) { c.Partitions = 32 }, join...)
}

// StartWith is like Start, with a change to the configuration that ConfigOf returns.
func StartWith(t *testing.T, name string, change func(*member.Config), join ...string) *Member {
	t.Helper()
	c := ConfigOf(t, name, join...)
	change(&c)
	return StartConfig(t, c)
}

// ConfigOf returns the configuration of a member with a new directory and free ports.
func ConfigOf(t *testing.T, name string, join ...string) member.Config {
	c := member.DefaultConfig()
	c.DataDir, c.Name, c.Partitions, c.StartWithin = t.TempDir(), name, 8, time.Minute
	c.Listen, c.Gossip, c.HTTP = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	c.Bootstrap, c.Join = len(join) == 0, join
	c.Logger = slog.New(slog.NewTextHandler(newTestLog(t), nil)).With("member", name)
	return c
}

// testLog writes to the output of a test until the test ends. A probe of memberlist may still log after its member was
// closed, and package testing would panic at that.
type testLog struct {
	mu sync.Mutex
	to io.Writer
}

func newTestLog(t testing.TB) *testLog {
	l := &testLog{to: t.Output()}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.to = io.Discard
	})
	return l
}

func (l *testLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.to.Write(line)
}

// StartConfig starts a member with the given configuration, which ends with the test.
func StartConfig(t *testing.T, c member.Config) *Member {
	t.Helper()
	started, err := member.Start(t.Context(), c)
	expect.NoError(t, err)
	m := Wrap(started)
	t.Cleanup(func() { Stop(t, m) })
	return m
}

// Stop closes a member unless it is closed, and checks that the member has released everything.
func Stop(t *testing.T, m *Member) {
	t.Helper()
	if m.IsClosed() {
		return
	}
	expect.NoError(t, m.Close())
	wait.Receive(t, "the end of all requests", m.InFlight.Close())
	wait.Until(t, "admission counts no request", func() bool { return m.Admitter.Read().Idle() })
	expect.Equal(t, "unawaited writes after Close", len(m.Unawaited), 0)
	expect.Equal(t, "transfers after Close", len(m.Maintenance.ReadTransfers().Running), 0)
	expect.Equal(t, "large reads after Close", m.Coordinator.HasLargeReads(), false)
	if _, err := member.ReadEndpoints(m.Config.DataDir); err == nil {
		t.Error("the endpoints are still published after Close")
	}
}

// Discard is a logger that writes nothing.
var Discard = slog.New(slog.DiscardHandler)

// Cancelled returns a context that has ended.
func Cancelled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// Metric returns the sum of the series of a metric that have all the label values. A histogram counts its samples.
func (m *Member) Metric(t *testing.T, name string, labels ...string) (sum int) {
	t.Helper()
	families, err := m.Observer.Registry().Gather()
	expect.NoError(t, err)
	for _, f := range families {
		for _, series := range f.GetMetric() {
			matches := 0
			for _, l := range series.GetLabel() {
				if slices.Contains(labels, l.GetValue()) {
					matches++
				}
			}
			if f.GetName() == "ringd_"+name && matches == len(labels) {
				sum += int(series.GetCounter().GetValue()+series.GetGauge().GetValue()) + int(series.GetHistogram().GetSampleCount())
			}
		}
	}
	return sum
}

// Connections returns the member's count and limit for the connections of one kind at one listener.
func Connections(m *Member, listener string, kind connlimit.Kind) reading.Connections {
	all := m.Conns.Read()
	return all[slices.IndexFunc(all, func(c reading.Connections) bool { return c.Listener == listener && c.Kind == kind.String() })]
}

// StartIsRefused checks that a member does not start, and says why.
func StartIsRefused(t *testing.T, c member.Config, words string) {
	t.Helper()
	m, err := member.Start(t.Context(), c)
	if err == nil {
		Stop(t, Wrap(m))
	}
	expect.Says(t, err, words)
}

// Occupy returns an address that is in use until the test ends, and at which no member answers.
func Occupy(t *testing.T) string {
	s := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// StartAlone starts a cluster of one member, and returns when it takes writes.
func StartAlone(t *testing.T, change func(*member.Config)) *Member {
	m := StartWith(t, "a", func(c *member.Config) { c.Replicas, c.Logger = 1, Discard; change(c) })
	CommitAll(t, m, nil)
	wait.Until(t, "the member takes writes", func() bool { return expect.ErrOf(m.Client().Bucket("b").Put(t.Context(), "k", []byte("v"))) == nil })
	return m
}

// Dial connects to a member's gRPC port with the TLS files in tlsDir, or without TLS if that is empty.
func Dial(t *testing.T, m *Member, tlsDir string) *grpc.ClientConn {
	conn, err := grpc.NewClient(m.Endpoints().GRPC, grpc.WithTransportCredentials(proctest.Credentials(t, tlsDir)))
	expect.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}
