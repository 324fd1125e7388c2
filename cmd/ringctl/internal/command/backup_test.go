package command

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
)

// writeBackups writes an empty backup for each base into a new directory. The id of a backup is its number, and the
// base of a full backup is empty.
func writeBackups(t *testing.T, bases ...string) (dir string, files []string) {
	dir = t.TempDir()
	for i, base := range bases {
		h := backupfile.Header{ID: fmt.Sprint(i + 1), Number: i + 1, Base: base}
		d, err := backupfile.OpenDir(dir)
		must(err)
		w, err := d.Begin(h)
		must(err)
		must(w.End(time.Time{}))
		file, err := d.Commit(h)
		must(err)
		d.Close()
		files = append(files, file)
	}
	return dir, files
}

func TestBackupVerifyListsWhatCanBeRestored(t *testing.T) {
	s := start(t)
	dir, files := writeBackups(t, "", "1", "2", "3", "", "5")
	if out := s.ok("backup", "verify", dir); !strings.Contains(out, "all are intact") {
		t.Errorf("before the damage:\n%s", out)
	}
	must(os.Truncate(files[1], 40))
	code, out, errOut := s.run("backup", "verify", dir)
	if code != exit.Failed || strings.Contains(out, "intact") || !strings.Contains(errOut, "3 of 6 backups can't be restored") {
		t.Errorf("exit code %d\n%s%s", code, out, errOut)
	}
	for i, fault := range []string{"", ": the backup is cut off", " depends on backup 2", " depends on backup 3", "", ""} {
		if good := fault == ""; strings.Contains(out, files[i]) != good || strings.Contains(errOut, files[i]+fault) == good {
			t.Errorf("backup %d: want the fault %q\n%s%s", i+1, fault, out, errOut)
		}
	}
	_, out, _ = s.run("backup", "verify", dir, "-o", "json")
	if doc := parse(t, out); len(doc["backups"].([]any)) != 3 || len(doc["faults"].([]any)) != 3 {
		t.Errorf("as JSON: %s", out)
	}
	s.fails(exit.Failed, "cut off", "backup", "verify", files[1])
}

func TestBackupsAreNotTakenForExports(t *testing.T) {
	s := start(t)
	dir, files := writeBackups(t, "")
	s.fails(exit.Precondition, "is a backup", "export", "--all", files[0])
	s.ok("backup", "verify", dir)
	s.fails(exit.Failed, "ringctl restore", "import", files[0])
	s.fails(exit.Failed, "ringctl restore", "import", dir)
}
