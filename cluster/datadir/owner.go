package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// The modes of access(2).
const (
	mayRead  = 4
	mayWrite = 2
)

// checkOwner returns an error if this process can't use one of a member's files, because another user owns
// it. A single start as root leaves such files. It ignores all other faults, and files that are not ringd's.
func checkOwner(dir string) error {
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrPermission) {
			return checkOwnerOf(dir, name)
		}
		top, _, _ := strings.Cut(name, "/")
		switch {
		case err != nil:
			return nil
		case name == "." || isMemberFile(top):
			return checkOwnerOf(dir, name)
		case e.IsDir():
			return fs.SkipDir
		}
		return nil
	})
}

// isMemberFile reports whether an entry of the data directory is a member's own, or a version of such a file.
func isMemberFile(name string) bool {
	own := []string{LockFile, IdentityFile, StartsFile, StateFile, PeersFile, StoreFile, ProgressFile, RaftDir}
	return name == StoreDir || slices.ContainsFunc(own, func(file string) bool { return name == file || strings.HasPrefix(name, file+".") })
}

func checkOwnerOf(dir, name string) error {
	path := filepath.Join(dir, name)
	denied := syscall.Access(path, mayRead|mayWrite)
	if !errors.Is(denied, syscall.EACCES) {
		return nil
	}
	var file syscall.Stat_t
	if syscall.Stat(path, &file) != nil || int(file.Uid) == os.Getuid() {
		return nil
	}
	owner, self := userName(int(file.Uid)), userName(os.Getuid())
	if name == "." && file.Uid != 0 {
		// The owner is probably the service's account, which a chown would lock out.
		return fmt.Errorf("%s belongs to the user %s, not to %s: %w: start ringd as %s", path, owner, self, denied, owner)
	}
	return fmt.Errorf(`%s belongs to the user %s, perhaps after a start as that user: %w: run "chown -R %s %s" as root, and start again`,
		path, owner, denied, self, dir)
}

// userName returns the name of a user, or its number if it has none.
func userName(uid int) string {
	number := strconv.Itoa(uid)
	if u, err := user.LookupId(number); err == nil {
		return u.Username
	}
	return number
}
