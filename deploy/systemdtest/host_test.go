//go:build box && linux

package systemdtest

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/deploy/box"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/internal/testing/wait"
)

var (
	newFlag = flag.String("new", "HEAD", "commit to package and test, or a .deb file")
	oldFlag = flag.String("old", released.Sites+","+released.Transactions+","+released.BlobFiles+","+released.Quotas+","+released.Snapshots+","+released.Last, "commits to upgrade from, or .deb files, with commas between them")
)

// within bounds every command and every wait.
const within = 2 * time.Minute

// debianPackage returns the file of a package, which it builds if it is given a commit.
func debianPackage(t *testing.T, commitOrFile string) string {
	if strings.HasSuffix(commitOrFile, ".deb") {
		return commitOrFile
	}
	dist := filepath.Join(t.TempDir(), "dist")
	release := exec.CommandContext(t.Context(), "go", "run", "-C", "..", "./release",
		"-commit", commitOrFile, "-targets", "linux/"+runtime.GOARCH, "-out", dist)
	release.Stderr = os.Stderr
	if err := release.Run(); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(dist, "*.deb"))
	if len(files) != 1 {
		t.Fatalf("the release has the Debian packages %q", files)
	}
	return files[0]
}

// A host is a box with the package /new.deb, and for an upgrade with /old.deb.
type host struct {
	*testing.T
	box *box.Box
}

func newHost(t *testing.T, packages ...box.Bind) host {
	h := host{t, box.Start(t, packages...)}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(h.box.Run(t, "journalctl", "--unit=ringd", "--lines=40"))
		}
	})
	return h
}

// try runs a script, and returns all that it prints.
func (h host) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(h.Context(), within)
	defer cancel()
	out, err := h.box.Command(ctx, "sh", "-ec", script).CombinedOutput()
	if ctx.Err() != nil {
		h.Fatalf("%s has not ended after %v\n%s", script, within, out)
	}
	return strings.TrimSpace(string(out)), err
}

// run runs a script that must succeed.
func (h host) run(script string) string {
	h.Helper()
	out, err := h.try(script)
	if err != nil {
		h.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// prints runs a script that must succeed, and print text.
func (h host) prints(script, text string) {
	h.Helper()
	if out := h.run(script); !strings.Contains(out, text) {
		h.Fatalf("%s prints %q, want %q", script, out, text)
	}
}

// fails runs a script that must fail.
func (h host) fails(script string) {
	h.Helper()
	if out, err := h.try(script); err == nil {
		h.Fatalf("%s succeeds, and should fail\n%s", script, out)
	}
}

// await repeats a script until it succeeds.
func (h host) await(script string) {
	h.Helper()
	wait.Limits{Within: within, Every: 200 * time.Millisecond}.For(h, script, func(context.Context) error {
		if out, err := h.try(script); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// property returns a property of the unit.
func (h host) property(name string) string {
	h.Helper()
	return h.run("systemctl show ringd --value --property=" + name)
}

// awaitProperty waits until a property of the unit matches a regular expression.
func (h host) awaitProperty(name, pattern string) {
	h.Helper()
	h.await(fmt.Sprintf("systemctl show ringd --value --property=%s | tee /dev/stderr | grep -qxE '%s'", name, pattern))
}

// configure replaces the configuration by that of a small member with further settings.
func (h host) configure(settings ...string) {
	h.Helper()
	text := "data-dir: /var/lib/ringd\npartitions: 8\nmemory: 512MiB\n" + strings.Join(settings, "\n") + "\n"
	h.box.WriteFile(h, "/etc/ringd/ringd.yaml", []byte(text), 0o644)
}

// edit does what "systemctl edit ringd" does.
func (h host) edit(setting string) {
	h.Helper()
	h.box.WriteFile(h, "/etc/systemd/system/ringd.service.d/override.conf", []byte("[Service]\n"+setting+"\n"), 0o644)
	h.run("systemctl daemon-reload")
}

// staysFailed checks that the unit has failed for a reason, and that systemd won't start it again. A unit that will
// be restarted is activating instead.
func (h host) staysFailed(reason string) {
	h.Helper()
	if state, status := h.property("ActiveState"), h.property("ExecMainStatus"); state != "failed" || status != "78" {
		h.Fatalf("the unit is %s with the status %s, want failed with 78", state, status)
	}
	h.await(fmt.Sprintf("journalctl --priority=err _PID=%s | grep -F -- '%s'", h.property("ExecMainPID"), reason))
}

// staysStopped waits until the member has exited because it has left, and checks that the unit has neither
// failed nor been restarted.
func (h host) staysStopped() {
	h.Helper()
	h.awaitProperty("MainPID", "0")
	h.awaitProperty("SubState", "dead|failed|auto-restart")
	if state, result := h.property("ActiveState"), h.property("Result"); state != "inactive" || result != "success" {
		h.Fatalf("the unit is %s with the result %s, want inactive with success", state, result)
	}
	h.await(fmt.Sprintf("journalctl _PID=%s | grep -F 'has left the cluster'", h.property("ExecMainPID")))
}

// An entry is a line of ringd in the journal.
type entry struct{ Priority, Message string }

func (h host) journal() (entries []entry) {
	h.Helper()
	for line := range strings.Lines(h.run("journalctl --sync; journalctl --all --output=json SYSLOG_IDENTIFIER=ringd")) {
		var e entry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			h.Fatalf("%v: %.200s", err, line)
		}
		entries = append(entries, e)
	}
	return entries
}
