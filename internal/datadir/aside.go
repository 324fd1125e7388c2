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

// The files of a member that is out of the cluster are set aside inside its data directory, which may be a mount point:
//  1. SetAside makes the directory former/ID. From then on, each cluster.OpenDir goes on with the next steps.
//  2. All files of the member move there, its identity last. The data directory is now that of a new member.
//  3. If the member has no data that the cluster may lack, the directory is named ID.spent, and is deleted.

const (
	formerDir   = "former"
	spentSuffix = ".spent"
	// formerMax is how many former members a data directory keeps.
	formerMax = 3
)

// SetAside turns the data directory of a member that is out of its cluster into that of a new member. It returns where the
// old files are kept. If the member had seen its own leave end, or has never stored anything, the files are deleted
// instead, and the result is empty. The caller holds the directory's lock.
func SetAside(dir string, member ring.MemberID) (kept string, err error) {
	aside := filepath.Join(dir, formerDir, member.String())
	if _, err := os.Lstat(filepath.Join(dir, StoreDir)); errors.Is(err, fs.ErrNotExist) || hasLeft(dir, member) {
		aside += spentSuffix
	} else if kept = aside; len(FormerDirs(dir)) >= formerMax {
		return "", fmt.Errorf("this member is out of the cluster, and %s has the data of %d former members already: salvage and delete those directories, or delete the volume", filepath.Dir(aside), formerMax)
	}
	if err := os.MkdirAll(aside, 0o700); err != nil {
		return "", fmt.Errorf("data directory: %w", err)
	}
	_, err = FinishAside(dir, member)
	return kept, err
}

func hasLeft(dir string, member ring.MemberID) bool {
	raw, _ := os.ReadFile(filepath.Join(dir, StateFile)) // Without a state, nothing is known to be handed over.
	s, err := state.Decode(raw)
	return err == nil && s.Left[member]
}

// FinishAside does what is left of SetAside, if it has begun. It reports whether the member's files have moved.
func FinishAside(dir string, member ring.MemberID) (hasMoved bool, err error) {
	entries, _ := os.ReadDir(filepath.Join(dir, formerDir)) // Most data directories have none.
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

// moveMember moves the member's files to a directory. Other files stay, such as the audit log.
func moveMember(dir, aside string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var data []string
	for _, e := range entries {
		name := e.Name()
		if slices.Contains([]string{StoreDir, StoreFile, StartsFile, StateFile, PeersFile, RaftDir}, name) || strings.HasPrefix(name, RaftDir+".") {
			data = append(data, name)
		}
	}
	// Each group is durable before the next moves. The empty one makes the new directory durable.
	for _, names := range [][]string{nil, data, {IdentityFile}} {
		for _, name := range names {
			if err := os.Rename(filepath.Join(dir, name), filepath.Join(aside, name)); err != nil {
				return err
			}
		}
		if err := errors.Join(durable.SyncDir(aside), durable.SyncDir(filepath.Dir(aside)), durable.SyncDir(dir)); err != nil {
			return err
		}
	}
	return nil
}

// FormerDir is a directory with the files that SetAside has kept.
type FormerDir struct {
	// Path is absolute.
	Path  string
	Bytes int64
}

// FormerDirs returns what SetAside has kept in a data directory. It leaves out what it can't read.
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

// Delete deletes the directory. If it is interrupted, the next cluster.OpenDir deletes the rest.
func (f FormerDir) Delete() error {
	spent := f.Path + spentSuffix
	if err := os.Rename(f.Path, spent); err != nil {
		return err
	}
	return os.RemoveAll(spent)
}
