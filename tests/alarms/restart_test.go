package alarms

import (
	"bufio"
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

var stopCheck = flag.String("alarms.stop-check", `ringctl ok-to-stop "$name" --wait`,
	"the check before each stop in TestRollingRestart; with \"true\", the test has to fail")

// restartLoop is the rolling restart of docs/cluster.md. In place of ssh and systemctl, it prints a line, and
// waits until the test has restarted the member.
const restartLoop = `for name in "$@"; do
	%s || exit
	echo "restart $name"
	read -r done
done 2>&1`

// requestWithin is the time for a request, with all its attempts.
const requestWithin = 15 * time.Second

// TestRollingRestart restarts each member as soon as "ringctl ok-to-stop" allows it, in a cluster that has
// no copy to spare at first. No request of a client that fails over may fail.
func TestRollingRestart(t *testing.T) {
	for _, row := range []struct {
		name string
		// begin causes the situation, and returns what ends it.
		begin func(*trial) (end func())
		// refusal matches the reason for which the loop has to wait.
		refusal string
	}{
		{"rebuild", rebuildSlowly, `m2 has incomplete copies of partitions? \d`},
		{"member_down", keepDown, `m2 does not serve`},
		{"join", joinSlowly, `slots are moving to m3`},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			tr := &trial{T: t, patience: 1}
			tr.start(3, proctest.Host(proctest.RandomHost()))
			values := tr.storeValues()
			end := row.begin(tr)
			requests := tr.startReadsAndWrites(values)
			hasWaited := tr.restartAll(requests, regexp.MustCompile(row.refusal), end)
			requests.stop()
			t.Logf("%d requests, of which %d failed", requests.calls.Load(), requests.failed.Load())
			if err := requests.lastError.Load(); err != nil {
				t.Errorf("the last failure: %v", *err)
			}
			if !hasWaited {
				t.Errorf("the loop has never waited because of %q", row.refusal)
			}
		})
	}
}

// storeValues stores more than the lowest transfer_rate moves in some minutes. The keys are the indexes of the values.
func (t *trial) storeValues() (values [][]byte) {
	for i := range 200 {
		values = append(values, noise(100<<10))
		t.put(fmt.Sprint(i), values[i], client.W(client.All))
	}
	return values
}

// slowTransfers makes rebuilds and moves take as long as with real data.
func (t *trial) slowTransfers() (end func()) {
	t.set("transfer_rate", "64KiB")
	return func() { t.set("transfer_rate", "64MiB") }
}

func rebuildSlowly(t *trial) (end func()) {
	end = t.slowTransfers()
	m := t.Members[2]
	m.Stop()
	check(t.T, os.RemoveAll(filepath.Join(m.Dir, "store")))
	startAtSameAddress(m)
	return end
}

func keepDown(t *trial) (end func()) {
	t.Members[2].Kill()
	return func() { startAtSameAddress(t.Members[2]) }
}

func joinSlowly(t *trial) (end func()) {
	end = t.slowTransfers()
	join(t.T, t.Cluster, t.flags(), proctest.Host(t.Members[0].Host))
	t.Commit()
	return end
}

func startAtSameAddress(m *proctest.Process) {
	m.Start("--listen", m.At.GRPC, "--gossip", m.At.Gossip, "--http", m.At.HTTP)
}

// startReadsAndWrites reads the given values, and writes other keys.
func (t *trial) startReadsAndWrites(values [][]byte) *load {
	b := t.client.Bucket(bucket)
	return startLoad(t.T, 50, 16, func(ctx context.Context, i int) error {
		ctx, cancel := context.WithTimeout(ctx, requestWithin)
		defer cancel()
		if i%2 == 0 {
			_, err := b.Put(ctx, fmt.Sprint("new-", i), noise(100))
			return err
		}
		key := i / 2 % len(values)
		o, err := b.Get(ctx, fmt.Sprint(key))
		if err == nil && (len(o.Siblings) != 1 || !bytes.Equal(o.Siblings[0].Value, values[key])) {
			return fmt.Errorf("key %d has another value", key)
		}
		return err
	})
}

// restartAll runs restartLoop over all members. It calls end once the loop waits for the given reason,
// and reports whether that has happened.
func (t *trial) restartAll(requests *load, refusal *regexp.Regexp, end func()) (hasWaited bool) {
	args := []string{"-c", fmt.Sprintf(restartLoop, *stopCheck), "sh"}
	var addrs []string
	for _, m := range t.Members {
		args = append(args, m.Name)
		addrs = append(addrs, m.At.GRPC)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*proctest.Within)
	defer cancel()
	loop := exec.CommandContext(ctx, "sh", args...)
	loop.Env = t.shellEnvironment(strings.Join(addrs, ","))
	loop.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	loop.Cancel = func() error { return syscall.Kill(-loop.Process.Pid, syscall.SIGKILL) } // also a ringctl that waits
	restarted, err := loop.StdinPipe()
	check(t.T, err)
	output, err := loop.StdoutPipe()
	check(t.T, err)
	check(t.T, loop.Start())
	for lines := bufio.NewScanner(output); lines.Scan(); {
		t.Log(lines.Text())
		if refusal.MatchString(lines.Text()) && !hasWaited {
			hasWaited = true
			end()
		}
		if name, ok := strings.CutPrefix(lines.Text(), "restart "); ok {
			t.restartUnder(requests, t.member(name))
			_, err := io.WriteString(restarted, "\n")
			check(t.T, err)
		}
	}
	check(t.T, loop.Wait())
	return hasWaited
}

// restartUnder stops m, and starts it again once more requests have ended than can be in progress at a time.
func (t *trial) restartUnder(requests *load, m *proctest.Process) {
	if m.Running() {
		m.Stop()
	}
	enough := requests.calls.Load() + 50
	wait.For(t.T, "requests without "+m.Name, func(context.Context) error {
		if n := requests.calls.Load(); n < enough {
			return fmt.Errorf("%d more have to end", enough-n)
		}
		return nil
	})
	startAtSameAddress(m)
}
