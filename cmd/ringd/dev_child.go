package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/daemon"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/member"
)

// restartAfter is how long a child that has ended stays down.
const restartAfter = time.Second

// supervise runs the child's process, and starts it again when it ends, until ctx ends or the member has left
// the cluster. It then stops the process, and kills it if it does not stop.
func (m *child) supervise(ctx context.Context) {
	for first := true; ; first = false {
		err := m.run(ctx)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			m.logs.line(m.name, "ended by itself, and is not started again")
			return
		}
		m.logs.line(m.name, fmt.Sprintf("died: %v", err))
		if _, never := member.ReadEndpoints(m.dir); never != nil && first {
			m.failed <- fmt.Errorf("member %s did not start: its last words are above", m.name)
			return
		}
		if m.noRestart {
			return
		}
		if !clock.Sleep(ctx, restartAfter) {
			return
		}
	}
}

func (m *child) run(ctx context.Context) error {
	args := slices.Concat(m.args, m.redisArgs())
	if m.join != "" {
		args = append(args, "--join", m.join)
	}
	// The file of an earlier process has other addresses.
	if err := member.RemoveEndpoints(m.dir); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, m.program, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = daemon.StopWithin + time.Second
	// The child has a process group of its own, so that Ctrl-C does not reach it. This process stops its
	// children before it ends. If this process is killed, they are ended, too.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	out, in, err := os.Pipe()
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = in, in
	err = cmd.Start()
	_ = in.Close()
	if err != nil {
		_ = out.Close()
		return err
	}
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		m.logs.copy(m.name, out)
		_ = out.Close()
	}()
	m.logs.line(m.name, fmt.Sprintf("runs as process %d", cmd.Process.Pid))
	err = cmd.Wait()
	<-copied
	return err
}

// address waits until the child serves, and returns its address.
func (m *child) address(ctx context.Context) (string, error) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		if at, err := member.ReadEndpoints(m.dir); err == nil {
			return at.GRPC, nil
		}
		select {
		case <-tick.C:
		case err := <-m.failed:
			return "", err
		case <-ctx.Done():
			return "", fmt.Errorf("member %s did not come up in time: see its log above", m.name)
		}
	}
}

// waitCommitted waits until the cluster has the given number of members, commits the first plan if partitions
// have no owners yet, and waits until every member has that ring.
func waitCommitted(ctx context.Context, c *client.Client, nodes int) error {
	return repeatUntilDone(ctx, func() (bool, error) { return tryCommit(ctx, c.Admin(), nodes) })
}

// repeatUntilDone calls try until it is done, and returns the error of that call.
func repeatUntilDone(ctx context.Context, try func() (done bool, _ error)) error {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	var last error
	for {
		done, err := try()
		if done {
			return err
		}
		if err != nil {
			last = err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("the cluster did not get ready within %v: %w", devReadyWithin, last)
		}
	}
}

func tryCommit(ctx context.Context, admin ringdv1.AdminClient, nodes int) (bool, error) {
	status, err := admin.Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return false, err
	}
	if len(status.Members) < nodes {
		return false, fmt.Errorf("%d of %d members have joined", len(status.Members), nodes)
	}
	if !status.HasOwners {
		_, err := admin.Commit(ctx, &ringdv1.CommitRequest{Epoch: status.Epoch})
		return false, err
	}
	for _, m := range status.Members {
		if m.Liveness != ringdv1.Member_ALIVE {
			return false, fmt.Errorf("member %s is not up yet", m.Name)
		}
	}
	return true, nil
}

// lineWriter combines the lines of several sources in one stream.
type lineWriter struct {
	to io.Writer
	mu sync.Mutex
}

func (w *lineWriter) line(name, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fmt.Fprintf(w.to, "%s | %s\n", name, text)
}

// copy copies r to the stream line by line, until r ends. Lines that are longer than the buffer are cut.
func (w *lineWriter) copy(name string, r io.Reader) {
	lines := bufio.NewReaderSize(r, 64<<10)
	for {
		line, err := lines.ReadSlice('\n')
		if len(line) > 0 {
			w.line(name, string(bytes.TrimRight(line, "\n")))
		}
		if err != nil && err != bufio.ErrBufferFull {
			return
		}
	}
}
