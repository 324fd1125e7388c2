//go:build unix

package objects

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestRootWritesForTheDirectorysOwner(t *testing.T) {
	const member = 4711
	root := t.TempDir()
	if err := os.Chown(root, member, member); err != nil {
		t.Skip("needs root:", err)
	}
	check(t, open(t, root, Credentials{}).Put(t.Context(), "a/b/c", nil))
	for _, name := range []string{"a", "a/b", "a/b/c"} {
		info, err := os.Stat(filepath.Join(root, name))
		if check(t, err); info.Sys().(*syscall.Stat_t).Uid != member {
			t.Errorf("%s belongs to root", name)
		}
	}
}
