package backupfile

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
)

// unfinishedName is the file name of a backup while it is being written.
const unfinishedName = "unfinished.part"

// fileName returns the name of a complete backup in its directory.
func fileName(h Header) string { return fmt.Sprintf("%06d-%s.ringbackup", h.Number, h.Kind()) }

var fileNamePattern = regexp.MustCompile(`^(\d{6,9})-(full|changes)\.ringbackup$`)

// namedFile is a backup file, with the number and kind parsed from its name.
type namedFile struct {
	path   string
	number int
	isFull bool
}

// list returns the complete backups of a directory, oldest first.
func list(dir string) ([]namedFile, error) {
	entries, err := os.ReadDir(dir)
	var files []namedFile
	for _, e := range entries {
		if match := fileNamePattern.FindStringSubmatch(e.Name()); match != nil {
			number, _ := strconv.Atoi(match[1]) // at most nine digits, so it can't overflow
			files = append(files, namedFile{filepath.Join(dir, e.Name()), number, match[2] == "full"})
		}
	}
	slices.SortFunc(files, func(a, b namedFile) int { return cmp.Compare(a.number, b.number) })
	return files, err
}

// backupsIn returns all backups in dir, or only the newest full one and those after it. It only
// looks at file names, so that corruption of other backups does not matter.
func backupsIn(dir string, all bool) ([]namedFile, error) {
	files, err := list(dir)
	if err != nil {
		return nil, err
	}
	if len(files) == 0 && HasUnfinished(dir) {
		return nil, fmt.Errorf(`%s has only an unfinished backup: "ringctl backup --resume" completes it`, dir)
	} else if len(files) == 0 {
		return nil, fmt.Errorf("%s has no backup with a name like %s: if the files have other names, give the path of each file instead of the directory",
			dir, fileName(Header{Number: 1}))
	}
	for i, f := range slices.Backward(files) {
		if f.isFull && !all {
			return files[i:], nil
		}
	}
	return files, nil
}

// HasUnfinished reports whether dir has a backup that was interrupted, or is being written.
func HasUnfinished(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, unfinishedName))
	return err == nil
}

// HasBackups reports whether dir is a directory with a complete backup.
func HasBackups(dir string) bool {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return false
	}
	files, _ := list(dir)
	return len(files) > 0
}

// IsBackup reports whether path is a regular file that begins like a backup. It does not read from pipes.
func IsBackup(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, int64(len(magicPrefix))))
	return string(head) == magicPrefix
}
