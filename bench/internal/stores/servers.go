package stores

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/ringd/ringd/internal/testing/process"
)

// startWithin limits the start of a cluster.
const startWithin = 60 * time.Second

// serverProcesses are the processes of one cluster. They end with this process.
type serverProcesses struct{ all []*childProcess }

type childProcess struct {
	cmd  *exec.Cmd
	log  string // path of its output
	done chan struct{}
}

// start starts one more server, whose output goes to a file in dir.
func (s *serverProcesses) start(dir, name, program string, args ...string) error {
	one, err := startChild(filepath.Join(dir, name+".log"), program, args)
	if err != nil {
		return fmt.Errorf("starting %s: %w", name, err)
	}
	s.all = append(s.all, one)
	return nil
}

// startChild starts a program, and appends its output to the file at logPath.
func startChild(logPath, program string, args []string) (*childProcess, error) {
	log, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	one := &childProcess{cmd: cmd, log: log.Name(), done: make(chan struct{})}
	go func() {
		_ = cmd.Wait()
		close(one.done)
	}()
	return one, nil
}

// kill kills the server, and returns when it has ended.
func (c *childProcess) kill() {
	_ = c.cmd.Process.Kill()
	<-c.done
}

// Signal implements StrictCluster.
func (s *serverProcesses) Signal(member int, signal syscall.Signal) error {
	return s.all[member].cmd.Process.Signal(signal)
}

// Revive implements StrictCluster.
func (s *serverProcesses) Revive(_ context.Context, member int) error {
	old := s.all[member]
	old.kill()
	one, err := startChild(old.log, old.cmd.Path, old.cmd.Args[1:])
	if err == nil {
		s.all[member] = one
	}
	return err
}

// serve starts a server that is part of this program.
func (s *serverProcesses) serve(dir, kind string, self int, ports []int) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	args := []string{"serve", kind, dir, strconv.Itoa(self)}
	for _, p := range ports {
		args = append(args, strconv.Itoa(p))
	}
	return s.start(dir, fmt.Sprintf("%s%d", kind, self), program, args...)
}

// Pids implements Cluster.
func (s *serverProcesses) Pids() []int {
	var pids []int
	for _, one := range s.all {
		pids = append(pids, one.cmd.Process.Pid)
	}
	return pids
}

// kill kills all servers. Their data is not needed any more.
func (s *serverProcesses) kill() {
	for _, one := range s.all {
		one.kill()
	}
}

// ready calls ask until it returns no error. It gives up when a server ends.
func (s *serverProcesses) ready(ctx context.Context, ask func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	return Wait(ctx, func(ctx context.Context) error {
		for _, one := range s.all {
			select {
			case <-one.done:
				cancel()
				return fmt.Errorf("a server exited during startup: see %s:\n%s", one.log, tail(one.log))
			default:
			}
		}
		return ask(ctx)
	})
}

// Wait calls ask until it returns no error. When ctx ends, it returns the last error.
func Wait(ctx context.Context, ask func(context.Context) error) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	var last error
	for {
		try, stop := context.WithTimeout(ctx, 5*time.Second)
		err := ask(try)
		stop()
		if err == nil {
			return nil
		}
		if last == nil || !errors.Is(err, context.Canceled) {
			last = err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), last)
		}
	}
}

func tail(path string) string {
	raw, _ := os.ReadFile(path)
	return string(raw[max(0, len(raw)-2000):])
}

// freePorts returns n ports of 127.0.0.1 that nothing listens on now.
func freePorts(n int) ([]int, error) { return process.FreePorts("127.0.0.1", n) }

// listens returns nil if a server accepts connections at port.
func listens(ctx context.Context, port int) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", local(port))
	if err != nil {
		return err
	}
	return conn.Close()
}

func local(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
