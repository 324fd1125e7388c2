package job

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// lease lasts until the test ends it.
type lease struct {
	done  chan struct{}
	until time.Time
}

func (l lease) Done() <-chan struct{} { return l.done }
func (l lease) Until() time.Time      { return l.until }

// running is a script that runs as a job. All its processes share one input and one output.
type running struct {
	lease  lease
	input  *os.File
	output *bufio.Reader
	said   chan string
	ended  chan struct{}
	result Result
	err    error
}

func runScript(t *testing.T, start processStarter, script string) *running {
	t.Helper()
	return runScriptWithGrace(t, start, script, 50*time.Millisecond)
}

func runScriptWithGrace(t *testing.T, start processStarter, script string, grace time.Duration) *running {
	t.Helper()
	in, input, _ := os.Pipe()
	output, out, _ := os.Pipe()
	_ = output.SetReadDeadline(time.Now().Add(time.Minute))
	r := &running{
		lease: lease{make(chan struct{}), time.Now().Add(time.Hour)}, input: input, output: bufio.NewReader(output),
		said: make(chan string, 9), ended: make(chan struct{}),
	}
	command := exec.Command("sh", "-c", "exec 3<&0; "+script)
	command.Stdin, command.Stdout, command.Stderr = in, out, out
	go func() {
		defer close(r.ended)
		defer out.Close()
		r.result, r.err = run(t.Context(), Config{Command: command, Lease: r.lease, Grace: grace, Say: func(s string) { r.said <- s }}, start)
	}()
	t.Cleanup(func() {
		_ = errors.Join(input.Close(), output.Close())
		<-r.ended
		_ = in.Close()
	})
	return r
}

func (r *running) line(t *testing.T) string {
	t.Helper()
	line, err := r.output.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(line)
}

// awaitEnd waits until Run has returned, and no process has the output open.
func (r *running) awaitEnd(t *testing.T, want Result) {
	t.Helper()
	if _, err := io.ReadAll(r.output); err != nil {
		t.Fatalf("a process still runs: %v", err)
	}
	if <-r.ended; r.result != want || r.err != nil {
		t.Errorf("got %+v, %v; want %+v", r.result, r.err, want)
	}
}

// awaitSaid waits until Run says something, and checks that it has not returned.
func (r *running) awaitSaid(t *testing.T, words string) {
	t.Helper()
	select {
	case said := <-r.said:
		if !strings.Contains(said, words) {
			t.Errorf("Run says %q, want %q", said, words)
		}
	case <-r.ended:
		t.Fatalf("Run has returned before it said %q", words)
	}
}

// stubborn is a process that says that it runs, and ends only with the script's input or by SIGKILL.
const stubborn = `sh -c 'trap "" TERM; echo; exec cat' <&3`

// escapes are the ways in which a script can leave a process behind.
var escapes = map[string]string{
	"background":  stubborn + " &",
	"own group":   "bash -c 'set -m; \"$@\" &' bash " + stubborn + ";",
	"own session": "setsid " + stubborn + " &",
	"double fork": "(setsid " + stubborn + " &);",
}

func TestRunWaitsForEveryProcess(t *testing.T) {
	t.Parallel()
	for name, escape := range escapes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runScript(t, start, escape+" exit 7")
			r.line(t)
			r.awaitSaid(t, "the command has ended")
			_ = r.input.Close()
			r.awaitEnd(t, Result{Started: true, Code: 7})
		})
	}
}

func TestLostLeaseStopsEveryProcess(t *testing.T) {
	t.Parallel()
	for name, escape := range escapes {
		t.Run(name, func(t *testing.T) {
			r := runScript(t, start, `trap "" TERM; `+escape+" cat")
			r.line(t)
			close(r.lease.done)
			r.awaitEnd(t, Result{Started: true, Code: 128 + 9})
		})
	}
}

func TestJobMayHandleSIGTERMAfterALostLease(t *testing.T) {
	t.Parallel()
	r := runScriptWithGrace(t, start, `exec 2>/dev/null; trap 'echo asked; exit 3' TERM; echo; for _ in $(seq 600); do sleep 0.1; done`, time.Hour)
	r.line(t)
	close(r.lease.done)
	if line := r.line(t); line != "asked" {
		t.Errorf("the job says %q", line)
	}
	r.awaitEnd(t, Result{Started: true, Code: 3})
}

func TestCommandThatCannotStart(t *testing.T) {
	program := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(program, []byte("no program"), 0o600); err != nil {
		t.Fatal(err)
	}
	result, err := Run(t.Context(), Config{Command: exec.Command(program), Lease: lease{until: time.Now().Add(time.Hour)}})
	if result.Started || !errors.Is(err, syscall.EACCES) {
		t.Errorf("got %+v, %v", result, err)
	}
}

func TestExpiredLeaseStartsNoCommand(t *testing.T) {
	result, err := Run(t.Context(), Config{Command: exec.Command("true"), Lease: lease{until: time.Now()}})
	if result.Started || err == nil || !strings.Contains(err.Error(), "the lease expired") {
		t.Errorf("got %+v, %v", result, err)
	}
}

func TestKilledKeeperIsReported(t *testing.T) {
	r := runScript(t, start, `cat <&3 & echo $PPID; wait`)
	keeper, err := strconv.Atoi(r.line(t))
	if p, _ := readProcess(strconv.Itoa(keeper)); err != nil || p.parent != os.Getpid() {
		t.Fatalf("%+v is no keeper: %v", p, err)
	}
	_ = syscall.Kill(keeper, syscall.SIGKILL)
	if <-r.ended; !r.result.MayRun || !errors.Is(r.err, ErrUnwatched) {
		t.Errorf("got %+v, %v", r.result, r.err)
	}
}

// A keeper that dies before its first report may have started the command. Here Go's runtime ends it.
func TestKeeperThatDiesUnheardIsReported(t *testing.T) {
	command := exec.Command("true")
	command.Env = []string{"GOMEMLIMIT=no number"}
	result, err := Run(t.Context(), Config{Command: command, Lease: lease{until: time.Now().Add(time.Hour)}, Grace: time.Second})
	if !result.MayRun || !errors.Is(err, ErrUnwatched) {
		t.Errorf("got %+v, %v", result, err)
	}
}

// A process group is what macOS has.
func TestProcessGroup(t *testing.T) {
	t.Parallel()
	if foregroundGroup() != 0 {
		t.Skip("in the foreground of a terminal, a job has no group")
	}
	r := runScript(t, func(command *exec.Cmd, _ time.Time) (processController, error) { return startGroup(command) }, stubborn+" & exit 7")
	r.awaitSaid(t, "the lock covers only")
	r.line(t)
	r.awaitSaid(t, "the command has ended")
	close(r.lease.done)
	r.awaitEnd(t, Result{Started: true, Code: 7, MayRun: true})
}

// The caller may be paused as soon as the job has started, and then tells the keeper nothing more.
func TestJobOfAPausedCallerIsKilled(t *testing.T) {
	t.Parallel()
	all, err := start(exec.Command("sleep", "20"), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	code, _ := all.waitCommand()
	if err := all.waitRest(); err != nil || code != 128+9 {
		t.Errorf("the job has ended with %d, %v; want SIGKILL", code, err)
	}
}
