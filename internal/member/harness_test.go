package member

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// startMember starts a member in this process, which ends with the test.
func startMember(t *testing.T, name string, join ...string) *Member {
	t.Helper()
	return startMemberWith(t, name, func(c *Config) { c.Partitions = 32 }, join...)
}

func startMemberWith(t *testing.T, name string, change func(*Config), join ...string) *Member {
	t.Helper()
	c := configOf(t, name, join...)
	change(&c)
	return startConfig(t, c)
}

// configOf returns the configuration of a member with a new directory and free ports.
func configOf(t *testing.T, name string, join ...string) Config {
	c := DefaultConfig()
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

func startConfig(t *testing.T, c Config) *Member {
	t.Helper()
	m, err := Start(t.Context(), c)
	must(t, err)
	t.Cleanup(func() { stop(t, m) })
	return m
}

// stop closes a member unless it is closed, and checks that the member has released everything.
func stop(t *testing.T, m *Member) {
	t.Helper()
	if m.ctx.Err() != nil {
		return
	}
	must(t, m.Close())
	receive(t, "the end of all requests", m.inFlight.Close())
	wait.Until(t, "admission counts no request", func() bool { return m.admitter.Read().Idle() })
	equal(t, "unawaited writes after Close", len(m.unawaited), 0)
	equal(t, "transfers after Close", len(m.maintenance.ReadTransfers().Running), 0)
	equal(t, "large reads after Close", m.coord.HasLargeReads(), false)
	if _, err := ReadEndpoints(m.config.DataDir); err == nil {
		t.Error("the endpoints are still published after Close")
	}
}

var discard = slog.New(slog.DiscardHandler)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// failsWith ends the test unless err has the given kind.
func failsWith(t *testing.T, what string, err error, kind replica.Kind) *replica.Error {
	t.Helper()
	e, _ := errors.AsType[*replica.Error](err)
	if e == nil || e.Kind != kind {
		t.Fatalf("%s: got %v, want an error of kind %q", what, err, kind)
	}
	return e
}

// says checks that there is an error, and that its text contains words.
func says(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want an error with %q", err, words)
	}
}

func errOf[T any](_ T, err error) error { return err }

func cancelled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func receive[T any](t *testing.T, what string, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(time.Minute):
		t.Fatalf("timed out waiting for %s", what)
	}
	return v
}

// async calls f in a goroutine, and returns a channel for its result.
func async[T any](f func() T) <-chan T {
	result := make(chan T, 1)
	go func() { result <- f() }()
	return result
}

// metric returns the sum of the series of a metric that have all the label values. A histogram counts its samples.
func metric(t *testing.T, from prometheus.Gatherer, name string, labels ...string) (sum int) {
	t.Helper()
	families, err := from.Gather()
	must(t, err)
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

func commitAll(t *testing.T, m *Member, changes map[ring.MemberID]state.Change) {
	t.Helper()
	if changes != nil {
		agree(t, func() error { return m.Apply(t.Context(), state.Command{Stage: &state.Stage{Changes: changes}}) })
	}
	s := m.State()
	agree(t, func() error {
		_, err := m.Commit(t.Context(), s.Ring.Epoch(), s.Revision, false)
		return err
	})
}

// agree proposes a change until it is agreed on. While one leader gives way to another, the fate of a change is
// unknown. If it is refused after that, an earlier attempt has taken effect. On a busy machine, an election may also
// take longer than a member waits for a leader.
func agree(t *testing.T, propose func() error) {
	t.Helper()
	unknown := false
	wait.Until(t, "a change is agreed on", func() bool {
		switch err := propose(); {
		case err == nil:
		case replica.KindOf(err) == replica.KindUnknown:
			unknown = true
			return false
		case replica.KindOf(err) == replica.KindUnavailable:
			t.Log(err)
			return false
		case !unknown:
			t.Fatal(err)
		}
		return true
	})
}

// agreeAsAdmin is like agree, for a call of the Admin service, whose errors have a gRPC code instead of a kind.
func agreeAsAdmin(t *testing.T, call func() error) {
	t.Helper()
	agree(t, func() error {
		err := call()
		if code := status.Code(err); code == codes.Unavailable || code == codes.DeadlineExceeded { // an election
			return replica.Errorf(replica.KindUnknown, "%v", err)
		}
		return err
	})
}

// connections returns the member's count and limit for the connections of one kind at one listener.
func connections(m *Member, listener string, kind connlimit.Kind) reading.Connections {
	all := m.conns.Read()
	return all[slices.IndexFunc(all, func(c reading.Connections) bool { return c.Listener == listener && c.Kind == kind.String() })]
}

// httpStatus calls a handler directly, as for a caller with the given address.
func httpStatus(h http.Handler, path, caller string) int {
	r, w := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
	r.RemoteAddr = caller
	h.ServeHTTP(w, r)
	return w.Code
}
