package e2e

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/proctest"
)

// A unit runs ringd with the environment that systemd gives it.
type unit struct {
	*exec.Cmd
	t       *testing.T
	socket  *net.UnixConn
	journal *os.File
}

func newUnit(t *testing.T, args ...string) *unit {
	dir, err := os.MkdirTemp("", "unit") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	u := &unit{t: t}
	if u.socket, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(dir, "notify")}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { u.socket.Close() })
	if u.journal, err = os.Create(filepath.Join(dir, "journal")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { u.journal.Close() })
	var stream syscall.Stat_t
	if err := syscall.Stat(u.journal.Name(), &stream); err != nil {
		t.Fatal(err)
	}
	u.Cmd = exec.CommandContext(t.Context(), proctest.Binary(t, "ringd"),
		"--name=a", "--data-dir="+filepath.Join(dir, "data"), "--listen=127.0.0.1:0", "--replicas=1", "--partitions=8")
	u.Args = append(u.Args, args...)
	u.Env = []string{"NOTIFY_SOCKET=" + u.socket.LocalAddr().String(), fmt.Sprintf("JOURNAL_STREAM=%d:%d", stream.Dev, stream.Ino)}
	u.Stderr = u.journal
	return u
}

func (u *unit) start() {
	if err := u.Start(); err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(func() { u.Wait() })
}

// await returns the notifications up to the first that contains text.
func (u *unit) await(text string) (all string) {
	u.t.Helper()
	u.socket.SetReadDeadline(time.Now().Add(proctest.Within))
	for message := make([]byte, 4096); !strings.Contains(all, text); {
		n, err := u.socket.Read(message)
		if err != nil {
			u.t.Fatalf("no %q after %q: %v\n%s", text, all, err, u.log())
		}
		all += string(message[:n]) + "\n"
	}
	return all
}

func (u *unit) log() string {
	text, _ := os.ReadFile(u.journal.Name())
	return string(text)
}

func TestSystemdHearsOfServingAndStopping(t *testing.T) {
	t.Parallel()
	u := newUnit(t, "--bootstrap", "--drain", "--drain-timeout=1h")
	u.Env = append(u.Env, "RINGD_LEVEL_OF_SEA=1")
	u.start()
	u.await("READY=1\nSTATUS=serving")
	if _, err := os.Stat(filepath.Join(filepath.Dir(u.journal.Name()), "data", "endpoints.json")); err != nil {
		t.Errorf("ready before it serves: %v", err)
	}
	u.Process.Signal(syscall.SIGTERM)
	if told := u.await("STOPPING=1"); !strings.Contains(told, "\nEXTEND_TIMEOUT_USEC=3620000000\n") {
		t.Errorf("a member that may drain for an hour says %q", told)
	}
	if err := u.Wait(); err != nil {
		t.Error(err)
	}
	for priority, level := range map[string]string{"<4>": " level=WARN ", "<6>": " level=INFO "} {
		if !strings.Contains(u.log(), level) {
			t.Errorf("no line has%s:\n%s", level, u.log())
		}
		for line := range strings.Lines(u.log()) {
			if strings.HasPrefix(line, priority) != strings.Contains(line, level) {
				t.Errorf("wrong priority: %s", line)
			}
		}
	}
}

func TestSystemdHearsOfWaitingForAFirstCluster(t *testing.T) {
	t.Parallel()
	nobody, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer nobody.Close()
	go func() {
		for conn, err := nobody.Accept(); err == nil; conn, err = nobody.Accept() {
			conn.Close()
		}
	}()
	u := newUnit(t, "--bootstrap-expect=3", "--join="+nobody.Addr().String(), "--log-level=error")
	u.start()
	if told := u.await("READY=1"); !strings.Contains(told, "STATUS=waiting for ") || strings.Contains(u.log(), "level=INFO") {
		t.Errorf("systemd is told %q, and the log has:\n%s", told, u.log())
	}
}

func TestExitStatusTellsSystemdWhetherToRestart(t *testing.T) {
	t.Parallel()
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	missing := filepath.Join(t.TempDir(), "missing")
	ca := proctest.NewCA(t)
	expired := ca.Dir(ca.Member([]string{"a"}, []string{"127.0.0.1"}, -time.Second))
	for _, c := range []struct {
		args, says string
		status     int
	}{
		{"", "belongs to no cluster", 78},
		{"--memroy=1GiB", "unknown flag", 78},
		{"--weight=0", "--weight", 78},
		{"--config=" + missing, "no file", 78},
		{"--bootstrap --tls-dir=" + missing, "TLS", 78},
		{"--bootstrap --tls-dir=" + expired, "clock", 1},
		{"--bootstrap --http=" + busy.Addr().String(), "in use", 1},
		{"--check-config", "belongs to no cluster", 1},
	} {
		u := newUnit(t, strings.Fields(c.args)...)
		if err := u.Run(); u.ProcessState.ExitCode() != c.status || !strings.Contains(u.log(), c.says) {
			t.Errorf("ringd %s: %v, want status %d and %q\n%s", c.args, err, c.status, c.says, u.log())
		}
	}
}

func TestWhatWasTypedSetsNoPriority(t *testing.T) {
	t.Parallel()
	u := newUnit(t, "--config=level=DEBUG \n<0>"+strings.Repeat("<0>", 20_000))
	u.Run()
	if !strings.HasPrefix(u.log(), "<3>ringd: --config") {
		t.Errorf("the journal begins with %.80q", u.log())
	}
	for line := range strings.Lines(u.log()) {
		if !strings.HasPrefix(line, "<3>") || len(line) >= 48<<10 {
			t.Errorf("a line of %d bytes begins with %.80q", len(line), line)
		}
	}
}

func TestOutsideSystemdErrorsArePlain(t *testing.T) {
	t.Parallel()
	u := newUnit(t, "--weight=0")
	var stderr bytes.Buffer
	u.Env, u.Stderr = u.Env[1:], &stderr // JOURNAL_STREAM stays, as in a shell that a unit has started
	if err := u.Run(); u.ProcessState.ExitCode() != 1 || !strings.HasPrefix(stderr.String(), "ringd: ") {
		t.Errorf("%v: %s", err, &stderr)
	}
}
