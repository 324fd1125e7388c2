package process

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
)

// ErrNotRunning says that the process was not started, or has ended.
var ErrNotRunning = errors.New("it is not running")

// ErrEnded says that the process has ended instead of serving.
var ErrEnded = errors.New("ended before it served")

// StopWithin is a little more than the time that a member allows itself for a clean stop.
const StopWithin = 15 * time.Second

// Endpoints are the addresses at which a member serves. The member writes them into its data directory.
type Endpoints struct {
	GRPC   string `json:"grpc"`
	Gossip string `json:"gossip"`
	HTTP   string `json:"http"`
	// Redis and RedisSentinel are empty unless the arguments ask for them.
	Redis         string `json:"redis"`
	RedisSentinel string `json:"redis_sentinel"`
}

// Process is a ringd process. It may be started again after it has ended. The exported fields,
// except At, have to be set before Begin. Only one goroutine at a time may call Begin and Serving;
// the other methods may be called by several.
type Process struct {
	Name    string
	Dir     string    // its data directory
	Program string    // path of ringd
	Host    string    // the address that it listens on
	Port    int       // for gRPC; gossip and HTTP use the next two; 0 chooses free ports
	Args    []string  // arguments for every start
	Wrap    []string  // a command that runs the program, such as ip netns exec
	Output  io.Writer // gets the output of the process
	// At is where the process serves. Serving sets it.
	At Endpoints

	last atomic.Pointer[processRun]
}

// processRun is one run of the process, from its start to its end.
type processRun struct {
	cmd  *exec.Cmd
	done chan struct{}
	err  error // of Wait, once done is closed
}

func (r *processRun) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// Begin starts the process. Args are additional arguments for this start. Begin does not wait until
// the process serves.
func (p *Process) Begin(args ...string) error {
	if p.Running() {
		return fmt.Errorf("starting %s: it is already running", p.Name)
	}
	// The file of an earlier process has other addresses.
	if err := os.Remove(p.endpoints()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	line := append([]string{}, p.Wrap...)
	line = append(line, p.Program, "--name", p.Name, "--data-dir", p.Dir,
		"--listen", p.listen(0), "--gossip", p.listen(1), "--http", p.listen(2))
	line = append(line, p.Args...)
	line = append(line, args...)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Stdout, cmd.Stderr = p.Output, p.Output
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("starting %s: %w", p.Name, err)
	}
	r := &processRun{cmd: cmd, done: make(chan struct{})}
	p.last.Store(r)
	go func() {
		r.err = cmd.Wait()
		close(r.done)
	}()
	return nil
}

func (p *Process) listen(offset int) string {
	port := 0
	if p.Port > 0 {
		port = p.Port + offset
	}
	return net.JoinHostPort(p.Host, strconv.Itoa(port))
}

func (p *Process) endpoints() string { return filepath.Join(p.Dir, "endpoints.json") }

// Serving waits until the process serves. It returns an [ErrEnded] if the process ends before that,
// and another error if ctx does.
func (p *Process) Serving(ctx context.Context) error {
	r := p.last.Load()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		if raw, err := os.ReadFile(p.endpoints()); err == nil {
			if json.Unmarshal(raw, &p.At) == nil {
				return nil
			}
		}
		select {
		case <-r.done:
			return fmt.Errorf("%s %w: %w", p.Name, ErrEnded, ExitReason(r.err))
		case <-ctx.Done():
			return fmt.Errorf("%s does not serve: %w", p.Name, ctx.Err())
		case <-tick.C:
		}
	}
}

// ExitReason returns an error that describes how a process has exited, even if err is nil.
func ExitReason(err error) error {
	if err == nil {
		return errors.New("exit code 0")
	}
	return err
}

// Running reports whether the process is running.
func (p *Process) Running() bool {
	r := p.last.Load()
	return r != nil && !r.ended()
}

// Done returns a channel that is closed when the last run has ended.
func (p *Process) Done() <-chan struct{} { return p.last.Load().done }

// Err returns how the last run has ended, after Done is closed. It is nil for exit code 0, and otherwise an
// *exec.ExitError.
func (p *Process) Err() error { return p.last.Load().err }

// Pid returns the process id of the last run.
func (p *Process) Pid() int { return p.last.Load().cmd.Process.Pid }

// Signal sends a signal to the process. After SIGSTOP, it returns once the process stands still.
func (p *Process) Signal(s syscall.Signal) error {
	if !p.Running() {
		return fmt.Errorf("%s: signal %v: %w", p.Name, s, ErrNotRunning)
	}
	if err := p.last.Load().cmd.Process.Signal(s); err != nil {
		return fmt.Errorf("%s: signal %v: %w", p.Name, s, err)
	}
	// One thread receives the signal and stops the others. On a busy machine, they keep serving
	// requests until that thread is scheduled.
	for limit := time.Now().Add(pauseWithin); s == syscall.SIGSTOP &&
		hasActiveThread(p.Pid()); time.Sleep(time.Millisecond) {
		if time.Now().After(limit) {
			return fmt.Errorf("%s still runs %v after SIGSTOP", p.Name, pauseWithin)
		}
	}
	return nil
}

// Pause stops the process until Resume. It returns once no thread is within a system call any more.
func (p *Process) Pause() error { return p.Signal(syscall.SIGSTOP) }

// Resume ends a pause.
func (p *Process) Resume() error { return p.Signal(syscall.SIGCONT) }

// pauseWithin bounds the wait for SIGSTOP to take effect. A thread in an fsync stops only when the
// call returns.
const pauseWithin = time.Minute

// Kill ends the process like kill -9, and returns when it has ended. If the process is not running,
// Kill does nothing.
func (p *Process) Kill() {
	r := p.last.Load()
	if r == nil || r.ended() {
		return
	}
	_ = r.cmd.Process.Signal(syscall.SIGKILL)
	<-r.done
}

// Stop ends the process cleanly and returns its error. If that takes longer than the given time, it
// kills the process and returns an error that says so.
func (p *Process) Stop(within time.Duration) error {
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	r := p.last.Load()
	late := time.NewTimer(within)
	defer late.Stop()
	select {
	case <-r.done:
		if r.err != nil {
			return fmt.Errorf("%s stopped with %w", p.Name, r.err)
		}
		return nil
	case <-late.C:
		p.Kill()
		return fmt.Errorf("%s did not stop within %v", p.Name, within)
	}
}
