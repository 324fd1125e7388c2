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

func TestAReplacedFileKeepsItsOwnerAndMode(t *testing.T) {
	const member = 4711
	file := filepath.Join(t.TempDir(), "key")
	check(t, WriteFile(file, nil))
	check(t, os.Chmod(file, 0o640))
	if err := os.Chown(file, 0, member); err != nil {
		t.Skip("needs root:", err)
	}
	check(t, WriteFile(file, []byte("new")))
	info, err := os.Stat(file)
	if check(t, err); info.Sys().(*syscall.Stat_t).Gid != member || info.Mode() != 0o640 {
		t.Errorf("the file has the group %d and the mode %v", info.Sys().(*syscall.Stat_t).Gid, info.Mode())
	}
}
