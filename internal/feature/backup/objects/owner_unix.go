//go:build unix

package objects

import (
	"os"
	"path"
	"syscall"
)

// chownToDirOwner, when run as root, changes the owner of the named object and its parent folders
// to the owner of the store's directory. The members run as that user, and could not use the object
// otherwise. It never follows a symbolic link out of the directory.
func (d dirStore) chownToDirOwner(name string) {
	if os.Geteuid() != 0 {
		return
	}
	root, err := os.OpenRoot(d.root)
	if err != nil {
		return
	}
	defer root.Close()
	if info, err := root.Stat("."); err == nil {
		owner := info.Sys().(*syscall.Stat_t)
		for ; name != "."; name = path.Dir(name) {
			// Ignore errors: a file server may refuse chown, in which case it assigns the owner itself.
			_ = root.Lchown(name, int(owner.Uid), int(owner.Gid))
		}
	}
}

// inherit gives f the owner, the group and the mode of the file that it replaces. Only root may
// change the owner. If even the group is refused, f stays private.
func inherit(f *os.File, old os.FileInfo) {
	owner := old.Sys().(*syscall.Stat_t)
	if f.Chown(int(owner.Uid), int(owner.Gid)) == nil || f.Chown(-1, int(owner.Gid)) == nil {
		_ = f.Chmod(old.Mode().Perm())
	}
}
