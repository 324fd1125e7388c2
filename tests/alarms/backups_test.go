package alarms

import (
	"os"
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
	ctl := func(args ...string) { proctest.NewCtl(t.T).Must(t.T, args...) }
	ctl("backup", "init", place, "--key-file", key)
	t.start(3, proctest.Args("--backup-to", place, "--backup-key-file", key))
	addr := t.Members[0].At.GRPC
	ctl("--addr", addr, "backup", "now")
	t.show(problem{
		what: "the backups were deleted",
		cause: func() {
			folders, err := filepath.Glob(filepath.Join(place, "*", "backups"))
			must(err)
			must(os.RemoveAll(folders[0]))
			ctl("--addr", addr, "backup", "now")
		},
		mend:   func() { t.follow("backup_check_failed", "ringctl backup now --accept") },
		raises: []alarm{{"backup_check_failed", "", "is missing from"}},
	})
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
