package command

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/proctest"
)

// newTerminal returns the programs' end of a new pseudo-terminal.
func newTerminal(t *testing.T) *os.File {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { _ = master.Close() })
	must(unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(master.Fd()), unix.TIOCGPTN)
	must(err)
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	must(err)
	t.Cleanup(func() { _ = terminal.Close() })
	return terminal
}

func TestLockIsLostOnATerminal(t *testing.T) {
	address := startMember(t)
	at := func(t *testing.T) *session {
		return &session{t: t, in: strings.NewReader(""), env: map[string]string{addrVariable: address}}
	}
	at(t).ok("status", "--wait", "1m")
	at(t).ok(words("bucket-type create locks --strict")...)
	for name, c := range map[string]struct {
		shell, script string
		warns         bool
	}{
		"foreground": {`exec "$@"`, `echo; exec sleep 100`, true},
		"background": {`set -m; "$@" & wait $!`, `sleep 100 & echo; wait`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), proctest.Within)
			defer cancel()
			h := &lockHolder{Cmd: exec.CommandContext(ctx, "sh", "-c", c.shell, "sh", os.Args[0], "lock", name, "--ttl", "4s", "--", "sh", "-c", c.script)}
			h.Env = []string{asRingctl + "=1", addrVariable + "=" + address, "RINGCTL_CONFIG=" + os.DevNull, "PATH=" + os.Getenv("PATH")}
			h.Stdin, h.Stderr, h.SysProcAttr = newTerminal(t), &h.errOut, &syscall.SysProcAttr{Setsid: true, Setctty: true}
			out, _ := h.StdoutPipe()
			must(h.Start())
			context.AfterFunc(ctx, func() { _ = out.Close() })
			h.out = bufio.NewReader(out)
			if _, err := h.out.ReadString('\n'); err != nil {
				t.Fatalf("%v: %v\n%s", err, h.Wait(), h.errOut.String())
			}
			at(t).ok(words("delete --bucket-type locks locks", name)...)
			if h.ends(t, exit.Unknown, ""); strings.Contains(h.errOut.String(), "may still run") != c.warns {
				t.Errorf("stderr is %q", h.errOut.String())
			}
		})
	}
}
