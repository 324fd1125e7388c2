package e2e

import (
	"debug/buildinfo"
	"fmt"
	"os/exec"
	"testing"

	"github.com/ringd/ringd/internal/base/version"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// TestVersion checks that both programs, a member's status and its metrics show the version of the build.
func TestVersion(t *testing.T) {
	t.Parallel()
	info, err := buildinfo.ReadFile(proctest.Binary(t, "ringd"))
	if err != nil {
		t.Fatal(err)
	}
	want := version.Of(info)
	for _, line := range [][2]string{{"ringd", "--version"}, {"ringctl", "--version"}, {"ringctl", "version"}} {
		out, err := exec.Command(proctest.Binary(t, line[0]), line[1]).Output()
		if err != nil || string(out) != line[0]+" "+want+"\n" {
			t.Errorf("%s prints %q, %v; want %s", line, out, err, want)
		}
	}
	member := proctest.Start(t, 1).Members[0]
	if got := proctest.Status(t, member).Version; got != want {
		t.Errorf("the status has version %s, want %s", got, want)
	}
	metric := fmt.Sprintf("ringd_build_info{version=%q}", want)
	if got, err := process.Metric(within(t), member.At.HTTP, metric); err != nil || got != 1 {
		t.Errorf("%s is %v, %v; want 1", metric, got, err)
	}
}
