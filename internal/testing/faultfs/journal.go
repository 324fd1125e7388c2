package faultfs

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// journal records the changes of directories that are not synced yet, in their order. Only one
// goroutine may use it at a time.
type journal struct {
	trash   string // the directory that keeps removed entries, on the store's file system
	changes []*dirChange
	dirs    map[uint64]*directory // the changed directories by inode number
	trashed uint64                // how many names in trash were used
}

// directory is a directory of the store. It is held open, so that no other directory gets its inode
// number.
type directory struct {
	inode   uint64
	fd      int
	changes int
}

// dirChange is one change of a directory. A rename from one directory to another is one change of both.
type dirChange struct {
	dirs []*directory // one or two different ones
	// made is the name that the change created in the last of dirs, or "".
	made string
	// from is the old name in the first of dirs, or "" if nothing was renamed.
	from string
	// removed is the name that the change removed from the last of dirs, or replaced there by made.
	// trash is where the removed entry is now. Both are "" if there was none.
	removed, trash string
}

func newJournal(trash string) *journal {
	return &journal{trash: trash, dirs: make(map[uint64]*directory)}
}

// directory opens the directory at path for a change. If there is no change after all, the caller
// calls release.
func (j *journal) directory(path string) (*directory, error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	if d, known := j.dirs[st.Ino]; known {
		_ = unix.Close(fd)
		return d, nil
	}
	d := &directory{inode: st.Ino, fd: fd}
	j.dirs[st.Ino] = d
	return d, nil
}

func (j *journal) release(dirs ...*directory) {
	for _, d := range dirs {
		if d.changes == 0 && j.dirs[d.inode] == d {
			delete(j.dirs, d.inode)
			_ = unix.Close(d.fd)
		}
	}
}

// make calls do, which creates an entry, and records that.
func (j *journal) make(parent, name string, do func() error) error {
	d, err := j.directory(parent)
	if err != nil {
		return err
	}
	if err := do(); err != nil {
		j.release(d)
		return err
	}
	j.add(&dirChange{dirs: []*directory{d}, made: name})
	return nil
}

// remove removes an entry. It stays in the trash directory until the removal is synced.
func (j *journal) remove(parent, name string) error {
	d, err := j.directory(parent)
	if err != nil {
		return err
	}
	trash := j.nextTrashPath()
	if err := unix.Renameat(d.fd, name, unix.AT_FDCWD, trash); err != nil {
		j.release(d)
		return err
	}
	j.add(&dirChange{dirs: []*directory{d}, removed: name, trash: trash})
	return nil
}

// rename renames an entry. It may replace another one.
func (j *journal) rename(parent, name, newParent, newName string) error {
	from, err := j.directory(parent)
	if err != nil {
		return err
	}
	to, err := j.directory(newParent)
	if err != nil {
		j.release(from)
		return err
	}
	c := &dirChange{dirs: []*directory{from}, made: newName, from: name}
	if to != from {
		c.dirs = append(c.dirs, to)
	}
	var there unix.Stat_t
	if unix.Fstatat(to.fd, newName, &there, unix.AT_SYMLINK_NOFOLLOW) == nil {
		var moved unix.Stat_t
		if unix.Fstatat(from.fd, name, &moved, unix.AT_SYMLINK_NOFOLLOW) == nil && moved.Ino == there.Ino {
			j.release(c.dirs...)
			return nil // the names are of one file, and POSIX does nothing then
		}
		c.removed = newName
		c.trash = j.nextTrashPath()
		if err := unix.Renameat(to.fd, newName, unix.AT_FDCWD, c.trash); err != nil {
			j.release(c.dirs...)
			return err
		}
	}
	if err := unix.Renameat(from.fd, name, to.fd, newName); err != nil {
		if c.removed != "" {
			err = errors.Join(err, unix.Renameat(unix.AT_FDCWD, c.trash, to.fd, newName))
		}
		j.release(c.dirs...)
		return err
	}
	j.add(c)
	return nil
}

func (j *journal) add(c *dirChange) {
	for _, d := range c.dirs {
		d.changes++
	}
	j.changes = append(j.changes, c)
}

func (j *journal) nextTrashPath() string {
	j.trashed++
	return filepath.Join(j.trash, fmt.Sprint(j.trashed))
}

// sync makes the changes of a directory durable. If one of them is a rename from or to another
// directory, it also syncs the earlier changes of that directory.
func (j *journal) sync(inode uint64) error {
	var err error
	for waiting := []uint64{inode}; len(waiting) > 0; waiting = waiting[1:] {
		durable := j.durable(waiting[0])
		kept := j.changes[:0:0]
		for _, c := range j.changes {
			if !durable[c] {
				kept = append(kept, c)
				continue
			}
			// Once the removal of a directory is durable, the changes inside it are, too.
			var st unix.Stat_t
			if c.trash != "" && unix.Lstat(c.trash, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFDIR {
				waiting = append(waiting, st.Ino)
			}
		}
		j.changes = kept
		for c := range durable {
			err = errors.Join(err, j.forget(c))
		}
	}
	return err
}

// durable returns the changes that become durable with the directory.
func (j *journal) durable(inode uint64) map[*dirChange]bool {
	if _, known := j.dirs[inode]; !known {
		return nil
	}
	synced := map[uint64]bool{inode: true}
	durable := make(map[*dirChange]bool)
	for _, c := range slices.Backward(j.changes) {
		for _, d := range c.dirs {
			if synced[d.inode] {
				durable[c] = true
			}
		}
		if durable[c] {
			for _, d := range c.dirs {
				synced[d.inode] = true
			}
		}
	}
	return durable
}

// forget drops the record of a change.
func (j *journal) forget(c *dirChange) error {
	for _, d := range c.dirs {
		d.changes--
	}
	j.release(c.dirs...)
	if c.trash == "" {
		return nil
	}
	return os.RemoveAll(c.trash)
}

// lose undoes the changes from the newest to the oldest. With a source of randomness, it undoes only
// some of the last changes of each directory.
func (j *journal) lose(random *rand.Rand) error {
	lost := make(map[*dirChange]bool)
	closed := make(map[*directory]bool) // one of its changes is lost, and so are all later ones
	for _, c := range j.changes {
		gone := random == nil || random.IntN(4) == 0
		for _, d := range c.dirs {
			gone = gone || closed[d]
		}
		if !gone {
			continue
		}
		lost[c] = true
		for _, d := range c.dirs {
			closed[d] = true
		}
	}
	var err error
	for _, c := range slices.Backward(j.changes) {
		if lost[c] {
			err = errors.Join(err, j.takeBack(c))
		}
	}
	for _, c := range j.changes {
		err = errors.Join(err, j.forget(c))
	}
	j.changes = nil
	return err
}

func (j *journal) takeBack(c *dirChange) error {
	first, last := c.dirs[0], c.dirs[len(c.dirs)-1]
	switch {
	case c.from != "":
		if err := unix.Renameat(last.fd, c.made, first.fd, c.from); err != nil {
			return fmt.Errorf("faultfs: rename of %s back to %s: %w", c.made, c.from, err)
		}
	case c.made != "":
		trash := j.nextTrashPath()
		if err := unix.Renameat(last.fd, c.made, unix.AT_FDCWD, trash); err != nil {
			return fmt.Errorf("faultfs: removal of %s: %w", c.made, err)
		}
		if err := os.RemoveAll(trash); err != nil {
			return err
		}
	}
	if c.removed == "" {
		return nil
	}
	if err := unix.Renameat(unix.AT_FDCWD, c.trash, last.fd, c.removed); err != nil {
		return fmt.Errorf("faultfs: restoring %s: %w", c.removed, err)
	}
	c.trash = ""
	return nil
}
