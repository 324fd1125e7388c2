package process

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

// Ctl runs ringctl. A caller may change the fields of its copy.
type Ctl struct {
	Program string
	Flags   []string // come before the arguments of each run
	Wrap    []string // a command that runs the program, such as ip netns exec
	Dir     string   // the working directory; empty is that of this process
	Env     []string // nil is the environment of this process
	Stdin   string
}

// IsolatedCtl returns a ringctl that has the directory home in place of the user's home and
// environment, so that the user's own configuration can't lead it to another cluster.
func IsolatedCtl(program, home string, flags ...string) Ctl {
	return Ctl{Program: program, Flags: flags, Env: []string{"HOME=" + home, "TMPDIR=" + home}}
}

// Command returns a command that is not started yet. It is killed when ctx ends.
func (c Ctl) Command(ctx context.Context, args ...string) *exec.Cmd {
	line := slices.Concat(c.Wrap, []string{c.Program}, c.Flags, args)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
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
