package proctest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Main runs a package's tests. It hides the configuration of whoever runs them from ringctl.
func Main(m *testing.M) {
	_ = os.Setenv("RINGCTL_CONFIG", os.DevNull) // fails only for a malformed name
	os.Exit(m.Run())
}

// Ctl runs ringctl. A test may change the fields of its copy.
type Ctl struct {
	Program string
	Flags   []string // come before the arguments of each run
	Wrap    []string // a command that runs the program, such as ip netns exec
	Dir     string   // the working directory; empty is that of the test
	Env     []string // nil is the environment of the test
	Stdin   string
}

// NewCtl returns the ringctl of the present source, with these flags for each run.
func NewCtl(t testing.TB, flags ...string) Ctl {
	t.Helper()
	return Ctl{Program: Binary(t, "ringctl"), Flags: flags}
}

// Ctl returns a ringctl that connects to the members that run now, and gives each request a generous timeout.
func (c *Cluster) Ctl() Ctl {
	c.t.Helper()
	ctl := NewCtl(c.t, "--addr", strings.Join(c.Addrs(), ","), "--timeout", Within.String())
	if dir := c.Members[0].ClientTLSDir; dir != "" {
		ctl.Flags = append(ctl.Flags, "--tls-dir", dir)
	}
	return ctl
}

// Command returns a command that is not started yet. It is killed when ctx ends.
func (c Ctl) Command(ctx context.Context, args ...string) *exec.Cmd {
	line := slices.Concat(c.Wrap, []string{c.Program}, c.Flags, args)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir = c.Dir
	cmd.Env = c.Env
	if c.Stdin != "" {
		cmd.Stdin = strings.NewReader(c.Stdin)
	}
	return cmd
}

// Result is how a run of ringctl has ended.
type Result struct {
	Stdout, Stderr string
	// Code is the exit code. It is -1 if ringctl did not start, or was killed.
	Code int
	// Err is nil if ringctl has succeeded. Otherwise its text includes Stderr.
	Err error
}

// Output returns all that ringctl has printed.
func (r Result) Output() string { return r.Stdout + r.Stderr }

// Run runs ringctl until it ends.
func (c Ctl) Run(ctx context.Context, args ...string) Result {
	var stdout, stderr strings.Builder
	cmd := c.Command(ctx, args...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, &stderr)
	}
	return Result{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode(), Err: err}
}

// Must runs ringctl, and ends the test unless it succeeds.
func (c Ctl) Must(t testing.TB, args ...string) Result {
	t.Helper()
	r := c.Run(t.Context(), args...)
	if r.Err != nil {
		t.Fatalf("ringctl %q: %v\n%s", args, r.Err, r.Stdout)
	}
	return r
}
