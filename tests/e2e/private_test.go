package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// withoutUmask runs a program with a umask that takes no permission away.
var withoutUmask = []string{"sh", "-c", `umask 0 && exec "$@"`, "sh"}

func mustBePrivate(t *testing.T, path string) {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode()&0o077 != 0 {
		t.Errorf("%s has the mode %v", path, info.Mode())
	}
}

func TestStoredValuesAreForTheirOwnerAlone(t *testing.T) {
	t.Parallel()
	c := proctest.StartPartitioned(t, 1, 8, proctest.Wrap(withoutUmask...))
	m, ctl := c.Members[0], c.Ctl()
	store := filepath.Join(m.Dir, "store")
	mustBePrivate(t, store)

	ctl.Dir, ctl.Wrap = t.TempDir(), withoutUmask
	ctl.Must(t, "put", "payroll", "boss", "salary")
	outputs := []string{"export.jsonl", "export.csv", "rejected"}
	writeOutputs := func() {
		ctl.Must(t, "export", "--bucket", "payroll", "export.jsonl")
		ctl.Must(t, "export", "--bucket", "payroll", "export.csv")
		importing := ctl
		importing.Stdin = `{"key":"a","value":"b"}` + "\n" + `{"key":"","value":"salary"}` + "\n"
		if importing.Run(within(t), "import", "-", "--bucket", "other", "--errors", "rejected").Err == nil {
			t.Fatal("the import has rejected no line")
		}
		for _, name := range outputs {
			mustBePrivate(t, filepath.Join(ctl.Dir, name))
		}
	}
	writeOutputs()
	ctl.Must(t, "backup", "backups")
	mustBePrivate(t, filepath.Join(ctl.Dir, "backups"))

	// Release 0.8 has left such modes.
	err := os.Chmod(store, 0o755)
	for _, name := range outputs {
		err = errors.Join(err, os.Chmod(filepath.Join(ctl.Dir, name), 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	writeOutputs()
	m.Stop()
	m.Start()
	mustBePrivate(t, store)
}

func TestOnlyEventsNameASlowKey(t *testing.T) {
	t.Parallel()
	const sessionID = "session-4f1c09"
	c := proctest.StartPartitioned(t, 1, 8, proctest.Args("--slow-request", "1ns"))
	m := c.Members[0]
	c.Ctl().Must(t, "put", "sessions", sessionID, "admin")
	wait.For(t, "the slow request to be logged", func(context.Context) error {
		if log := m.Log(); !strings.Contains(log, "bucket=sessions") {
			return errors.New(log)
		}
		return nil
	})
	if strings.Contains(m.Log(), sessionID) {
		t.Errorf("the log names the key: %s", m.Log())
	}
	mustSay(t, c.Ctl().Must(t, "events", "--kind", "slow_request").Stdout, sessionID)
}
