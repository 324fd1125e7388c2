package command

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/backup/vault"
	"github.com/ringd/ringd/internal/member"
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
	e.fails(exit.Failed, "is no place for backups", words("backup now")...)
	says("status", "no alarm, but", "backup      none yet", "the last backup has failed: member a:")

	e.ok("backup", "init", c.BackupTo, "--key-file", c.BackupKeyFile)
	says("settings set backup_keep 30d", "720h")
	says("backup now", "was read back")
	says("status", "backup      number ", "one every 60 min")
	says("status -o json", `"age_seconds"`)
}
