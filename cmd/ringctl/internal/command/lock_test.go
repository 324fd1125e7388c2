//go:build unix

package command

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// These environment variables make the test binary act as ringctl, so that tests can send it signals, or as a member with
// the given data directory.
const (
	asRingctl = "RINGCTL_TEST_AS_RINGCTL"
	asMember  = "RINGCTL_TEST_AS_MEMBER"
)

func init() {
	if os.Getenv(asRingctl) != "" {
		os.Exit(int(Main(context.Background(), os.Args[1:], os.Getenv, "test", cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr})))
	}
	if dir := os.Getenv(asMember); dir != "" {
		c := member.DefaultConfig()
		c.DataDir, c.Listen, c.Gossip, c.HTTP = dir, "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
		c.BootstrapExpect, c.Partitions, c.Replicas, c.Logger = 1, 8, 1, slog.New(slog.DiscardHandler)
		m, err := member.Start(context.Background(), c)
		must(err)
		fmt.Println(m.Endpoints().GRPC)
		_, _ = io.ReadAll(os.Stdin) // until the test has ended
		os.Exit(0)
	}
}

// startMember starts a cluster of one real member, and returns its address.
func startMember(t *testing.T) (address string) {
	m := exec.Command(os.Args[0])
	m.Env, m.Stderr = []string{asMember + "=" + t.TempDir()}, t.Output()
	in, _ := m.StdinPipe()
	out, _ := m.StdoutPipe()
	if err := m.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = in.Close()
		_ = m.Wait()
	})
	if _, err := fmt.Fscanln(out, &address); err != nil {
		t.Fatal(err)
	}
	return address
}

// lockHolder is a ringctl process that holds a lock.
type lockHolder struct {
	*exec.Cmd
	in     io.WriteCloser
	out    *bufio.Reader
	errOut lockedBuffer
}

// holdLock runs script under a lock. It returns when the script has printed its first line, and returns that line.
func holdLock(t *testing.T, address, script string, args ...string) (*lockHolder, string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), proctest.Within)
	t.Cleanup(cancel)
	h := &lockHolder{Cmd: exec.CommandContext(ctx, os.Args[0], append(append([]string{"lock"}, args...), "--", "sh", "-c", script)...)}
	h.Env = []string{asRingctl + "=1", addrVariable + "=" + address, "RINGCTL_CONFIG=" + os.DevNull, "PATH=" + os.Getenv("PATH")}
	h.Stderr, h.SysProcAttr = &h.errOut, &syscall.SysProcAttr{Setsid: true} // without the terminal of the test
	h.in, _ = h.StdinPipe()
	out, _ := h.StdoutPipe()
	if err := h.Start(); err != nil {
		t.Fatal(err)
	}
	context.AfterFunc(ctx, func() { _ = out.Close() })
	h.out = bufio.NewReader(out)
	line, err := h.out.ReadString('\n')
	if err != nil {
		t.Fatalf("%v: %v\n%s", err, h.Wait(), h.errOut.String())
	}
	return h, strings.TrimSpace(line)
}

// ends waits until ringctl and all processes that share its output have ended. It checks the exit code and the output.
func (h *lockHolder) ends(t *testing.T, code exit.Code, output string) {
	t.Helper()
	rest, err := io.ReadAll(h.out)
	if err != nil {
		t.Fatalf("a process is still running: %v", err)
	}
	_ = h.Wait()
	if got := h.ProcessState.ExitCode(); got != int(code) || string(rest) != output {
		t.Errorf("exit code %d and output %q, want %d and %q\n%s", got, rest, code, output, h.errOut.String())
	}
}

// interruptWaiting interrupts "ringctl lock" when it has said why it waits. That line and the error have to contain why.
func interruptWaiting(t *testing.T, s *session, name, why string) {
	t.Helper()
	s.withFakeClock(func(s *session) { // the command looks for the reason only for cli.ExplainTimeout
		t := s.t
		ctx, cancel := context.WithTimeout(t.Context(), proctest.Within)
		defer cancel()
		errOut := &interruptingBuffer{interrupt: cancel}
		s.errOut = errOut
		code, out, _ := s.runContext(ctx, "lock", name, "--", "echo", "ran")
		waiting, last, _ := strings.Cut(strings.TrimSpace(errOut.String()), "\n")
		if code != exit.Failed || out != "" || !strings.HasPrefix(waiting, "Waiting for lock") || !strings.HasPrefix(last, "ringctl: interrupted") {
			t.Fatalf("exit code %d, output %q\n%s", code, out, errOut)
		}
		if !strings.Contains(waiting, why) || !strings.Contains(last, why) {
			t.Errorf("want %q in both lines of\n%s", why, errOut)
		}
	})
}

// givesUpWaiting checks the error of "ringctl lock --wait".
func givesUpWaiting(t *testing.T, s *session, name, wait string, code exit.Code, says string) {
	t.Helper()
	s.withFakeClock(func(s *session) { s.fails(code, says, "lock", name, "--wait", wait, "--", "true") })
}

// interruptingBuffer is a buffer that calls interrupt when it is written to.
type interruptingBuffer struct {
	lockedBuffer
	interrupt func()
}

func (b *interruptingBuffer) Write(p []byte) (int, error) {
	defer b.interrupt()
	return b.lockedBuffer.Write(p)
}

func TestLockNamesTheErrorOfTheCluster(t *testing.T) {
	t.Parallel()
	s := startReal(t)
	s.ok("bucket-type", "create", "locks", "--strict")
	s.member.setHook(func(*ringdv1.PipelineRequest) *ringdv1.ErrorDetail {
		return &ringdv1.ErrorDetail{Code: int32(codes.Unavailable), Message: "1 of 2 owners answered"}
	})
	givesUpWaiting(t, s, "l", "1s", exit.Unavailable, "1 of 2 owners answered")
	interruptWaiting(t, s, "l", "1 of 2 owners answered")
}

func TestLock(t *testing.T) {
	address := startMember(t)
	at := func(t *testing.T) *session {
		return &session{t: t, in: strings.NewReader(""), env: map[string]string{addrVariable: address}}
	}
	s := at(t)
	s.ok("status", "--wait", "1m")
	s.fails(exit.NotFound, "ringctl bucket-type create locks --strict", "lock", "l", "--", "true")
	s.ok(words("bucket-type create locks --strict")...)

	t.Run("typed wrong", func(t *testing.T) {
		s := at(t)
		s.fails(exit.Usage, "--strict", "lock", "l", "--bucket-type", "default", "--", "true")
		s.fails(exit.Usage, "NAME -- COMMAND", "lock", "l", "true")
		s.fails(exit.Usage, "NAME -- COMMAND", "lock", "--", "true")
		s.fails(exit.Usage, "NAME -- COMMAND", "lock", "l", "--")
		s.fails(exit.Usage, "at least 1s", "lock", "l", "--ttl", "10ms", "--", "true")
		s.fails(exit.Usage, "--no-wait", "lock", "l", "--wait", "0s", "--", "true")
		s.fails(exit.NotFound, "sh -c", "lock", "l", "--", "echo a b")
	})
	t.Run("streams, token and exit code", func(t *testing.T) {
		s := at(t)
		h, line := holdLock(t, address, `echo $RINGD_LOCK_NAME $RINGD_LOCK_TOKEN; cat; echo said >&2; exit 42`, "a", "--ttl", "1h")
		s.fails(exit.Precondition, "process "+strconv.Itoa(h.Process.Pid), "lock", "a", "--no-wait", "--", "true")
		if code, out, _ := s.run("lock", "a", "--wait", "200ms", "--", "echo", "ran"); code == exit.OK || out != "" {
			t.Errorf("--wait: exit code %d, output %q", code, out)
		}
		_, _ = io.WriteString(h.in, "input")
		_ = h.in.Close()
		if h.ends(t, 42, "input"); h.errOut.String() != "said\n" {
			t.Errorf("stderr is %q", h.errOut.String())
		}
		first, _ := strconv.ParseUint(strings.TrimPrefix(line, "a "), 10, 63)
		second, _ := strconv.ParseUint(s.ok("lock", "a", "--no-wait", "--", "sh", "-c", "printf $RINGD_LOCK_TOKEN"), 10, 63)
		if first == 0 || second <= first {
			t.Errorf("token %d came after %q", second, line)
		}
	})
	t.Run("the holder is named", func(t *testing.T) {
		t.Parallel()
		h, _ := holdLock(t, address, `echo; cat`, "e", "--ttl", "1h")
		holder := `held by "process ` + strconv.Itoa(h.Process.Pid)
		interruptWaiting(t, at(t), "e", holder)
		givesUpWaiting(t, at(t), "e", "2s", exit.Precondition, "gave up after 2s: the lock is "+holder)
		_ = h.in.Close()
		h.ends(t, exit.OK, "")
	})
	t.Run("signals", func(t *testing.T) {
		h, _ := holdLock(t, address, `echo; exec sleep 100`, "b", "--ttl", "1h")
		_ = h.Process.Signal(syscall.SIGTERM)
		h.ends(t, 128+15, "")
		at(t).ok("lock", "b", "--no-wait", "--", "true")
	})
	t.Run("ringctl is killed", func(t *testing.T) {
		t.Parallel()
		h, _ := holdLock(t, address, `sleep 100 & echo; wait`, "c", "--ttl", "5s") // the lease has to last until the kill
		_ = h.Process.Kill()
		h.ends(t, -1, "")
		at(t).ok("lock", "c", "--wait", "1m", "--", "true")
	})
	t.Run("the lock is lost", func(t *testing.T) {
		t.Parallel()
		// The job ignores SIGTERM, because a busy machine may not run a handler within the grace period. Package job tests
		// such a handler with a longer period.
		const ttl = 4 * time.Second
		began := time.Now()
		h, _ := holdLock(t, address, `trap '' TERM; sleep 100 & echo; wait`, "d", "--ttl", ttl.String())
		at(t).ok(words("delete locks d --bucket-type locks")...)
		h.ends(t, exit.Unknown, "")
		if !strings.Contains(h.errOut.String(), "the lease was lost") {
			t.Errorf("stderr is %q", h.errOut.String())
		}
		const firstRenewal, grace = ttl / 4, ttl / 10
		if took := time.Since(began); took < firstRenewal+grace {
			t.Errorf("the job was killed after %v, before its grace period was over", took)
		}
	})
}
