package main

import (
	"os"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/run"
)

// TestDisks: a power failure loses nothing that was acknowledged. On disks that lied about their syncs
// it does, and the checker finds that.
func TestDisks(t *testing.T) {
	if err := hosts.Available(); err != nil {
		t.Skip(err)
	}
	if _, err := os.Stat("/dev/fuse"); err != nil {
		t.Skip(err)
	}
	for nemesis, want := range map[string]run.Outcome{"disk-lose-unsynced": run.Pass, "fsync-lies": run.Fail} {
		t.Run(nemesis, func(t *testing.T) {
			t.Parallel()
			_, out, dir := makeRun(t, proctest.Binary(t, "ringd"), "--workload", "set", "--nemesis", nemesis, "--time", "8s", "--seed", "3", "--whole-within", "60s")
			r, err := run.Read(dir)
			if err != nil || r.Verdict.Outcome != want || len(r.History.Faults) == 0 {
				t.Fatalf("%v, %d faults, want %s\n%s", err, len(r.History.Faults), want, out)
			}
			if lost := strings.Contains(out, "was acknowledged and is not there"); lost != (want == run.Fail) {
				t.Errorf("it says that writes are lost: %v\n%s", lost, out)
			}
		})
	}
}
