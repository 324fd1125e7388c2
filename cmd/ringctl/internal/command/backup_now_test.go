package command

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/wait"
)

// A newcomer has started a member before "backup init".
func TestBackupNow(t *testing.T) {
	t.Parallel()
	c := member.DefaultConfig()
	c.DataDir, c.Name, c.Listen, c.Logger = t.TempDir(), "a", "127.0.0.1:0", slog.New(slog.DiscardHandler)
	c.BootstrapExpect, c.Replicas, c.Partitions = 1, 1, 8
	c.BackupTo, c.BackupKeyFile = t.TempDir(), filepath.Join(t.TempDir(), "key")
	if err := vault.AddKey(c.BackupKeyFile); err != nil {
		t.Fatal(err)
	}
	m, err := member.Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	e := embedded{&session{t: t, in: strings.NewReader(""), env: map[string]string{addrVariable: m.Endpoints().GRPC}}}
	says := func(line string, want ...string) {
		t.Helper()
		out := e.ok(words(line)...)
		for _, text := range want {
			if !strings.Contains(out, text) {
				t.Errorf("ringctl %s does not say %q:\n%s", line, text, out)
			}
		}
	}
	e.ok(words("status --wait 1m")...)
	e.fails(exit.Failed, "is not a backup location", words("backup now")...)
	says("status", "no alarm, but", "backup      none yet", "the last backup has failed: member a:")

	e.ok("backup", "init", c.BackupTo, "--key-file", c.BackupKeyFile)
	says("settings set backup_keep 30d", "720h")
	says("backup now", "was read back")
	says("status", "backup      number ", "one every 60 min", c.BackupTo)
	says("status -o json", `"age_seconds"`)

	// The last backup vanishes. With these settings, pruning leaves two backups.
	says("settings set backup_every 0 backup_full_every 1ms backup_keep 1ms")
	folder := filepath.Join(c.BackupTo, m.State().ClusterID, "backups")
	stored := func() int {
		wait.Until(t, "the run has ended", func() bool { return m.State().Backups.Runner.IsZero() })
		manifests, err := os.ReadDir(folder)
		must(err)
		return len(manifests)
	}
	says("backup now")
	left := stored() - 1
	last := m.State().Backups.Last
	must(os.Remove(filepath.Join(folder, last.Name)))
	for range 2 {
		if _, _, notes := e.run("backup", "now"); !strings.Contains(notes, "is missing from") {
			t.Errorf("the notes are %q", notes)
		}
	}
	if n := stored(); n != left+2 || m.State().Backups.Last.Number != last.Number+2 {
		t.Errorf("%d backups are stored, want %d: %+v", n, left+2, m.State().Backups)
	}

	// A copy of the cluster adds a backup, with a key of its own.
	const name = "000100-AAAAAAAAAA"
	foreign := `{"cluster":"` + m.State().ClusterID + `","name":"` + name + `","token":"other","ended":"2030-01-01T00:00:00Z"}`
	must(os.WriteFile(filepath.Join(folder, name), []byte(foreign), 0o600))
	e.fails(exit.Failed, "a copy of this cluster", "backup", "now")
	says("backup now --accept", "Backup 101 ")
	if n := stored(); n != 2+1 || m.State().Backups.Problem != "" {
		t.Errorf("%d backups are stored after --accept: %+v", n, m.State().Backups)
	}
}
