package main

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
)

// file is a file of a release, or a file inside an archive, a package or the image.
type file struct {
	name string // a relative path
	mode fs.FileMode
	data []byte
}

// The modes of files.
const (
	readable   fs.FileMode = 0o644
	executable fs.FileMode = 0o755
)

// under returns the files with dir before their names.
func under(dir string, files []file) []file {
	moved := slices.Clone(files)
	for i := range moved {
		moved[i].name = path.Join(dir, moved[i].name)
	}
	return moved
}

// readFiles returns all files below root, in lexical order.
func readFiles(root fs.FS) ([]file, error) {
	var files []file
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(root, name)
		files = append(files, file{name, readable, data})
		return err
	})
	return files, err
}

// writeFiles writes files below dir. Their modes don't depend on the umask.
func writeFiles(dir string, files ...file) error {
	for _, f := range files {
		name := filepath.Join(dir, f.name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, f.data, f.mode); err != nil {
			return err
		}
		if err := os.Chmod(name, f.mode); err != nil {
			return err
		}
	}
	return nil
}

// writeChecksums writes SHA256SUMS for the files in dir, in the format that "sha256sum --check" reads.
func writeChecksums(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var sums []byte
	for _, entry := range slices.DeleteFunc(entries, fs.DirEntry.IsDir) {
		data, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return err
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(data), entry.Name())
	}
	return writeFiles(dir, file{"SHA256SUMS", readable, sums})
}
