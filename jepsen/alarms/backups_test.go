package alarms

import (
	"os"
	"os/exec"
	"path/filepath"

	"github.com/ringd/ringd/internal/testing/proctest"
)

func unmountedBackups(t *trial) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	place, away, key := filepath.Join(dir, "backups"), filepath.Join(dir, "away"), filepath.Join(dir, "key")
	must(os.Mkdir(place, 0o700))
	if out, err := exec.Command(proctest.Binary(t.T, "ringctl"), "backup", "init", place, "--key-file", key).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.start(3, proctest.Args("--backup-to", place, "--backup-key-file", key))
	marks := filepath.Join(place, "ringd-keys")
	t.show(problem{
		what: "the directory of the backups is no longer mounted",
		cause: func() {
			must(os.Rename(marks, away))
			t.set("backup_every", "2s")
		},
		mend: func() {
			must(os.Rename(away, marks))
			t.set("backup_every", "10s")
		},
		raises: []alarm{{"backup_stale", "", "is not mounted"}},
	})
}
