package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/durable"
	"github.com/ringd/ringd/ring"
)

// The files of a member that has left the cluster or was removed are set aside inside its data
// directory, which may be a mount point:
//  1. SetAside makes the directory former/ID. From then on, each Open goes on with the next steps.
//  2. All files of the member move there, its identity last. The data directory is now that of a new member.
//  3. If the member has no data that the cluster may lack, the directory is named ID.spent, and is deleted.

const (
	formerDir   = "former"
	spentSuffix = ".spent"
	// formerMax is the maximum number of former members whose files are kept in one data directory.
	formerMax = 3
)

// SetAside clears the data directory of a member that has left or was removed, so that a new member
// can use it. It returns the directory that keeps the old files. If the member saw its
// decommissioning complete, or never stored anything, SetAside deletes the files and returns "".
// The caller must hold the directory's lock.
func SetAside(dir string, member ring.MemberID) (kept string, err error) {
	aside := filepath.Join(dir, formerDir, member.String())
	if _, err := os.Lstat(filepath.Join(dir, StoreDir)); errors.Is(err, fs.ErrNotExist) || hasLeft(dir, member) {
		aside += spentSuffix
	} else {
		kept = aside
	}
	if kept != "" && len(FormerDirs(dir)) >= formerMax {
		return "", fmt.Errorf("can't set aside the old data of this member, which is out of the cluster (it left or was removed): %s already has the data of %d former members: run ringctl salvage on those directories and delete them, or delete the volume",
			filepath.Dir(aside), formerMax)
	}
	if err := os.MkdirAll(aside, 0o700); err != nil {
		return "", fmt.Errorf("setting aside the data directory: %w", err)
	}
	_, err = finishAside(dir, member)
	return kept, err
}

func hasLeft(dir string, member ring.MemberID) bool {
	// If the state is unreadable, assume that the data was not handed over.
	raw, _ := os.ReadFile(filepath.Join(dir, StateFile))
	s, err := state.Decode(raw)
	return err == nil && Verify(raw) == nil && s.Left[member]
}

// finishAside completes a SetAside that has begun, if there is one. It reports whether it moved the
// member's files.
func finishAside(dir string, member ring.MemberID) (hasMoved bool, err error) {
	entries, _ := os.ReadDir(filepath.Join(dir, formerDir)) // Usually this directory does not exist.
	for _, e := range entries {
		path := filepath.Join(dir, formerDir, e.Name())
		id, isSpent := strings.CutSuffix(e.Name(), spentSuffix)
		if id == member.String() {
			hasMoved, err = true, moveMember(dir, path)
		}
		if err == nil && isSpent {
			err = os.RemoveAll(path)
		}
		if err != nil {
			return false, fmt.Errorf("setting aside the files of a former member: %w", err)
		}
	}
	return hasMoved, nil
}

// moveMember moves the member's files from dir into the directory named by aside. Other files, such
// as the audit log, stay in dir.
func moveMember(dir, aside string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var data []string
	for _, e := range entries {
		name := e.Name()
		if slices.Contains([]string{StoreDir, StoreFile, StartsFile, StateFile, PeersFile, ProgressFile, DuplicateFile, RaftDir}, name) ||
			strings.HasPrefix(name, RaftDir+".") || strings.HasPrefix(name, StateFile+".") {
			data = append(data, name)
		}
	}
	// Sync after each group of files, so that the identity moves last. The first, empty group only
	// syncs the new directory.
	for _, names := range [][]string{nil, data, {IdentityFile}} {
		for _, name := range names {
			if err := os.Rename(filepath.Join(dir, name), filepath.Join(aside, name)); err != nil {
				return err
			}
		}
		err := errors.Join(durable.SyncDir(aside), durable.SyncDir(filepath.Dir(aside)), durable.SyncDir(dir))
		if err != nil {
			return err
		}
	}
	return nil
}

// FormerDir is a directory in which SetAside has kept the files of a former member.
type FormerDir struct {
	// Path is absolute.
	Path  string
	Bytes int64
}

// FormerDirs returns the directories that SetAside has kept in a data directory. It skips
// unreadable entries.
func FormerDirs(path string) (all []FormerDir) {
	parent, _ := filepath.Abs(filepath.Join(path, formerDir))
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		f := FormerDir{Path: filepath.Join(parent, e.Name())}
		_ = fs.WalkDir(os.DirFS(f.Path), ".", func(_ string, e fs.DirEntry, err error) error {
			if err == nil {
				if info, err := e.Info(); err == nil {
					f.Bytes += info.Size()
				}
			}
			return nil
		})
		all = append(all, f)
	}
	return all
}

// Delete deletes the directory. If it is interrupted, the next Open deletes the rest.
func (f FormerDir) Delete() error {
	spent := f.Path + spentSuffix
	if err := os.Rename(f.Path, spent); err != nil {
		return err
	}
	return os.RemoveAll(spent)
}
