package datadir

import (
	"fmt"
	"io/fs"
	"os"
)

// MakePrivate creates a directory that only its owner can enter, or restricts an existing one. That
// protects all files in it, whatever modes a library or an earlier release has given them.
func MakePrivate(path string) error {
	const others fs.FileMode = 0o077
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode()&others == 0 {
		return err
	}
	if err := os.Chmod(path, info.Mode()&^others); err != nil {
		return fmt.Errorf("other users can read the store: %w: make the member's user the owner of that directory, on a file system that has modes", err)
	}
	return nil
}
