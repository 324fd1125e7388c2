package e2e

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// devRun is a "ringd dev" that has printed "ready".
type devRun struct {
	pid   int
	addrs []string
	log   *devLog
	stop  func()
}

// devCommand returns a "ringd dev" with few partitions and free ports, which stops when ctx ends.
func devCommand(ctx context.Context, program, dir string, flags ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, "dev", "--partitions=8", "--base-port=0", "--no-restart", "--dir", dir)
	cmd.Args = append(cmd.Args, flags...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	return cmd
}

// startDev returns as soon as "ringd dev" prints "ready". It needs no deadline, because dev has its own.
func startDev(t *testing.T, dir string, flags ...string) *devRun {
	t.Helper()
	run := &devRun{log: new(devLog)}
	run.log.mu.pids = make(map[string]int)
	ctx, cancel := context.WithCancel(t.Context())
	cmd := devCommand(ctx, proctest.Binary(t, "ringd"), dir, flags...)
	cmd.Stderr = run.log
	run.stop = func() {
		cancel()
		_ = cmd.Wait()
	}
	t.Cleanup(func() {
		run.stop()
		if t.Failed() {
			t.Logf("log of dev:\n%s", &run.log.mu.text)
		}
	})
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	if !strings.HasPrefix(line, "ready: ") {
		t.Fatalf("dev printed %q: %v", line, err)
	}
	run.pid = cmd.Process.Pid
	run.addrs = strings.Fields(line)[3:]
	return run
}

// refusedDev returns the output of a "ringd dev" that has to fail with at most two lines.
func refusedDev(t *testing.T, dir string, flags ...string) string {
	t.Helper()
	program := proctest.Binary(t, "ringd")
	cmd := devCommand(within(t), program, dir, flags...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 1 || strings.Count(string(out), "\n") > 2 {
		t.Fatalf("dev %q ended with %v:\n%s", flags, err, out)
	}
	return string(out)
}

func TestDevServesOnceReadyAfterACrash(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for round := range 2 {
		run := startDev(t, dir)
		for i, addr := range run.addrs {
			// Unlike the Go client, this one does not retry.
			kv := proctest.KV(t, proctest.At(addr, proctest.Endpoints{GRPC: addr}))
			all := &ringdv1.WriteOptions{W: symbol(ringdv1.Count_ALL), Timeout: patient}
			if _, err := kv.Put(within(t), &ringdv1.PutRequest{Key: key(fmt.Sprint(round, i)), Value: []byte("v"), Options: all}); err != nil {
				t.Fatalf("start %d, member n%d: %v", round+1, i, err)
			}
			mustHold(t, kv, fmt.Sprint(0, i), "v")
		}
		for i := range run.addrs {
			pid := run.log.pid(fmt.Sprint("n", i))
			if pid == 0 {
				t.Fatalf("the log does not say which process n%d is", i)
			}
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
		}
		run.stop()
	}
}

func TestSecondDevLeavesTheFirstAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := startDev(t, dir, "--nodes=1")
	_, port, _ := net.SplitHostPort(first.addrs[0])
	kill := fmt.Sprint("kill ", first.pid)
	mustSay(t, refusedDev(t, dir, "--base-port", port), kill, "DEV_DIR=")
	mustSay(t, refusedDev(t, dir, "--tls"), kill, "DEV_DIR=")
	other := t.TempDir()
	mustSay(t, refusedDev(t, other, "--base-port", port), first.addrs[0], "--base-port 0")
	startDev(t, other, "--nodes=1")

	// A dev of an earlier release has no lock of its own. Only its members have.
	if err := os.Remove(filepath.Join(dir, "LOCK")); err != nil {
		t.Fatal(err)
	}
	mustSay(t, refusedDev(t, dir), "in use by another ringd")

	if _, err := os.Stat(filepath.Join(dir, "n0", "endpoints.json")); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "certs")); err == nil {
		t.Error("the second dev has issued certificates")
	}
	status := proctest.Status(t, proctest.At("n0", proctest.Endpoints{GRPC: first.addrs[0]}))
	if len(status.Members) != 1 {
		t.Errorf("the first cluster has the members %v", status.Members)
	}
}

func TestDevRefusesMoreReplicasThanMembers(t *testing.T) {
	t.Parallel()
	mustSay(t, refusedDev(t, t.TempDir(), "--nodes=1", "--replicas=3"), "--replicas is 3")
}
