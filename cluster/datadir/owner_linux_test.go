package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// The users of TestCheckOwner, besides root.
const (
	serviceUID = 61001
	personUID  = 61002
)

func TestCheckOwner(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can give files to other users")
	}
	table := filepath.Join(StoreDir, "000001.sst")
	for _, row := range []struct {
		name   string
		ofRoot string // the one file that root owns
		uid    int
		want   string // empty means no error
	}{
		{"the service owns everything", "", serviceUID, ""},
		{"root owns a file that is not ringd's", "lost+found", serviceUID, ""},
		{"root owns the directory", ".", serviceUID, "chown -R 61001"},
		{"root owns the cluster state", StateFile, serviceUID, "chown -R 61001"},
		{"root owns a file of the store", table, serviceUID, "chown -R 61001"},
		{"a person starts the service's member", "", personUID, "start ringd as 61001"},
	} {
		t.Run(row.name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.Chmod(filepath.Dir(dir), 0o755))
			must(t, os.Mkdir(filepath.Join(dir, StoreDir), 0o700))
			for _, name := range []string{StateFile, table, "lost+found"} {
				must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
			}
			for _, name := range []string{".", StoreDir, StateFile, table, "lost+found"} {
				if name != row.ofRoot {
					must(t, os.Chown(filepath.Join(dir, name), serviceUID, -1))
				}
			}
			must(t, os.Chmod(dir, 0o700))

			must(t, syscall.Setresuid(row.uid, row.uid, 0))
			err := checkOwner(dir)
			must(t, syscall.Setresuid(0, 0, 0))

			if row.want == "" {
				must(t, err)
			} else if !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), row.want) {
				t.Errorf("got %v, want the advice %q", err, row.want)
			}
		})
	}
}
